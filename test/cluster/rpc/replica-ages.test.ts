/** Which queries a replica may answer without confirmation, and which age it reports. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { busyForMs, busyKeysPerPeer, type Polling } from '../../../cluster/rpc/replica-ages.ts';
import { kind } from '../../../cluster/rpc/wire.ts';
import { recentMsMax } from '../../../runtime/actor/read-recent.ts';
import type { QueryRequest } from '../../../runtime/actor/request.ts';
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { framesOf, RoutingWorld } from './routing-world.ts';

const shard = shardId(0);
const voters = ['n1', 'n2', 'n3'].map(nodeId);
const oneWayMs = 40;

function place(world: RoutingWorld, name: string, lastIndex: number | null, appliedIndex = lastIndex): void {
  world.node(name).positions.set(shard, { lastIndex, appliedIndex, voters });
  world.node(name).holds.add(shard);
}

/** n1 leads, n2 and n3 follow, and n4 has no replica. */
function regions(polling: Polling = 'always'): RoutingWorld {
  const world = new RoutingWorld([...voters, 'n4']);
  world.mesh.delayMs = () => oneWayMs;
  world.lead(shard, 'n1');
  for (const name of voters) place(world, name, 5);
  for (const node of world.nodes.values()) node.ages.setPolling(polling);
  world.pass(300);
  return world;
}

function answerAt(world: RoutingWorld, name: string, how: Partial<QueryRequest> = { recent: true }): unknown {
  const asked = world.query(name, shard, how);
  world.pass(2 * oneWayMs + 5);
  assert.ok(asked.outcome?.ok);
  return asked.outcome.answer;
}

void test('a current replica answers a recent query at once, with its age', () => {
  const world = regions();
  const { outcome } = world.query('n2', shard, { recent: true });
  assert.deepEqual(outcome, { ok: true, answer: 'local at n2', asOfMs: world.clock.nowMs() - 100 });
  assert.equal(answerAt(world, 'n2', {}), 'led by n1');
});

void test('a node without a replica gets an answer that the leader does not confirm again', () => {
  assert.equal(answerAt(regions(), 'n4'), 'local at n1');
});

void test('a replica that lags stops answering after a second, although its peers respond', () => {
  const world = regions();
  place(world, 'n1', 6);
  place(world, 'n3', 6);
  world.pass(recentMsMax);
  assert.equal(answerAt(world, 'n2'), 'local at n1');
  place(world, 'n2', 6);
  assert.equal(answerAt(world, 'n2'), 'local at n2');
});

void test('an entry that this node acknowledged but has not applied counts against it', () => {
  const world = regions();
  place(world, 'n1', 6);
  place(world, 'n2', 6, 5);
  world.pass(recentMsMax);
  assert.equal(world.node('n2').ages.recentAgeMs(shard), null);
});

void test('a replica that is always a little behind uses earlier reports', () => {
  const world = regions();
  for (let index = 10; index < 50; index++) {
    for (const name of voters) place(world, name, index, index - 3);
    world.pass(50);
    assert.notEqual(world.node('n2').ages.recentAgeMs(shard), null);
  }
});

void test('a leader without reports from a majority confirms its queries, and its age grows', () => {
  const world = regions();
  world.mesh.kill('n2');
  // A node that lost its log cannot vouch for anything.
  place(world, 'n3', null);
  world.pass(recentMsMax);
  assert.equal(answerAt(world, 'n1'), 'led by n1');
  assert.ok(world.node('n1').ages.ageMs(shard)! > recentMsMax);
});

void test('a replica does not answer while its members are changing', () => {
  const world = regions();
  world.node('n2').positions.set(shard, { lastIndex: 5, appliedIndex: 5, voters: null });
  assert.equal(world.node('n2').ages.ageMs(shard), null);
});

void test('after a change hint, only a later report counts', () => {
  for (const changed of [shard, null]) {
    const world = regions();
    const { ages } = world.node('n2');
    // The reports that are under way were requested before the hint.
    world.pass(110);
    ages.changed(changed);
    world.pass(2 * oneWayMs);
    assert.equal(ages.recentAgeMs(shard), null);
    world.pass(200);
    assert.notEqual(ages.recentAgeMs(shard), null);
  }
});

