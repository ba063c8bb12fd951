/** The verdicts on a second process with a node's identity. `test/sim/clones/` runs them in a cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeHandshake, encodeHandshake } from '../../../cluster/mesh/hello.ts';
import { TwinGuard } from '../../../cluster/mesh/twin-guard.ts';

const marksOf = (...nonces) => nonces.map((nonce, at) => ({ number: nonces.length - at, nonce }));
const facts = {
  protocol: [1, 1],
  features: [],
  clusterId: 'c',
  generation: 1,
  version: '0.4.0',
  linkId: 'l',
  lane: 'log',
};
const original = { ...facts, node: 'n1', incarnation: 1, marks: marksOf('a'), address: 'old:1', movedMs: null };
const clone = { ...original, incarnation: 2, marks: marksOf('x', 'a'), address: 'new:1', movedMs: 5_000 };

function guardOf(self, linked = ['n2']) {
  const world = { nowMs: 0, record: null, sent: [], met: [] };
  const guard = new TwinGuard({
    clock: { monotonicMs: () => world.nowMs },
    transport: {
      listen() {},
      send: (to, _lane, frame) => world.sent.push([to, ...frame]),
      isLinked: (peer) => linked.includes(peer),
    },
    marks: () => original.marks,
    peers: () => ['n2', 'n3'],
    met: (_twin, verdict, isNew) => world.met.push([verdict, isNew]),
  });
  const judge = (hello, linkedHello = null, isFromElsewhere = false) => {
    const known = { certificateName: hello.node, record: world.record, seen: null };
    return guard.judge({ ...facts, node: self }, hello, known, linkedHello && { hello: linkedHello, isFromElsewhere })
      ?.code;
  };
  return Object.assign(world, { guard, judge });
}

void test('a link keeps out every other process, and lets its own process link again', () => {
  const { judge, sent } = guardOf('n2');
  assert.equal(judge({ ...original, marks: marksOf('b', 'a') }, original), undefined);
  assert.deepEqual(sent, []);

  assert.equal(judge(clone, original), 'identityInUse');
  assert.deepEqual(sent, [['n1', 'met', 'x', 'new:1', 5_000]]);
  assert.equal(judge({ ...clone, generation: 2 ** 33 }, original), 'identityInUse', 'a promoted clone');
  assert.equal(judge({ ...original, marks: marksOf('y') }, original), 'identityInUse', 'the same incarnation');
  assert.equal(judge(original, original, true), 'identityInUse', 'a clone with the memory of the original');
});

void test('a node of an earlier release is protected, and gets no frame that it cannot read', () => {
  const { judge, sent } = guardOf('n2');
  assert.equal(judge(clone, { ...original, movedMs: undefined }), 'identityInUse');
  assert.deepEqual(sent, []);
});

void test('only its own original can call a process a copy, and that holds without the link', () => {
  const { judge, guard } = guardOf('n2');
  guard.received('n3', 'control', ['copy', 'x']);
  assert.equal(judge(clone, original), 'identityInUse');
  guard.received('n1', 'control', ['copy', 'x']);
  assert.equal(judge({ ...clone, marks: marksOf('y', 'x', 'a') }), 'nodeIsCopy');
  assert.equal(judge(original), undefined);
});

void test('a twin is the copy only if the original ran before it moved', () => {
  const world = guardOf('n1');
  world.nowMs = 4_000;
  assert.equal(world.judge(clone), 'identityInUse', 'the old machine of a move has started again');
  world.nowMs = 6_000;
  assert.equal(world.judge(clone), 'nodeIsCopy');
  assert.equal(world.judge({ ...clone, movedMs: null }), 'identityInUse');
  assert.equal(world.judge(original), 'sameProcess');
  assert.deepEqual(world.met, [
    ['rival', true],
    ['copy', false],
    ['rival', false],
  ]);
});

void test('a process that its cluster has left behind stops only a twin that is just starting', () => {
  const world = guardOf('n1', []);
  world.nowMs = 60_000;
  assert.equal(world.judge(clone), 'identityInUse');
  assert.equal(world.judge({ ...clone, movedMs: 0 }), 'nodeIsCopy');
});

void test('a moved node waits three seconds for its original, unless nothing listens at the former address', () => {
  const world = guardOf('n2');
  assert.equal(world.judge({ ...clone, movedMs: null }), undefined, 'a restart in place');
  assert.equal(world.judge(clone), 'moveUnconfirmed');
  world.nowMs = 3_000;
  assert.equal(world.judge(clone), undefined);
  world.nowMs = 30_000;
  assert.equal(world.judge(clone), undefined, 'it has tried many silent seeds in between');
  world.nowMs = 600_000;
  assert.equal(world.judge(clone), 'moveUnconfirmed', 'after a partition');
  world.guard.linkRefused('n1');
  assert.equal(world.judge(clone), undefined);
});

void test('a node waits at its first start after a move, and not at later ones', () => {
  const world = guardOf('n2');
  const restarted = { ...clone, incarnation: 3, marks: marksOf('y', 'x', 'a'), movedIncarnation: 2 };
  world.record = { state: 'member', started: { incarnation: 1, mark: original.marks[0] } };
  assert.equal(world.judge(restarted), 'moveUnconfirmed');
  world.record = { state: 'member', started: { incarnation: 2, mark: clone.marks[0] } };
  assert.equal(world.judge(restarted), undefined);
});

void test('the old directory of a moved node is told from its current one', () => {
  const record = { state: 'member', address: clone.address, started: { incarnation: 2, mark: clone.marks[0] } };
  const known = { certificateName: 'n1', record, seen: null };
  const { code, text } = guardOf('n2').guard.judge({ ...facts, node: 'n2' }, original, known, null);
  assert.equal(code, 'diskOlder');
  assert.match(text, /at old:1 .* last ran at new:1.* start n1 from its current disk/);
});

void test('a hello keeps the age of a move, and one of an earlier release has none', () => {
  const { movedMs: _movedMs, ...earlier } = original;
  for (const hello of [original, { ...clone, movedIncarnation: 2 }, earlier])
    assert.deepEqual(decodeHandshake(encodeHandshake({ kind: 'hello', hello }), 256), { kind: 'hello', hello });
});
