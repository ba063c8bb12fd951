import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { GroupStatus } from '../../../../cluster/replication/status.ts';
import { copiesOf, type Holdings } from '../../../../cluster/admin/quorum-recovery/holdings.ts';
import { planOf, type PromotionPlan } from '../../../../cluster/admin/quorum-recovery/plan.ts';
import { logIndex, nodeId, shardId, term } from '../../../../runtime/base/ids.ts';
import { mapOf, type NodeWords } from '../../placement/maps.ts';

const self = nodeId('n1');
const w: NodeWords = { id: 'w', role: 'witness' };

function group(shard: number, voters: string, more: Partial<GroupStatus> = {}): GroupStatus {
  return {
    shard: shardId(shard),
    role: 'follower',
    term: term(3),
    leader: null,
    isServed: false,
    first: logIndex(1),
    last: logIndex(40 + shard),
    lastTerm: term(2),
    committed: logIndex(40),
    applied: logIndex(40),
    hash: 0,
    configuration: { voters: voters.split(' ').map(nodeId), learners: [], witness: null },
    ledHere: false,
    isChanging: false,
    transferTo: null,
    isInstalling: false,
    isPurged: false,
    damagedFrom: null,
    followers: [],
    ...more,
  };
}

const among = (alive: string) => (node: string) => alive.split(' ').includes(node);

function holdingsOf(name: string, alive: string, groups: readonly GroupStatus[]): Holdings {
  const host = {
    status: () => groups,
    appliedTimeMs: () => 7,
    isWitness: () => false,
    readableEnd: (shard: number) => ({ index: groups[shard]!.last, term: groups[shard]!.lastTerm }),
  };
  const node = nodeId(name);
  return { node, fellows: [], isHalted: false, copies: copiesOf({ self: node, host, isAlive: among(alive) }) };
}

const planned = (
  nodes: readonly (string | NodeWords)[] | null,
  alive: string,
  groups: readonly GroupStatus[] = [group(0, 'n1 n2 n3')],
  { others = [], lacking = 0 }: { readonly others?: readonly Holdings[]; readonly lacking?: number } = {},
): PromotionPlan =>
  planOf({
    self,
    map: nodes === null ? null : mapOf({ nodes }),
    wish: { lacking },
    holdings: [holdingsOf(self, alive, groups), ...others],
    isAlive: among(alive),
    lostMs: () => 5,
  });

const five = ['n1', 'n2', 'n3', 'n4', 'n5'];

const why = ({ refusal }: PromotionPlan): string => refusal?.text ?? 'nothing against it';

void test('promotion: while a majority lives there is nothing to be given up', () => {
  assert.match(why(planned(['n1', 'n2', 'n3'], 'n2')), /^2 of 3 nodes are up, which is a majority/);
  assert.match(why(planned(['n1', 'n2', w], 'w', [group(0, 'n1 n2 w')])), /majority/);
  assert.equal(why(planned(['n1', 'n2', 'n3'], '')), 'nothing against it');
  assert.equal(why(planned(['n1', 'n2'], '')), 'nothing against it');
  assert.equal(why(planned(['n1', 'n2', w], '')), 'nothing against it');
});

void test('promotion: a node whose witness may be ahead of it for ever is told the way out', () => {
  const refusal = (alive: string): string => why(planned(['n1', 'n2', w], alive, [group(0, 'n1 n2 w')]));
  assert.match(refusal('w'), /permanently lost.*stop the witness \(w\)/);
  assert.equal(refusal(''), 'nothing against it');
  for (const alive of ['n2', 'n2 w']) assert.doesNotMatch(refusal(alive), /witness/);
});

void test('promotion: while the cluster grows, shards may stand still although most nodes live', () => {
  assert.equal(why(planned(['n1', 'n2', w], 'w', [group(0, 'n1 n2')])), 'nothing against it');
  const learned = group(0, 'n3', { configuration: { voters: [nodeId('n3')], learners: [self], witness: null } });
  assert.equal(why(planned(['n1', 'n2', 'n3'], 'n2', [learned])), 'nothing against it');
});

void test('promotion: not of a lone node, a witness, or one without a map', () => {
  assert.equal(planned(['n1'], '', [group(0, 'n1')]).refusalReason, 'singleNode');
  assert.equal(planned([{ id: 'n1', role: 'witness' }, 'n2', 'n3'], '').refusalReason, 'witness');
  assert.equal(planned(null, '').refusalReason, 'mapUnknown');
});