void test('within one region, nodes poll only for a minute after a local read, and confirm recent queries', () => {
  const world = regions('onDemand');
  answerAt(world, 'n2', { local: true, principal: { kind: 'node', id: 'backup' } });
  assert.deepEqual(framesOf(world, kind.logPositions), []);
  answerAt(world, 'n2', { local: true });
  const { outcome } = world.query('n2', shard, { local: true });
  assert.ok(outcome?.ok && outcome.asOfMs! > world.clock.nowMs() - 100);
  assert.equal(answerAt(world, 'n2'), 'led by n1');
  world.clock.advance(61_000);
  world.mesh.sent = [];
  world.pass(500);
  assert.deepEqual(framesOf(world, kind.logPositions), []);
});

/** Sends as many recent queries as make a node with three peers busy, and waits for the first reports. */
function burst(world, keyOf = (at) => `${shard}.a${at}`) {
  for (let at = 0; at < 3 * busyKeysPerPeer; at++) world.query('n2', shard, { recent: true, key: keyOf(at) });
  world.pass(2 * oneWayMs + 5);
}

void test('within one region, a replica answers recent queries only while many actors are read', () => {
  const world = regions('onDemand');
  burst(world, () => `${shard}.a`);
  assert.equal(answerAt(world, 'n2'), 'led by n1');
  assert.deepEqual(framesOf(world, kind.logPositions), []);
  burst(world);
  const other = { recent: true, key: `${shard}.b` };
  assert.equal(answerAt(world, 'n2', other), 'local at n2');
  assert.equal(answerAt(world, 'n2', other), 'led by n1', 'a repeated query is confirmed, so that the edge caches it');
  assert.equal(answerAt(world, 'n2', { key: `${shard}.c` }), 'led by n1');
  world.pass(busyForMs);
  world.mesh.sent = [];
  assert.equal(answerAt(world, 'n2'), 'led by n1');
  world.pass(500);
  assert.deepEqual(framesOf(world, kind.logPositions), []);
});

void test('a busy node answers all peers with the report of its next poll, also when its load ends', (t) => {
  const world = regions('onDemand');
  burst(world);
  const { positions } = world.node('n2');
  const answers: unknown[] = [];
  const ask = (name: string): void =>
    world
      .node(name)
      .calls.call(nodeId('n2'), kind.logPositions, [], { timeoutMs: recentMsMax, isPatient: false }, (ending) => {
        answers.push(
          ending.kind === 'answered' &&
            ending.value.outcome.ok &&
            (ending.value.outcome.answer as number[][])[0]![shard],
        );
      });
  const reads = t.mock.method(positions, 'get');
  for (const name of ['n1', 'n3', 'n4']) ask(name);
  world.pass(oneWayMs + 5);
  place(world, 'n2', 6);
  world.pass(200);
  assert.deepEqual(answers.splice(0), [6, 6, 6]);
  assert.equal(reads.mock.calls.filter(({ arguments: [of] }) => of === shard).length, 1);
  for (let passedMs = 0; passedMs < busyForMs; passedMs += 100) {
    ask('n1');
    world.pass(100);
  }
  assert.deepEqual(answers, Array(busyForMs / 100).fill(6));
});

void test('load does not let a replica answer that lags', () => {
  const world = regions('onDemand');
  place(world, 'n1', 6);
  place(world, 'n3', 6);
  burst(world);
  assert.notEqual(framesOf(world, kind.logPositions).length, 0);
  assert.equal(answerAt(world, 'n2'), 'led by n1');
});

void test('no poll is sent while older nodes may be in the cluster', () => {
  const world = regions('never');
  answerAt(world, 'n2', { local: true });
  burst(world);
  assert.deepEqual(framesOf(world, kind.logPositions), []);
});

void test('a malformed report proves nothing', () => {
  for (const answer of [null, [['5'], new Uint8Array(2)], [[-7], new Uint8Array(2)], [[], new Uint8Array(0)]]) {
    const world = regions();
    for (const name of ['n1', 'n3']) {
      world.node(name).calls.serve(kind.logPositions, ({ reply }) => {
        reply({ outcome: { ok: true, answer }, hint: null, doubt: 'none' });
      });
    }
    world.pass(recentMsMax);
    assert.equal(world.node('n2').ages.recentAgeMs(shard), null);
  }
});

void test('a local read on a node without a replica goes to the nearest one', () => {
  const world = regions();
  world.node('n4').roundTripsMs.set('n1', 80).set('n2', 80).set('n3', 1);
  assert.equal(answerAt(world, 'n4', { local: true }), 'local at n3');
});
