/** The entry of the thread that compresses chunks under load. It exits when idle, which returns its memory. */
import { systemClock } from '../../base/clock.ts';
import { freeBytes } from '../../base/memory.ts';
import { serveCalls } from '../../threads/call-thread.ts';
import { compressChunk } from './chunk-codec.ts';
import { packChunks, type PackedChunks, unpackChunks } from './packed-chunks.ts';

/** Longer than the interval between the checkpoints of a busy node. */
const idleMs = 30_000;
let cancelExit: (() => void) | undefined;

// Gives each result a buffer of its own, which can be freed at once. The setting applies to this thread only.
Buffer.poolSize = 0;

serveCalls((packed: PackedChunks) => {
  cancelExit?.();
  const results = unpackChunks(packed).map((chunk) => compressChunk(chunk));
  const compressed = packChunks(results);
  for (const { buffer } of results) freeBytes(new Uint8Array(buffer));
  freeBytes(packed);
  cancelExit = systemClock.after(idleMs, () => process.exit());
  return Promise.resolve(compressed);
});