void test('promotion: the last node can give up the shards that a removed one took along', () => {
  const groups = [group(0, 'n1'), group(1, 'n2', { isPurged: true })];
  assert.equal(why(planned(['n1'], '', groups, { lacking: 1 })), 'nothing against it');
});

void test('promotion: the last node goes on with shards that still count on a removed one', () => {
  assert.equal(why(planned(['n1'], '', [group(0, 'n1'), group(1, 'n1 n2')])), 'nothing against it');
});

void test('promotion: shards without a whole copy are given up only by their very number', () => {
  const groups = [
    group(0, 'n1 n2 n3'),
    group(1, 'n2 n3 n4', { isPurged: true }),
    group(2, 'n1 n2 n3', { isInstalling: true }),
    group(3, 'n1 n2 n3', { damagedFrom: logIndex(7) }),
    group(4, 'n2 n3 n4'),
  ];
  for (const lacking of [0, 3, 5]) {
    const plan = planned(five, '', groups, { lacking });
    assert.equal(plan.refusalReason, 'lossNotAccepted');
    assert.match(why(plan), /replica of 4 shards \(1 2 3 4\).*--accept-loss 4 /);
  }
  assert.equal(planned(five, '', undefined, { lacking: 4 }).refusalReason, 'noLoss');
  const { shards, refusal } = planned(five, '', groups, { lacking: 4 });
  assert.deepEqual([refusal, ...shards.map(({ kept }) => kept)], [null, 'newest', 'none', 'none', 'older', 'older']);
});

void test('promotion: the best copy has the later term, then the longer log, and is never half a copy', () => {
  const at = (last: number, lastTerm: number, more: Partial<GroupStatus> = {}) => ({
    last: logIndex(last),
    lastTerm: term(lastTerm),
    ...more,
  });
  const groupsOf = (...all: Partial<GroupStatus>[]) => all.map((more, shard) => group(shard, 'n1 n2 n3', more));
  const own = groupsOf(at(9, 2), at(9, 2), at(9, 2), at(9, 2, { isInstalling: true }), at(9, 2));
  const theirs = groupsOf(at(8, 3), at(10, 2), at(9, 2), at(1, 1), at(12, 1));
  const { shards, others, refusal } = planned(five, 'n2', own, { others: [holdingsOf('n2', 'n1', theirs)] });
  assert.equal(shards.map(({ node }) => node).join(' '), 'n2 n2 n1 n2 n1');
  assert.deepEqual([refusal, ...others.map(({ id }) => id)], [null, 'n3', 'n4', 'n5']);
});

void test('promotion: one that was begun can be finished beside a majority, and not without a node that it was begun with', () => {
  const halted = { ...holdingsOf('n2', 'n1', [group(0, 'n1 n2 n3')]), isHalted: true };
  assert.equal(why(planned(['n1', 'n2', 'n3'], 'n2', undefined, { others: [halted] })), 'nothing against it');
  const others = [{ ...halted, fellows: [self, nodeId('n3')] }];
  assert.match(why(planned(five, 'n2', undefined, { others })), /cannot reach n3,/);
});

void test('promotion: what may be lost is what was accepted without this node', () => {
  const witness = { voters: ['n1', 'n2', 'w'].map(nodeId), learners: [], witness: nodeId('w') };
  // n2 may have made n3 a voter, and gone on with it.
  const growing = { voters: ['n1', 'n2'].map(nodeId), learners: [nodeId('n3')], witness: null };
  const { shards } = planned(['n1', 'n2', w], '', [
    group(0, 'n1 n2'),
    group(1, 'n1 n2 n3', { ledHere: true }),
    group(2, 'n1 n2 n3'),
    group(3, '', { configuration: witness }),
    group(4, '', { configuration: growing }),
  ]);
  assert.deepEqual(
    shards.map(({ shard, lastIndex, lastTerm, kept }) => [shard, lastIndex, lastTerm, kept]),
    [
      [0, 40, 2, 'all'],
      [1, 41, 2, 'led'],
      [2, 42, 2, 'newest'],
      [3, 43, 2, 'newest'],
      [4, 44, 2, 'newest'],
    ],
  );
});

void test('promotion: where the successor of a lost voter has lost its log, too, the way out is to stop it', () => {
  const refusal = (alive: string): string => why(planned(['n1', 'n2', 'n4'], alive, [group(0, 'n1 n2 n3 n4')]));
  assert.match(refusal('n2 n4'), /corrupt log.*stop that node/);
  assert.equal(refusal('n2'), 'nothing against it');
});
