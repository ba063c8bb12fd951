/** Decisions between MAIL and the commit, when a nearby replica lacks the latest changes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KnownAddresses } from '../../../../actors/edge/smtp/known-addresses.ts';
import { parseAddress } from '../../../../actors/mail/address.ts';
import { RecipientRouter, routeLimits } from '../../../../actors/delivery/routing/recipient-router.ts';
import type { ActorRef, AskOptions } from '../../../../runtime/actor/actor.ts';
import { readRecent } from '../../../../runtime/actor/read-recent.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { FakeCore } from '../../../support/smtp-fake-core.ts';

/** Holds the leaders' state, and answers `recent` queries from `replica`. */
class CoreWithReplica extends FakeCore {
  readonly replica = new FakeCore();

  override query(ref: ActorRef, query: { readonly kind: string }, options?: AskOptions): Promise<never> {
    if (options?.recent === undefined) return super.query(ref, query);
    options.recent(0);
    return this.replica.query(ref, query);
  }
}

function world() {
  const leader = new CoreWithReplica();
  const { replica } = leader;
  for (const core of [leader, replica]) core.domain('example.org').address('ann@example.org', 'm-ann');
  const cache = new KnownAddresses(new FakeClock(), () => undefined);
  const router = new RecipientRouter(leader, routeLimits, { principal: { kind: 'anonymous', id: 'smtp' } }, cache);
  const inbound = async (address: string): Promise<string> => {
    const route = await router.routeInbound(parseAddress(address));
    if (route.kind === 'taken') return [...route.mailboxIds, ...route.remote.map((each) => each.address)].join(' ');
    return route.kind === 'refused' ? route.why : route.kind;
  };
  return { leader, replica, router, cache, inbound };
}

void test('a mailbox, a detail and an alias are accepted without a leader, and are not cached', async () => {
  const { leader, replica, cache, inbound } = world();
  replica.address('team@example.org', { type: 'alias', targets: ['ann@example.org', 'bo@remote.example'] });
  assert.equal(await inbound('ann@example.org'), 'm-ann');
  assert.equal(await inbound('ann+lists@example.org'), 'm-ann');
  assert.equal(await inbound('team@example.org'), 'm-ann bo@remote.example');
  assert.deepEqual(leader.calls, []);
  assert.equal(cache.mailboxOf('ann@example.org'), null);
  assert.equal(cache.isForeign('remote.example'), false);
});

void test('a new address, a new domain and a mailbox that has room again are not refused', async () => {
  const { leader, replica, router, inbound } = world();
  leader.address('new@example.org', 'm-new').address('bob@example.org', 'm-bob').address('cy@example.org', 'm-cy');
  leader.domain('new.example').address('eve@new.example', 'm-eve');
  for (const name of ['bob', 'cy']) replica.address(`${name}@example.org`, `m-${name}`, true);
  assert.equal(await inbound('new@example.org'), 'm-new');
  assert.equal(await inbound('eve@new.example'), 'm-eve');
  assert.equal(await inbound('bob@example.org'), 'm-bob');
  assert.equal((await router.route(parseAddress('cy@example.org'))).kind, 'taken');
  assert.equal(await inbound('nobody@example.org'), 'unknownUser');
});

void test('the mail of a new address does not go to the catch-all', async () => {
  const { leader, replica, inbound } = world();
  for (const core of [leader, replica]) core.domain('example.org', { catchAll: 'ann@example.org' });
  leader.address('new@example.org', 'm-new');
  assert.equal(await inbound('new@example.org'), 'm-new');
  assert.equal(await inbound('other@example.org'), 'm-ann');
});

void test('for a catch-all, the leaders confirm only that the address is missing', async () => {
  const { leader, replica, inbound } = world();
  for (const core of [leader, replica]) core.domain('example.org', { catchAll: 'ann@example.org' });
  assert.equal(await inbound('other@example.org'), 'm-ann');
  assert.deepEqual(leader.calls, ['address:other@example.org', 'local-domain:example.org']);
  leader.domain('example.org');
  assert.equal(await inbound('other@example.org'), 'unknownUser');
});

void test('the mail of a renamed alias member does not go to the catch-all', async () => {
  const { leader, replica, inbound } = world();
  for (const core of [leader, replica]) core.domain('example.org', { catchAll: 'ann@example.org' });
  replica.alias('team@example.org', 'old@example.org');
  leader.alias('team@example.org', 'new@example.org').address('new@example.org', 'm-new');
  assert.equal(await inbound('team@example.org'), 'm-new');
});

void test('an alias does not skip a member that was renamed', async () => {
  const { leader, replica, inbound } = world();
  replica.address('team@example.org', { type: 'alias', targets: ['ann@example.org', 'old@example.org'] });
  leader.address('team@example.org', { type: 'alias', targets: ['ann@example.org', 'new@example.org'] });
  leader.address('new@example.org', 'm-new');
  assert.equal(await inbound('team@example.org'), 'm-ann m-new');
});

void test('the owner of a sender address is refused only by the leader', async () => {
  const { leader, replica, router } = world();
  assert.equal(await router.leadsTo(parseAddress('ann@example.org'), 'm-ann'), true);
  assert.equal(leader.calls.length, 0);
  replica.address('sales@example.org', 'm-bob');
  leader.address('sales@example.org', 'm-ann');
  assert.equal(await router.leadsTo(parseAddress('sales@example.org'), 'm-ann'), true);
  assert.equal(await router.leadsTo(parseAddress('ann@example.org'), 'm-bob'), false);
});

void test('readRecent repeats only a negative answer from a replica', async () => {
  const readWith = (replica: string | null) =>
    readRecent(
      ({ recent }) => {
        if (recent === undefined || replica === null) return Promise.resolve(recent === undefined ? 'again' : 'no');
        recent(0);
        return Promise.resolve(replica);
      },
      (value) => value === 'yes',
    );
  assert.deepEqual(await readWith('yes'), { value: 'yes', isConfirmed: false });
  assert.deepEqual(await readWith('no'), { value: 'again', isConfirmed: true });
  assert.deepEqual(await readWith(null), { value: 'no', isConfirmed: true });
});
