/**
 * Collects the dead buffers of a thread early while the node is near its memory limit.
 *
 * V8 lets each thread gather 100 MB of them or more, and large messages produce that within a second.
 */
import { getHeapStatistics } from 'node:v8';
import type { Clock } from '../base/clock.ts';
import { processMemoryBytes } from '../config/machine-memory.ts';

/** Sizes are in bytes. */
export interface ThreadMemory {
  /** Returns the size of this thread's buffers, including dead ones. */
  buffers(): number;
  process(): number;
  collect(): void;
}

/** A larger node has room for the garbage, and runs no timer. */
const watchedBytesMax = 2 * 2 ** 30;
const trimGainBytes = 4 * 2 ** 20;
const checkMs = 100;
const checksPerTrim = 5;
/** The rest is for the next burst, the kernel's socket buffers and the page cache. */
const tightShare = 0.65;
const growthShare = 1 / 24;

/** Returns a function that stops it. @param trim given to the one thread that trims the C heap */
export function watchMemoryPressure(
  clock: Clock,
  limitBytes: number,
  trim: (() => void) | null,
  memory: ThreadMemory = ownMemory,
): () => void {
  if (limitBytes > watchedBytesMax) return () => undefined;
  let lowestBytes = memory.buffers();
  let checks = 0;
  let trimmedBytes = 0;
  const check = (): void => {
    const bytes = memory.buffers();
    lowestBytes = Math.min(lowestBytes, bytes);
    if (bytes - lowestBytes > growthShare * limitBytes && memory.process() > tightShare * limitBytes) {
      memory.collect();
      lowestBytes = memory.buffers();
    }
    if (trim !== null && ++checks % checksPerTrim === 0) {
      const usedBytes = memory.process();
      trimmedBytes = Math.min(trimmedBytes, usedBytes);
      if (usedBytes > Math.max(tightShare * limitBytes, trimmedBytes + trimGainBytes)) {
        trim();
        trimmedBytes = memory.process();
      }
    }
    cancel = clock.after(checkMs, check);
  };
  let cancel = clock.after(checkMs, check);
  return () => cancel();
}

const ownMemory: ThreadMemory = {
  buffers: () => getHeapStatistics().external_memory,
  process: processMemoryBytes,
  collect() {
    globalThis.gc?.({ type: 'major', execution: 'sync', flavor: 'regular' });
    // Buffers are freed in the background, and the next collection waits for that.
    globalThis.gc?.({ type: 'minor', execution: 'sync' });
  },
};
