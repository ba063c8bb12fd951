import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DesiredPlacement, desiredOf } from '../../../cluster/placement/desired-placement.ts';
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { mapOf, type NodeWords } from './maps.ts';

const namesOf = (count: number): string[] => Array.from({ length: count }, (_, i) => `n${i + 1}`);
const zero = shardId(0);

// nodes, replicas of the map -> voters of a shard, voters of the metadata group, its learners
const sizes = [
  [1, 3, 1, 1, 0],
  [2, 3, 2, 2, 0],
  [3, 3, 3, 3, 0],
  [4, 3, 3, 3, 1],
  [5, 3, 3, 5, 0],
  [9, 3, 3, 5, 4],
  [3, 5, 3, 3, 0],
  [4, 5, 3, 3, 1],
  [5, 5, 5, 5, 0],
  [4, 1, 1, 3, 1],
] as const;
for (const [nodes, replicas, voters, metadataVoters, learners] of sizes) {
  void test(`${nodes} nodes, ${replicas} copies wanted: ${voters} copies, ${metadataVoters} metadata voters`, () => {
    const desired = new DesiredPlacement(mapOf({ nodes: namesOf(nodes), replicas }));
    for (let shard = 0; shard < 16; shard++) assert.equal(desired.voters(shardId(shard)).length, voters);
    assert.equal(desired.metadataVoters.length, metadataVoters);
    assert.equal(desired.goal(desired.metadataShard).learners.length, learners);
    assert.equal(desired.goals.length, 17);
  });
}

void test('only members that have started hold shards; who leaves still learns the metadata, who is removed does not', () => {
  const desired = new DesiredPlacement(
    mapOf({
      nodes: [
        'n1',
        { id: 'n2', state: 'leaving' },
        { id: 'n3', isStarted: false },
        { id: 'n4', state: 'removed' },
        { id: 'n5', state: 'leaving', isStarted: false },
      ],
    }),
  );
  for (const { voters } of desired.goals) assert.deepEqual(voters, ['n1']);
  assert.deepEqual(desired.goal(zero).learners, []);
  assert.deepEqual(desired.goal(desired.metadataShard).learners, ['n2']);
  assert.deepEqual(
    namesOf(6).map((id) => [desired.isKnown(nodeId(id)), desired.isGone(nodeId(id))]),
    [
      [true, false],
      [true, false],
      [true, false],
      [true, true],
      [true, false],
      [false, false],
    ],
  );
});

void test('before anybody has started there is nothing to be done', () => {
  const desired = new DesiredPlacement(mapOf({ nodes: [{ id: 'n1', isStarted: false }] }));
  assert.deepEqual(desired.goal(zero), { voters: [], learners: [], assigned: null });
  assert.deepEqual(desired.metadataVoters, []);
});

void test('who should lead is one of the voters, evenly; of the metadata it is no matter', () => {
  const desired = new DesiredPlacement(mapOf({ nodes: namesOf(4), shardCount: 64 }));
  const counts = new Map<string, number>();
  for (let shard = 0; shard < 64; shard++) {
    const assigned = desired.assigned(shardId(shard))!;
    assert.ok(desired.voters(shardId(shard)).includes(assigned));
    counts.set(assigned, (counts.get(assigned) ?? 0) + 1);
  }
  assert.deepEqual([...counts.values()], [16, 16, 16, 16]);
  assert.equal(desired.assigned(desired.metadataShard), null);
});

void test('candidates: first who is assigned, then by preference, last who should not hold the shard', () => {
  const desired = new DesiredPlacement(mapOf({ nodes: namesOf(5) }));
  for (let number = 0; number < 16; number++) {
    const shard = shardId(number);
    const assigned = desired.assigned(shard);
    const order = desired.preference(shard).filter((node) => node !== assigned);
    const all = ['zz', ...namesOf(5).reverse(), 'yy'].map(nodeId);
    assert.deepEqual(desired.candidates(shard, all), [assigned, ...order, 'yy', 'zz']);
  }
});

