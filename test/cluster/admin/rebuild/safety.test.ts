import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LeaderView, type RebuildFacts, requireSafeRebuild } from '../../../../cluster/admin/rebuild/safety.ts';
import { shardId, term } from '../../../../runtime/base/ids.ts';
import { n } from '../../placement/shard-words.ts';

const voters = [1, 2, 3].map(n);
const configuration = { voters, learners: [], witness: null };
const own = { shard: shardId(0), role: 'follower', term: term(5), configuration } as const;
const led: LeaderView = {
  shard: own.shard,
  node: n(1),
  term: 5,
  isServed: true,
  voters,
  witness: null,
  behind: [n(3)],
  catchingUp: [],
};
const safe: RebuildFacts = { self: n(3), own: [own], led: [led], isAlive: () => true, isFull: (node) => node === 'n3' };
const five = [1, 2, 3, 4, 5].map(n);

void test('a full follower may discard its replicas exactly when a majority of complete replicas remains', () => {
  const verdict = (view: Partial<LeaderView>): string => {
    try {
      requireSafeRebuild({ ...safe, led: [{ ...led, ...view }] });
      return 'allowed';
    } catch (error) {
      return (error as { code: string }).code;
    }
  };
  assert.deepEqual([verdict({}), verdict({ behind: [n(2)] })], ['allowed', 'rebuildUnsafe']);
  assert.deepEqual(
    [[], [4], [3, 4], [4, 5]].map((behind) => verdict({ voters: five, behind: behind.map(n) })),
    ['allowed', 'allowed', 'allowed', 'rebuildUnsafe'],
  );
});

const refusals: readonly (readonly [string, Partial<RebuildFacts>, string])[] = [
  ['its disk is not full', { isFull: () => false }, 'rebuildNotNeeded'],
  [
    'it is a single node',
    { own: [{ ...own, configuration: { ...configuration, voters: [n(3)] } }] },
    'rebuildNeedsReplicas',
  ],
  [
    'one of the others is a witness',
    { own: [{ ...own, configuration: { ...configuration, witness: n(2) } }] },
    'rebuildNeedsReplicas',
  ],
  ['another node is down', { isAlive: (node) => node !== 'n2' }, 'rebuildUnsafe'],
  ['another node is full', { isFull: (node) => node !== 'n1' }, 'rebuildUnsafe'],
  ['another node is catching up', { led: [{ ...led, catchingUp: [n(2)] }] }, 'rebuildUnsafe'],
  [
    'another node lacks entries, and only the leader sees it as down',
    { led: [{ ...led, behind: [n(2), n(3)] }] },
    'rebuildUnsafe',
  ],
  ['the leader did not answer', { led: [] }, 'rebuildUnsafe'],
  ['the leader is of an earlier term', { led: [{ ...led, term: 4 }] }, 'rebuildUnsafe'],
  ['the leader does not serve yet', { led: [{ ...led, isServed: false }] }, 'rebuildUnsafe'],
  ['it still leads', { own: [{ ...own, role: 'leader' }] }, 'rebuildUnsafe'],
  [
    'two complete replicas are no majority',
    { led: [{ ...led, voters: five, catchingUp: [n(4), n(5)] }] },
    'rebuildUnsafe',
  ],
];

for (const [when, changes, code] of refusals) {
  void test(`a rebuild is refused if ${when}`, () => {
    assert.throws(() => requireSafeRebuild({ ...safe, ...changes }), { code });
  });
}
