/** Where the straight way to the leader is cut, a third node hands a call on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kind } from '../../../cluster/rpc/wire.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { nodeId } from '../../../runtime/base/ids.ts';
import { bodyHash } from '../../../runtime/store/body-hash.ts';
import { codeOf, framesOf, RoutingWorld } from './routing-world.ts';

void test('where two nodes do not reach each other a third one hands the command on, once', () => {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  world.lead(0, 'n2');
  world.mesh.cut('n1', 'n2');
  world.pass(5);
  const asked = world.ask('n1', 0);
  world.pass(150);
  assert.equal(codeOf(asked), 'ok');
  assert.deepEqual(framesOf(world, kind.ask), ['n1>n3', 'n3>n2']);
  const asks = world.mesh.sent.filter(({ frame }) => (frame as unknown[])[0] === kind.ask);
  assert.deepEqual(
    asks.map(({ frame }) => (frame as unknown[])[2]),
    ['n2', null],
  );
});

void test('a node that has never heard of the leader behind the cut learns of it from the third', () => {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  world.lead(0, 'n2', ['n2', 'n3']);
  world.mesh.cut('n1', 'n2');
  world.pass(5);
  const asked = world.ask('n1', 0);
  world.pass(500);
  assert.equal(codeOf(asked), 'ok');
  assert.deepEqual([...world.effects.values()], [1]);
});

void test('a command is handed on once at most: the second node does not pass it further', () => {
  const world = new RoutingWorld(['n1', 'n2', 'n3', 'n4']);
  world.lead(0, 'n4', ['n3', 'n4']);
  world.believe('n1', 0, 'n3');
  world.believe('n2', 0, 'n3');
  world.mesh.cut('n1', 'n3');
  world.mesh.cut('n1', 'n4');
  world.pass(5);
  const asked = world.ask('n1', 0, { timeoutMs: 1_000 });
  world.pass(100);
  // n2 hands it to n3, which does not lead and does not hand it on; its word about n4 goes back to n1.
  assert.ok(!framesOf(world, kind.ask).includes('n3>n4'));
  world.pass(500);
  assert.equal(codeOf(asked), 'ok', 'with that word it is handed on to the right one');
});

void test('a third node that loses the link to the leader does not know either: a refusal after that is none', () => {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  world.lead(0, 'n2');
  world.commitMs = () => 100;
  world.mesh.cut('n1', 'n2');
  world.pass(5);
  const asked = world.ask('n1', 0);
  world.pass(60);
  assert.equal(world.node('n2').taken.length, 1);
  world.mesh.cut('n3', 'n2');
  world.pass(5);
  world.node('n1').refuses = refused('overQuota', 'the mailbox is full').data;
  world.leaders.set(0, nodeId('n1'));
  world.believe('n1', 0, 'n1');
  world.pass(10);
  assert.equal(codeOf(asked), 'outcomeUnknown');
  world.pass(100);
  assert.deepEqual([...world.effects.values()], [1], 'it happened after all');
});

void test('a suspect leader that a third node reaches is asked over that one', () => {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  world.lead(0, 'n2');
  world.mesh.stall('n1', 'n2');
  const asked = world.ask('n1', 0);
  world.pass(20);
  world.suspect('n1', 'n2');
  world.pass(200);
  assert.equal(codeOf(asked), 'ok');
  world.mesh.unstall('n1', 'n2');
  world.pass(20);
  assert.deepEqual([...world.effects.values()], [1]);
});

/** n2 led and fell silent with its links up; n1 is elected and does not serve yet; n3 names n2 still. */
function justElected(): RoutingWorld {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  world.mesh.stall('n1', 'n2');
  world.mesh.stall('n3', 'n2');
  world.believe('n1', 0, 'n1');
  world.believe('n3', 0, 'n2');
  return world;
}

void test('a node that was just elected and is sent to a suspect by a stale hint takes its call back when it serves', () => {
  const world = justElected();
  world.suspect('n1', 'n2');
  world.suspect('n3', 'n2');
  const asked = world.ask('n1', 0);
  world.pass(200);
  world.lead(0, 'n1', []);
  world.pass(400);
  assert.equal(codeOf(asked), 'ok');
});

