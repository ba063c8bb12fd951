/** One lane between two sockets that the test plays. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LinkLane, noCounts } from '../../../cluster/mesh/lane.ts';
import type { LaneSocket } from '../../../cluster/mesh/lane-socket.ts';
import { meshSettings } from '../../../cluster/mesh/settings.ts';

void test('frames of many small values that are sent together are taken by the peer', () => {
  const messages: Uint8Array[] = [];
  const received: unknown[] = [];
  const broken: string[] = [];
  const lane = (): LinkLane => {
    const socket = { listen: () => undefined, send: (bytes: Uint8Array) => messages.push(bytes), bytesWaiting: 0 };
    return new LinkLane('log', socket as unknown as LaneSocket, meshSettings, noCounts(), {
      frames: (_lane, frames) => received.push(...frames),
      defer: () => undefined,
      pinged: () => undefined,
      broken: (reason) => broken.push(reason),
    });
  };
  const sender = lane();
  const frame = Array.from({ length: 300_000 }, () => 1);
  for (let i = 0; i < 5; i++) sender.send(frame);
  sender.flush();
  const receiver = lane();
  for (const message of messages) receiver.take(message);
  assert.deepEqual(broken, []);
  assert.equal(received.length, 5);
  assert.equal(messages.length, 2);
});

void test('a buffer is reused only after its write, and a slow peer holds one at most', () => {
  const writes: { bytes: Uint8Array; released: (() => void) | undefined }[] = [];
  const socket = {
    listen: () => undefined,
    send: (bytes: Uint8Array, released?: () => void) => writes.push({ bytes, released }),
    bytesWaiting: 0,
  };
  const received: unknown[] = [];
  const lane = new LinkLane('log', socket as unknown as LaneSocket, meshSettings, noCounts(), {
    frames: (_lane, frames) => received.push(...frames),
    defer: (_lane, flush) => flush(),
    pinged: () => undefined,
    broken: (reason) => assert.fail(reason),
  });
  const frames = ['a', 'b', 'c'].map((letter) => letter.repeat(50_000));
  for (const frame of frames) {
    lane.send(frame);
    socket.bytesWaiting += frame.length;
  }
  for (const { bytes } of writes) lane.take(bytes);
  assert.deepEqual(received, frames);
  assert.deepEqual(
    writes.map(({ bytes }) => bytes.buffer.byteLength > bytes.length),
    [true, false, false],
  );
  writes[0]!.released!();
  socket.bytesWaiting = 0;
  lane.send(frames[1]);
  assert.equal(writes[3]!.bytes.buffer, writes[0]!.bytes.buffer);
});
