/** The entry of the thread that compresses chunks under load. It exits when idle, which returns its memory. */
import { systemClock } from '../../base/clock.ts';
import { freeBytes, scaledToMemory } from '../../base/memory.ts';
import { serveCalls } from '../../threads/call-thread.ts';
import { compressChunk } from './chunk-codec.ts';
import { packChunks, type PackedChunks, unpackChunks } from './packed-chunks.ts';

/** Longer than the interval between the checkpoints of a busy node. */
const idleMs = 30_000;
/** Each call of zstd leaves objects and a buffer that only a full collection frees, and V8 would let them grow to over 80 MiB. */
const garbageBytesMax = 14 * 1024 * 1024;
const objectBytesPerChunk = 2_048;
let garbageBytes = 0;
let cancelExit: (() => void) | undefined;

serveCalls((packed: PackedChunks) => {
  cancelExit?.();
  const chunks = unpackChunks(packed);
  const compressed = packChunks(chunks.map(compressChunk));
  garbageBytes += Math.max(packed.length / 2, compressed.length) + chunks.length * objectBytesPerChunk;
  freeBytes(packed);
  if (garbageBytes > scaledToMemory(garbageBytesMax)) {
    garbageBytes = 0;
    systemClock.soon(() => globalThis.gc?.());
  }
  cancelExit = systemClock.after(idleMs, () => process.exit());
  return Promise.resolve(compressed);
});
