/** One partition of the suppression list, without the engine. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type NewSuppression,
  partitionOfAddress,
  type SuppressionPosition,
} from '../../../../actors/tracking/suppression/protocol.ts';
import { suppressionKind } from '../../../../actors/tracking/suppression/suppression.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

const address = 'bob@example.net';
const many = (count: number, entryOf: (at: number) => Partial<NewSuppression>): NewSuppression[] =>
  Array.from({ length: count }, (_, at) => ({ address, accountId: 'a1', reason: 'bounce', ...entryOf(at) }));

void test('suppression: the placement of an address never changes', () => {
  assert.equal(partitionOfAddress(address), 24);
});

void test('suppression: removing a bounce leaves the unsubscribe of the same address', () => {
  const bench = new ActorBench(suppressionKind);
  const entries = many(3, (at) => ({ reason: at === 0 ? 'unsubscribe' : 'bounce' }));
  assert.deepEqual(bench.ask({ kind: 'add', entries }), { added: 2 });
  bench.ask({ kind: 'remove', address, accountId: 'a1', reasons: ['bounce'] });
  const reasonsFor = (accountId: string) =>
    bench.query({ kind: 'find', addresses: [address], accountId }).map(({ reason }) => reason);
  assert.deepEqual([reasonsFor('a1'), reasonsFor('a2')], [['unsubscribe'], []]);
  assert.deepEqual(bench.query({ kind: 'count' }), { unsubscribe: 1, bounce: 0 });
});

void test('suppression: a long list is dropped over several turns, and other lists stay', () => {
  const bench = new ActorBench(suppressionKind);
  bench.ask({
    kind: 'add',
    entries: many(1_200, (at) => ({ address: `u${at}@example.net`, accountId: at < 1_100 ? 'a1' : 'a10' })),
  });
  bench.ask({ kind: 'dropList', accountId: 'a1' });
  assert.deepEqual(bench.query({ kind: 'count' }), { bounce: 200 });
  bench.advance(1);
  assert.deepEqual([bench.query({ kind: 'count' }), bench.timers.size], [{ bounce: 100 }, 0]);
});

void test('suppression: an address is found on the lists of more senders than one query reads', () => {
  const bench = new ActorBench(suppressionKind);
  bench.ask({ kind: 'add', entries: many(1_100, (at) => ({ accountId: at === 0 ? null : `a${at}` })) });
  const pageAfter = (after: SuppressionPosition | null) =>
    bench.query({ kind: 'page', filter: { address }, after, limit: 10 });
  const first = pageAfter(null);
  const second = pageAfter(first.next);
  assert.deepEqual([first.entries.length, second.entries.length, second.next], [1_000, 100, null]);
});

void test('suppression: a position in another list does not reveal that list', () => {
  const bench = new ActorBench(suppressionKind);
  bench.ask({ kind: 'add', entries: many(3, (at) => ({ accountId: `a${at}` })) });
  const { entries } = bench.query({ kind: 'page', filter: { accountId: 'a1' }, after: ['a0', '!'], limit: 10 });
  assert.deepEqual(
    entries.map(({ accountId }) => accountId),
    ['a1'],
  );
});

void test('suppression: a full list refuses only what its account adds', () => {
  const bench = new ActorBench(suppressionKind);
  const put = (entry: Partial<NewSuppression>) =>
    bench.ask({ kind: 'add', entries: many(1, () => entry), addedMax: 64 });
  const other = { address: 'carol@example.net' };
  put({});
  assert.throws(() => put(other), { code: 'sesLimitExceeded' });
  put({ reason: 'complaint' });
  put({ ...other, accountId: 'a2' });
  bench.notify({
    kind: 'add',
    entries: many(1, () => ({ address: 'c@example.net', reason: 'complaint', mailId: 'm' })),
  });
  bench.ask({
    kind: 'add',
    entries: many(1, () => ({ address: 'u@example.net', reason: 'unsubscribe', mailId: 'm' })),
  });
  assert.deepEqual(bench.query({ kind: 'count' }), { bounce: 2, complaint: 2, unsubscribe: 1 });
  bench.ask({ kind: 'remove', address, accountId: 'a1', reasons: ['bounce', 'complaint'] });
  assert.deepEqual(put(other), { added: 1 });
});