void test('a third node that has handed a call on to one that falls suspect says so, without waiting for the link to break', () => {
  const world = justElected();
  world.believe('n1', 0, 'n2');
  world.suspect('n1', 'n2');
  const asked = world.ask('n1', 0);
  world.pass(200);
  assert.deepEqual(framesOf(world, kind.ask), ['n1>n3', 'n3>n2']);
  // No news reach the asker: it is all up to the third.
  world.lead(0, 'n1', []);
  world.node('n1').refuses = refused('overQuota', 'the mailbox is full').data;
  world.suspect('n3', 'n2');
  world.pass(20);
  assert.equal(codeOf(asked), 'outcomeUnknown', 'its frame may arrive yet, so a refusal is none');
});

void test('a call that lies with a suspect goes over a third node as soon as there is one', () => {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  world.lead(0, 'n2');
  world.mesh.stall('n1', 'n2');
  world.suspect('n1', 'n2');
  world.suspect('n1', 'n3');
  const asked = world.ask('n1', 0);
  world.pass(1_000);
  assert.deepEqual(framesOf(world, kind.ask), ['n1>n2'], 'it is not sent again while there is no other way');
  world.believesAlive('n1', 'n3');
  world.pass(250);
  assert.equal(codeOf(asked), 'ok');
  assert.deepEqual([...world.effects.values()], [1]);
});

void test('a leader that all suspect and that is only slow gets the time that it needs in the end', () => {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  world.lead(0, 'n2');
  world.commitMs = () => 1_000;
  world.suspect('n1', 'n2');
  world.suspect('n3', 'n2');
  const asked = world.ask('n1', 0);
  world.pass(1_200);
  assert.equal(codeOf(asked), 'ok');
  assert.ok(framesOf(world, kind.ask).filter((way) => way === 'n1>n2').length <= 3);
  assert.deepEqual([...world.effects.values()], [1]);
});

void test('a suspect that is back and deposed while its call is watched does not keep that call', () => {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  world.lead(0, 'n2');
  world.mesh.stall('n1', 'n2');
  world.suspect('n1', 'n2');
  world.suspect('n3', 'n2');
  const asked = world.ask('n1', 0);
  world.pass(80);
  world.believesAlive('n1', 'n2');
  world.lead(0, 'n3');
  world.pass(300);
  assert.equal(codeOf(asked), 'ok');
});

/** A command of 2 MiB for n2, which is on its way still: the last link holds it up. */
function costlyUnderWay(last: 'n1' | 'n3') {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  world.lead(0, 'n2');
  if (last === 'n3') world.mesh.cut('n1', 'n2');
  world.pass(5);
  world.mesh.stall(last, 'n2');
  const bytes = new Uint8Array(2 * 1024 * 1024);
  const asked = world.ask('n1', 0, { bodies: [{ hash: bodyHash(bytes), bytes }] });
  world.pass(200);
  return { world, asked };
}

for (const [way, last] of [
  ['straight', 'n1'],
  ['over a third node', 'n3'],
] as const) {
  void test(`a large command does not begin anew with each false suspicion: ${way}`, () => {
    const { world, asked } = costlyUnderWay(last);
    const sent = framesOf(world, kind.piece).length;
    world.suspect(last, 'n2');
    world.pass(500);
    world.believesAlive(last, 'n2');
    world.mesh.unstall(last, 'n2');
    world.pass(300);
    assert.equal(codeOf(asked), 'ok');
    assert.equal(framesOf(world, kind.piece).length, sent);
  });

  void test(`a large command leaves a suspect as soon as another one leads: ${way}`, () => {
    const { world, asked } = costlyUnderWay(last);
    world.suspect(last, 'n2');
    world.pass(300);
    world.lead(0, 'n3');
    world.pass(100);
    assert.equal(codeOf(asked), 'ok');
    assert.deepEqual([...world.effects.values()], [1]);
  });
}

void test('a large command that waits for the last word of a deposed leader goes on when that one falls suspect', () => {
  const { world, asked } = costlyUnderWay('n1');
  world.lead(0, 'n3');
  world.suspect('n1', 'n2');
  world.pass(20);
  assert.equal(codeOf(asked), 'ok');
});

void test('a large command leaves a suspect also for the leader that was believed when it was sent', () => {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  world.lead(0, 'n2', ['n2', 'n3']);
  world.believe('n1', 0, 'n3');
  world.mesh.stall('n1', 'n2');
  const bytes = new Uint8Array(2 * 1024 * 1024);
  const asked = world.ask('n1', 0, { bodies: [{ hash: bodyHash(bytes), bytes }] });
  world.pass(100);
  world.believe('n1', 0, 'n2');
  world.suspect('n1', 'n2');
  world.lead(0, 'n3');
  world.pass(100);
  assert.equal(codeOf(asked), 'ok');
});
