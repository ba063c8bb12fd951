/** A signed return path must not keep a bounce from the place that it reached before. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReturnPathSigner } from '../../../../actors/delivery/courier/return-path-signer.ts';
import type { RewriterContext } from '../../../../actors/delivery/courier/sender-rewriter.ts';
import type { Job } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import { accounts } from '../../../../actors/directory/account/protocol.ts';
import type { Dialogue, Transaction } from '../../../../actors/edge/smtp/dialogue.ts';
import { replies } from '../../../../actors/edge/smtp/replies.ts';
import { takeReport } from '../../../../actors/edge/smtp/return-paths.ts';
import { looksSigned, signReturnPath } from '../../../../actors/tracking/return-path/address.ts';
import { clusterSettings } from '../../../../actors/base/settings/protocol.ts';
import type { ActorRef } from '../../../../runtime/actor/actor.ts';
import { silentLog } from '../../../support/bench-core.ts';
import { dsnAbout } from '../../../support/bounce-reports.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { EventsWorld } from '../event-log/events-world.ts';

void test('a sender in a relay domain is not rewritten, because its bounces may go to the relay host', async () => {
  const query = async (ref: ActorRef, { kind }: { kind: string }): Promise<unknown> => {
    if (kind === 'domains') return ['own.test', 'relayed.test'];
    if (kind === 'all') return { 'bounces.secret': { value: 'secret' } };
    return { exists: true, policy: { relay: ref.key === 'relayed.test' ? { host: 'old.test:25' } : null } };
  };
  const context = { core: { query }, clock: new FakeClock(), log: silentLog } as unknown as RewriterContext;
  const jobs = ['app@own.test', 'app@Relayed.test'].map(
    (reversePath) =>
      ({ mailId: '0'.repeat(26), envelope: { reversePath }, recipients: [{ index: 0 }] }) as unknown as Job,
  );
  const signed = await new ReturnPathSigner(context).sign(jobs, {});
  assert.deepEqual(
    signed.map(({ envelope }) => looksSigned(envelope.reversePath)),
    [true, false],
  );
});

void test('a bounce is delivered under the original sender, which Sieve scripts and relay hosts know, while its account exists', async () => {
  for (const reversePath of ['App@example.org', 'bounces+bob=far.example@example.org']) {
    const world = new EventsWorld();
    world.bench(clusterSettings).principal = { kind: 'node', id: 'n1' };
    world.bench(clusterSettings).ask({ kind: 'set', key: 'bounces.secret', value: 'secret' });
    const account = world.bench(accounts.ref('app'));
    account.ask({ kind: 'create', address: 'app@example.org', mailboxId: 'box', displayName: '', credential: null });
    account.ask({ kind: 'changeSendAs', grant: ['@example.org'], revoke: [] });
    const { mailId } = await world.send(['bob@far.example'], { reversePath });
    world.deliverNotices();
    const given = signReturnPath(reversePath, { mailId, index: 0 }, 'secret', world.clock.nowMs())!;
    const router = { route: async () => ({ kind: 'taken', mailboxIds: ['own'], remote: [] }) };
    const dialogue = { edge: { core: world, router, clock: world.clock, limits: {} } } as unknown as Dialogue;
    const recipient = { given, normalised: given.toLowerCase(), mailboxIds: ['box'], remote: [] };
    const transaction = { recipients: [recipient] } as unknown as Transaction;
    const take = () => takeReport(dialogue, transaction, Buffer.from(dsnAbout('bob@far.example')));
    assert.deepEqual(await take(), [{ ...recipient, given: reversePath, normalised: reversePath.toLowerCase() }]);
    assert.deepEqual(world.outcomes(), ['bob@far.example bounced hard unknownUser']);
    account.ask({ kind: 'changeSendAs', grant: [], revoke: ['@example.org'] });
    assert.partialDeepStrictEqual(await take(), [{ given: 'app@example.org', mailboxIds: ['own'] }]);
    account.ask({ kind: 'remove' });
    assert.equal(await take(), replies.reportRecorded);
  }
});
