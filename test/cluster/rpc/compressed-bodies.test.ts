/** A body that a worker has compressed, on its way to the leader. */
import assert from 'node:assert/strict';
import { hash as digest } from 'node:crypto';
import { test } from 'node:test';
import { bodiesInMemory } from '../../../cluster/rpc/body-sources.ts';
import { inlineBytesMax } from '../../../cluster/rpc/wire-bodies.ts';
import type { BodyAttachment } from '../../../runtime/actor/actor.ts';
import { bodyHash, hashBody } from '../../../runtime/store/body-hash.ts';
import {
  compressBody,
  compressedBodyBytesMax,
  originalBytes,
} from '../../../runtime/store/compression/compressed-body.ts';
import { codeOf, RoutingWorld } from './routing-world.ts';

/** Hexadecimal digits compress to about half. */
function compressed(sizeBytes: number, seed = 0): BodyAttachment {
  const bytes = Buffer.from(digest('shake128', String(seed), { outputLength: sizeBytes / 2 }));
  return { ...compressBody({ bytes, ...hashBody(bytes) })!, isOwn: true };
}

function ledByN2(): RoutingWorld {
  const world = new RoutingWorld(['n1', 'n2', 'n3']);
  world.lead(0, 'n2');
  return world;
}

const bodiesAt = (world: RoutingWorld, name: string) => world.node(name).taken[0]!.bodies;

function assertCompressed(body: BodyAttachment | undefined): void {
  assert.equal(body?.isCompressed, true, 'compressed bytes pass for the original');
  assert.equal(bodyHash(originalBytes(body)), body.hash);
}

void test('compressed bodies: the leader gets that form, and the sender keeps it for its replica', () => {
  const world = ledByN2();
  const body = compressed(100_000);
  const asked = world.ask('n1', 0, { bodies: [body] });
  assertCompressed(world.node('n1').calls.keptBody(body.hash));

  world.pass(30);
  assert.equal(codeOf(asked), 'ok');
  assertCompressed(bodiesAt(world, 'n2')[0]);
});

void test('compressed bodies: a relay passes that form on', () => {
  const world = ledByN2();
  world.mesh.cut('n1', 'n2');
  world.pass(5);
  world.ask('n1', 0, { bodies: [compressed(10_000)] });
  world.pass(200);
  assertCompressed(bodiesAt(world, 'n2')[0]);
});

for (const next of ['n1', 'n3']) {
  void test(`compressed bodies: a retry by n1 brings that form to the next leader, ${next}`, () => {
    const world = ledByN2();
    const asked = world.ask('n1', 0, { bodies: [compressed(10_000)] });
    world.lead(0, next);
    world.pass(100);
    assert.equal(codeOf(asked), 'ok');
    assertCompressed(bodiesAt(world, next)[0]);
  });
}

const intact = compressed(10_000);
const corruptions: Record<string, BodyAttachment> = {
  'a changed byte': { ...intact, bytes: intact.bytes.map((byte, at) => (at === 100 ? byte ^ 1 : byte)) },
  'another hash': { ...intact, hash: compressed(10_000, 1).hash },
  'no checksum': { ...intact, checksum: null },
};
for (const [name, body] of Object.entries(corruptions)) {
  void test(`compressed bodies: the leader rejects one with ${name}`, () => {
    const world = ledByN2();
    const asked = world.ask('n1', 0, { bodies: [body], timeoutMs: 100 });
    world.pass(200);
    assert.equal(codeOf(asked), 'bodyBroken');
    assert.deepEqual(world.node('n2').taken, []);
  });
}

void test('compressed bodies: those that do not fit into the frame arrive in their original form', () => {
  const world = ledByN2();
  const bodies = Array.from({ length: 12 }, (_, seed) => compressed(compressedBodyBytesMax, seed));
  const fitting = Math.floor(inlineBytesMax / bodies[0]!.bytes.length);
  assert.ok(fitting < bodies.length);

  const asked = world.ask('n1', 0, { bodies });
  world.pass(100);
  assert.equal(codeOf(asked), 'ok');
  assert.deepEqual(
    bodiesAt(world, 'n2').map((body) => [bodyHash(originalBytes(body)), body.isCompressed === true]),
    bodies.map(({ hash }, at) => [hash, at < fitting]),
  );
});

void test('compressed bodies: those of a large command are not all decompressed at once', (t) => {
  const bodies = Array.from({ length: 20 }, (_, seed) => compressed(compressedBodyBytesMax, seed));
  const allocations = t.mock.method(Buffer, 'allocUnsafeSlow');
  const { sources } = bodiesInMemory(bodies);
  assert.equal(allocations.mock.callCount(), 0);

  const { hash, sizeBytes, read } = sources[0]!;
  assert.equal(bodyHash(read(0, sizeBytes)!), hash);
  assert.equal(allocations.mock.callCount(), 1);
});