void test('goals are made anew only for another version or generation of the map', () => {
  const nodes = ['n1'];
  const first = desiredOf(mapOf({ nodes }), null);
  assert.equal(desiredOf(mapOf({ nodes }), first), first);
  assert.notEqual(desiredOf(mapOf({ nodes, version: 2 }), first), first);
  assert.notEqual(desiredOf(mapOf({ nodes, generation: 2 }), first), first);
});

void test('what was made of an earlier map has no part in the goals', () => {
  const zoned = (zone: string) => ['n1', 'n2', 'n3', { id: 'n4', zone }];
  const maps = [
    mapOf({ nodes: namesOf(3) }),
    mapOf({ nodes: namesOf(4), version: 2 }),
    mapOf({ nodes: zoned('a'), version: 3 }),
    mapOf({ nodes: [...namesOf(3), { id: 'n4', state: 'leaving' }], version: 4 }),
    mapOf({ nodes: namesOf(4), replicas: 1, version: 5 }),
    mapOf({ nodes: namesOf(4), shardCount: 8, version: 6 }),
  ];
  let before: DesiredPlacement | null = null;
  for (const map of maps) {
    before = desiredOf(map, before);
    assert.deepEqual(before.goals, new DesiredPlacement(map).goals);
  }
});

void test('who is absent is not waited for where others can have the copies, and keeps them where nobody can', () => {
  const shards = Array.from({ length: 64 }, (_, shard) => shardId(shard));
  const whole = new DesiredPlacement(mapOf({ nodes: namesOf(5), shardCount: 64 }));
  const nodes = [...namesOf(4), { id: 'n5', isAbsent: true }];
  const without = new DesiredPlacement(mapOf({ nodes, shardCount: 64, version: 2 }), whole);
  const touched = shards.filter((shard) => whole.voters(shard).includes(nodeId('n5')));
  assert.ok(touched.length > 20);
  for (const shard of shards) {
    assert.equal(without.voters(shard).length, 3);
    assert.ok(!without.voters(shard).includes(nodeId('n5')));
    const kept = whole.voters(shard).filter((node) => without.voters(shard).includes(node));
    assert.equal(kept.length, touched.includes(shard) ? 2 : 3, 'nothing else moves');
  }
  assert.equal(without.isGone(nodeId('n5')), true);
  assert.deepEqual(without.metadataVoters.length, 5);

  const three = new DesiredPlacement(mapOf({ nodes: ['n1', 'n2', { id: 'n3', isAbsent: true }], shardCount: 64 }));
  const leaders = shards.map((shard) => three.assigned(shard));
  for (const shard of shards) assert.deepEqual([...three.voters(shard)].sort(), ['n1', 'n2', 'n3']);
  assert.deepEqual(
    ['n1', 'n2', 'n3'].map((name) => leaders.filter((leader) => leader === name).length),
    [32, 32, 0],
  );
});

void test('who has too little room keeps his copies, and leads only where all others are dead or as short of it', () => {
  const leaders = (n2: NodeWords, n3: NodeWords): unknown[] => {
    const goals = new DesiredPlacement(mapOf({ nodes: [{ id: 'n1', isRoomLow: true }, n2, n3] })).goals.slice(0, -1);
    for (const { voters } of goals) assert.equal(voters.length, 3);
    return [...new Set(goals.map(({ assigned }) => String(assigned)))].sort();
  };
  assert.deepEqual(leaders({ id: 'n2' }, { id: 'n3' }), ['n2', 'n3']);
  assert.deepEqual(leaders({ id: 'n2', isRoomLow: true }, { id: 'n3', isAbsent: true }), ['n1', 'n2']);
});

