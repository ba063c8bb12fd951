import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AccountFacts } from '../../../../actors/directory/account/protocol.ts';
import { remoteShares } from '../../../../actors/delivery/routing/copies.ts';
import { sendLimitRestore } from '../../../../actors/directory/send-limit/send-limit.ts';
import { SendLimiter } from '../../../../actors/delivery/routing/send-limiter.ts';
import { BenchCore, silentLog } from '../../../support/bench-core.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { sampleMail } from '../../../support/mail-samples.ts';
import { sendLimits as limitActors } from '../../../../actors/directory/send-limit/protocol.ts';

function limiter(sendLimits: AccountFacts['sendLimits']) {
  const core = new BenchCore();
  const limited = new SendLimiter(core, new FakeClock(), silentLog);
  const account = { accountId: 'a', address: 'ann@example.org', sendLimits } as AccountFacts;
  /** Sends one message, with a recipient for each name. With null, it has no Message-ID. */
  const send = (...names: (string | null)[]) => {
    const routed = names.map((name, at) => {
      const address = `${name ?? at}@far.example`;
      const remote = [{ address, normalised: address, domain: 'far.example' }];
      return { given: address, normalised: address, notify: null, orcpt: null, mailboxIds: [], remote };
    });
    const sample = sampleMail();
    const message = { ...sample, header: { ...sample.header, messageId: names.includes(null) ? null : 'm@x' } };
    return limited.chargeSubmission(
      account,
      { message, contentHash: 'h', dsn: { ret: null, envelopeId: null } },
      routed,
    );
  };
  return { core, send, limited };
}

void test('a message above a limit is refused permanently, and one that would exceed it is deferred', async () => {
  const { send } = limiter({ hour: 2 });
  await assert.rejects(send('a', 'b', 'c'), { code: 'aboveSendLimit' });
  await send('a', 'b');
  await assert.rejects(send('c'), { code: 'sendLimitReached' });
});

void test('only the same message to the same recipients is a retry', async () => {
  const { send } = limiter({ day: 4 });
  await send('a', 'b');
  await send(null, null);
  await send('b', 'a');
  await assert.rejects(send('a', 'c'), { code: 'sendLimitReached' });
  await assert.rejects(send(null, null), { code: 'sendLimitReached' });
});

void test('an unavailable count defers the mail of limited accounts only', async () => {
  const [limited, free] = [limiter({ hour: 2 }), limiter({})];
  for (const { core, send } of [limited, free]) {
    await send('a');
    core.isDown = true;
  }
  await assert.rejects(limited.send('b'), { code: 'noLeader' });
  await free.send('b');
});

void test('the bound of queued mail covers all queues, and lifts as soon as one shrinks', async () => {
  for (const half of [
    { count: 1_000_000, bytes: 1 },
    { count: 1, bytes: 50 * 1024 ** 3 },
  ]) {
    const { core, send } = limiter({});
    const report = (source: string, amount: typeof half) =>
      core.bench(limitActors.ref('a')).notify({ kind: 'waiting', place: 'queued', source, amount });
    for (const source of ['x.test', 'x.test', 'y.test']) report(source, half);
    // The first message only starts the reading of the totals.
    await send('a');
    await assert.rejects(send('b'), { code: 'sendLimitReached' });
    report('x.test', { count: 0, bytes: 0 });
    await send('b');
  }
});

const inbound = { message: sampleMail(), contentHash: 'h', dsn: { ret: null, envelopeId: null } };

function forwardOf(forwarder: string) {
  const via = `${forwarder}@example.org`;
  const remote = [{ address: 'x@far.test', normalised: 'x@far.test', domain: 'far.test', via, forwarder }];
  return { given: via, normalised: via, notify: null, orcpt: null, mailboxIds: [], remote };
}

void test('the target of two forwarders belongs to neither', () => {
  const owners = (...ids: string[]) =>
    remoteShares(inbound, ids.map(forwardOf))[0]!.recipients.map(({ forwarder }) => forwarder);
  assert.deepEqual([owners('a', 'a'), owners('a', 'b', 'a')], [['a'], [undefined]]);
});

void test('a forward is sent while its count is unavailable', async () => {
  const { core, limited } = limiter({});
  const routed = [forwardOf('a')];
  core.isDown = true;
  assert.equal(await limited.chargeForwards(inbound, routed), routed);
});

void test('a reset or restore forgets the totals of lost queues, and keeps the hold', async () => {
  for (const isRestore of [false, true]) {
    const bench = new BenchCore().bench(limitActors.ref('a'));
    const amount = { count: 1, bytes: 1 };
    const report = (source: string) => bench.notify({ kind: 'waiting', place: 'queued', source, amount });
    for (let i = 0; i < 250; i++) report(`${i}.test`);
    bench.ask({ kind: 'holdAccepted' });
    if (isRestore) await sendLimitRestore.actor(bench.restoredActor());
    else bench.ask({ kind: 'reset' });
    report('99.test');
    assert.partialDeepStrictEqual(bench.query({ kind: 'backlog' }), { queued: amount, holdsUpToMs: bench.nowMs });
  }
});
