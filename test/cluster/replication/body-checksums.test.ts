/** Followers check the leader's checksum of a body instead of its hash. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeFrame } from '../../../cluster/replication/wire/wire-decoding.ts';
import type { BodyAttachment } from '../../../runtime/actor/actor.ts';
import { bodyChecksum, bodyHash, verifyBody } from '../../../runtime/store/body-hash.ts';
import { GroupsWorld } from '../../support/groups-world.ts';

const bodyOf = (text: string): BodyAttachment => ({ hash: bodyHash(Buffer.from(text)), bytes: Buffer.from(text) });
const [first, second] = [bodyOf('first'), bodyOf('second')];
const checksum = verifyBody(first.hash, first.bytes);

/** @param fields the number of fields of each append that reach the follower */
async function replicate(bodies: readonly BodyAttachment[], fields = 8): Promise<GroupsWorld> {
  const world = new GroupsWorld({ nodes: ['n1', 'n2'] });
  await world.elect('n1');
  world.framesSent = [];
  world.intercept(({ from, frame }) => {
    const [version, messages] = frame as [number, unknown[][]];
    return from === 'n1' ? [version, messages.map((message) => message.slice(0, fields))] : frame;
  });
  world.append('n1', 0, { bodies });
  // `settle` would throw on a rejected frame.
  for (let turns = 0; turns < 4; turns++) await world.turn();
  return world;
}

void test('body checksums: each body arrives with its own', async () => {
  const world = await replicate([{ ...first, checksum }, second]);
  const [append] = decodeFrame(world.framesSent[0]!.frame, { shardCount: 2, messagesMax: 8 });
  assert.ok(append?.kind === 'raft');
  assert.deepEqual(
    append.entries[0]![8].map((body) => body[3]),
    [first, second].map(({ hash, bytes }) => bodyChecksum(hash, bytes)),
  );
  assert.ok([first, second].every(({ hash }) => world.node('n2').bodies.has(hash)));
});

void test('body checksums: the hash decides if an older leader sends none, or if the checksum is wrong', async () => {
  assert.ok((await replicate([first], 7)).node('n2').bodies.has(first.hash));
  assert.ok((await replicate([{ ...first, checksum: 1 }])).node('n2').bodies.has(first.hash));
});

const corruptions: Record<string, BodyAttachment> = {
  'bytes that changed before the leader verified them': { ...first, bytes: second.bytes },
  'bytes that changed afterwards': { ...first, checksum, bytes: second.bytes },
  'a hash that changed afterwards': { ...first, checksum, hash: second.hash },
};
for (const [name, body] of Object.entries(corruptions)) {
  void test(`body checksums: a follower rejects ${name}`, async () => {
    const follower = (await replicate([body])).node('n2');
    assert.ok(!follower.bodies.has(body.hash), 'the follower stored a corrupt body');
    assert.match(String(follower.refusedFrames[0]), /does not match its hash/);
  });
}
