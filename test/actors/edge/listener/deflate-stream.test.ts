import assert from 'node:assert/strict';
import { createHook } from 'node:async_hooks';
import { once } from 'node:events';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { constants, inflateRawSync } from 'node:zlib';
import { DeflateStream } from '../../../../actors/edge/listener/deflate-stream.ts';

const lines = (count: number): Buffer =>
  Buffer.from(Array.from({ length: count }, (_, i) => `* ${i} FETCH (UID ${i * 7919} FLAGS (\\Seen))\r\n`).join(''));

void test('small, large and corked writes form one deflate stream', async () => {
  const writes = [lines(1), lines(9_000), lines(3), lines(300), lines(2)];
  const stream = new DeflateStream();
  for (const bytes of writes) stream.write(bytes);
  stream.end();
  assert.ok(inflateRawSync(await buffer(stream)).equals(Buffer.concat(writes)));
});

void test('each write can be read at once, and refers to earlier ones', async () => {
  const stream = new DeflateStream();
  const compressed = async (): Promise<Buffer> => {
    stream.write(lines(50));
    return ((await once(stream, 'data')) as [Buffer])[0];
  };
  const [first, second] = [await compressed(), await compressed()];
  assert.deepEqual(inflateRawSync(first, { finishFlush: constants.Z_SYNC_FLUSH }), lines(50));
  assert.ok(second.length < first.length / 4, `${second.length} after ${first.length} bytes`);
});

void test('streams compress one at a time, and an unread one blocks no other', async () => {
  let begun = 0;
  const hook = createHook({ init: (_id, type) => void (begun += type === 'ZLIB' ? 1 : 0) }).enable();
  const [, ...read] = Array.from({ length: 20 }, () => new DeflateStream().end(lines(9_000)));
  // No pool job can complete while only microtasks run.
  for (let turn = 0; turn < 100; turn++) await Promise.resolve();
  hook.disable();
  assert.equal(begun, 1);
  for (const stream of read) assert.ok(inflateRawSync(await buffer(stream)).equals(lines(9_000)));
});
