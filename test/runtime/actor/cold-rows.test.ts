/** Commands, queries and timers whose rows must first be loaded from the disk. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { abandonAttempt, runningAttempt } from '../../../runtime/store/cold-reads.ts';
import { counterKind } from '../../support/counter-actor.ts';
import { Replicas } from './replicas-world.ts';

const value = { kind: 'value' };
const add = (by: number) => ({ kind: 'add', by });
const resultOf = ({ outcome }) => (outcome?.ok === false ? outcome.error.code : outcome?.answer);

/** One shard, in which the rows of the actor `cold` are on the disk until `load` is called. */
function coldWorld(t, defersColdTurns = true) {
  const replicas = new Replicas({ nodes: 2, shardCount: 1, kinds: [{ ...counterKind, defersColdTurns }], limits: {} });
  const [node, other] = replicas.nodes;
  const shard = replicas.shardOf('counter', 'cold');
  replicas.move(shard, node);
  t.after(() => assert.deepEqual([node.fatals, node.bugs], [[], []]));

  const loads = [];
  const get = node.store.get.bind(node.store);
  const reads = t.mock.method(node.store, 'get', (key) =>
    runningAttempt() > 0 && key.includes('cold') ? abandonAttempt((_client, done) => void loads.push(done)) : get(key),
  );
  const load = async () => {
    reads.mock.restore();
    for (const done of loads) done();
    await replicas.settle();
  };
  return { replicas, node, other, shard, loads, load };
}

void test('commands that wait for the disk keep their order and run once, and other actors go on', async (t) => {
  const { replicas, node, loads, load } = coldWorld(t);
  const id = replicas.newId();
  const asked = [node.ask('counter', 'cold', add(1), id), node.ask('counter', 'cold', add(10))];
  await replicas.settle();
  asked.push(node.ask('counter', 'cold', add(1), id), node.ask('counter', 'warm', add(5)));
  await replicas.settle();
  assert.deepEqual(asked.map(resultOf), [undefined, undefined, undefined, 5]);
  assert.equal(loads.length, 1);
  assert.equal(node.engine.isDrained, false);

  await load();
  assert.deepEqual(asked.map(resultOf), [1, 11, 1, 5]);
  assert.equal(node.engine.stats.backlogCommands, 0);
});

void test('the command of a kind that does not allow it is never abandoned', async (t) => {
  const { replicas, node } = coldWorld(t, false);
  const asked = node.ask('counter', 'cold', add(1));
  await replicas.settle();
  assert.equal(resultOf(asked), 1);
});

void test('a query waits for its rows, and a local one is answered at once', async (t) => {
  const { replicas, node, load } = coldWorld(t);
  const asked = node.query('counter', 'cold', value);
  await replicas.settle();
  assert.equal(resultOf(asked), undefined);
  assert.equal(resultOf(node.query('counter', 'cold', value, true)), 0);

  await load();
  assert.equal(resultOf(asked), 0);
});

void test('a query stops using the disk when its caller has timed out', async (t) => {
  const { replicas, node, load } = coldWorld(t);
  const asked = node.query('counter', 'cold', value);
  await replicas.settle();
  replicas.advance(31_000);

  await load();
  assert.equal(resultOf(asked), 'deadlinePassed');
});

void test('nothing is answered or written by a node that lost the shard while it waited for the disk', async (t) => {
  const { replicas, node, other, shard, load } = coldWorld(t);
  const asked = [node.query('counter', 'cold', value), node.ask('counter', 'cold', add(1))];
  await replicas.settle();
  replicas.move(shard, other);

  await load();
  assert.deepEqual(asked.map(resultOf), ['notLeader', 'notLeader']);
  assert.equal(resultOf(other.query('counter', 'cold', value, true)), 0);
});

void test('a timer that waits for the disk stays set, and fires once', async (t) => {
  const { replicas, node, other, shard, loads, load } = coldWorld(t);
  const pass = async () => {
    for (let step = 0; step < 5; step++) {
      replicas.advance(1_000);
      await replicas.settle();
    }
  };
  replicas.move(shard, other);
  other.ask('counter', 'cold', { kind: 'addLater', name: 'x', dueMs: other.clock.nowMs() + 1_000 });
  await replicas.settle();
  replicas.move(shard, node);
  await pass();
  assert.equal(loads.length, 1);

  await load();
  await pass();
  assert.equal(resultOf(node.query('counter', 'cold', value, true)), 1);
});