void test('who replaces a node gets just what that one had', () => {
  const before = new DesiredPlacement(mapOf({ nodes: namesOf(5), shardCount: 64 }));
  const nodes = [...namesOf(4), { id: 'n5', state: 'removed' as const }, { id: 'n9', place: 'n5' }];
  const after = new DesiredPlacement(mapOf({ nodes, shardCount: 64, version: 2 }), before);
  assert.deepEqual(
    after.goals.map(({ voters }) => voters),
    before.goals.map(({ voters }) => voters.map((id) => (id === 'n5' ? 'n9' : id))),
  );
});

void test('a copy that was moved by hand is where it was moved, as long as that node holds shards', () => {
  const ring = new DesiredPlacement(mapOf({ nodes: namesOf(4) }));
  const [first, , third] = ring.voters(zero);
  const other = namesOf(4).find((id) => !ring.voters(zero).includes(nodeId(id)))!;
  const moves = [`0 ${first} ${other}`, `1 ${other} ${other}`, `0 ${third} ${first}`];
  const moved = new DesiredPlacement(mapOf({ nodes: namesOf(4), moves, version: 2 }), ring);
  assert.deepEqual(moved.voters(zero), [other, ring.voters(zero)[1], first]);
  assert.deepEqual(moved.voters(shardId(1)), ring.voters(shardId(1)));
  const nodes = namesOf(4).map((id) => (id === other ? { id, state: 'leaving' as const } : id));
  const left = new DesiredPlacement(mapOf({ nodes, moves: moves.slice(0, 1), version: 3 }), moved);
  assert.ok(!left.voters(zero).includes(nodeId(other)));
  const away = namesOf(4).map((id) => (id === other ? { id, isAbsent: true } : id));
  const repaired = new DesiredPlacement(mapOf({ nodes: away, moves: moves.slice(0, 1), version: 3 }), moved);
  assert.deepEqual(repaired.voters(zero), ring.voters(zero), 'that node is dead for long');
});

void test('two nodes and a witness: it votes in every shard and leads none; of the metadata it has a copy', () => {
  const desired = new DesiredPlacement(mapOf({ nodes: ['n1', 'n2', { id: 'a-witness', role: 'witness' }] }));
  const led = new Map<string, number>();
  for (const { voters, witness, assigned } of desired.goals.slice(0, -1)) {
    assert.deepEqual([...voters].sort(), ['a-witness', 'n1', 'n2']);
    assert.deepEqual([witness, voters.at(-1)], ['a-witness', 'a-witness']);
    led.set(assigned!, (led.get(assigned!) ?? 0) + 1);
  }
  assert.deepEqual([...led.values()], [8, 8]);
  const metadata = desired.goal(desired.metadataShard);
  assert.equal(metadata.voters.length, 3);
  assert.equal(metadata.witness, undefined);
  assert.ok(['n1', 'n2'].includes(metadata.assigned!));
});

// full nodes, witnesses -> voters of a shard
const withWitnesses = [
  [1, 1, 1],
  [2, 1, 3],
  [2, 2, 3],
  [3, 1, 3],
  [4, 1, 3],
] as const;
for (const [full, witnesses, voters] of withWitnesses) {
  void test(`${full} full nodes and ${witnesses} witnesses: ${voters} vote`, () => {
    const tiny = namesOf(witnesses).map((id) => ({ id: `w-${id}`, role: 'witness' as const }));
    const desired = new DesiredPlacement(mapOf({ nodes: [...namesOf(full), ...tiny] }));
    const goal = desired.goal(zero);
    assert.equal(goal.voters.length, voters);
    assert.equal(goal.witness, full === 2 ? 'w-n1' : undefined);
    const metadata = desired.goal(desired.metadataShard);
    assert.equal(metadata.voters.length + metadata.learners.length, full + witnesses, 'all know the map');
  });
}

void test('a witness that was not started, leaves or was removed votes nowhere', () => {
  for (const words of [{ isStarted: false }, { state: 'leaving' }, { state: 'removed' }] as const) {
    const desired = new DesiredPlacement(mapOf({ nodes: ['n1', 'n2', { id: 'w', role: 'witness', ...words }] }));
    assert.equal(desired.voters(zero).length, 2);
  }
});
