/** A change of one actor reaches the nodes that wait for it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ActorWatches } from '../../../cluster/rpc/actor-watches.ts';
import { kind } from '../../../cluster/rpc/wire.ts';
import { Watchers } from '../../../runtime/actor/watchers.ts';
import { nodeId, shardId } from '../../../runtime/base/ids.ts';
import { framesOf, RoutingWorld } from './routing-world.ts';

/** n1 watches the actor `0.a`, which n2 runs. */
function watching() {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  const { clock, shardOf } = world;
  const nodes = [...world.nodes.values()].map(({ id: self, calls }) => {
    const engine = new Watchers(1);
    const watchHere = engine.watch.bind(engine);
    return {
      engine,
      watches: new ActorWatches({ self, calls, clock, shardOf, watchHere, leaderOf: () => nodeId('n2') }),
    };
  });
  const change = (key: string): void => {
    nodes[1]!.engine.changed({ shard: shardId(0), kind: { kind: 'counter' }, key });
    world.pass(5);
  };
  change('0.a');
  assert.equal(world.mesh.sent.length, 0, 'no frame is sent without a watcher');
  const { watches } = nodes[0]!;
  let count = 0;
  const cancel = watches.expectChange({ kind: 'counter', key: '0.a' }, () => count++);
  world.pass(5);
  return { world, watches, change, cancel, count: () => count };
}

void test('a subscription reports one change of one actor to one node', () => {
  const { world, change, count } = watching();
  change('0.b');
  assert.equal(count(), 0);
  change('0.a');
  change('0.a');
  assert.equal(count(), 1);
  assert.deepEqual(framesOf(world, kind.watched), ['n2>n1']);
});

void test('a new leader and a new link notify the watcher, until it cancels', () => {
  const { world, watches, change, cancel, count } = watching();
  watches.leaderChanged(shardId(0));
  world.mesh.cut('n1', 'n2');
  world.mesh.link('n1', 'n2');
  assert.equal(count(), 2);
  cancel();
  change('0.a');
  assert.equal(count(), 2);
});

void test('a subscription expires, and a malformed one is refused', () => {
  const { world, change } = watching();
  world.clock.advance(60_000);
  change('0.a');
  assert.deepEqual(framesOf(world, kind.watched), []);
  world.mesh.deliver('n1', 'n2', [kind.watch, 'counter', 7]);
  assert.deepEqual(world.node('n2').refusedFrames, ['frameRefused']);
});
