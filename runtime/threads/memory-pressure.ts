/**
 * Collects the garbage of a thread early, and defers large uploads, while the node is near its memory limit.
 *
 * V8 lets each thread gather 100 MB of dead buffers or more, and large messages produce that within a second.
 * Parsing text leaves up to 80 MB in each heap.
 */
import { getHeapStatistics } from 'node:v8';
import { getEnvironmentData, setEnvironmentData, threadId } from 'node:worker_threads';
import type { Clock } from '../base/clock.ts';
import { processMemoryBytes } from '../config/machine-memory.ts';

/** Sizes are in bytes. */
export interface ThreadMemory {
  /** Returns the size of this thread's heap objects and buffers, including dead ones. */
  thread(): number;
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

/** A thread collects when it has grown by `growth` and the process uses more than `used`. Both are shares of the limit. */
interface Threshold {
  readonly growth: number;
  readonly used: number;
}

const burst: Threshold = { growth: 1 / 24, used: tightShare };
/** With every feature on there are a dozen threads, and together they could fill the node before any reaches `burst`. */
const slowGrowth: Threshold = { growth: 1 / 256, used: 0.8 };
/** Half a minute, which bounds the CPU time of these collections. */
const checksPerSlowGrowth = 300;

/** Returns a check that collects if this thread has grown while memory is tight. Work that lets no timer run calls it directly. */
export function pressureCollector(
  limitBytes: number,
  memory: ThreadMemory = ownMemory,
  { growth, used }: Threshold = burst,
): () => void {
  let lowestBytes = memory.thread();
  return () => {
    const bytes = memory.thread();
    lowestBytes = Math.min(lowestBytes, bytes);
    if (bytes - lowestBytes > growth * limitBytes && memory.process() > used * limitBytes) {
      memory.collect();
      lowestBytes = memory.thread();
    }
  };
}

/** Returns a function that stops it. @param trim given to the one thread that trims the C heap */
export function watchMemoryPressure(
  clock: Clock,
  limitBytes: number,
  trim: (() => void) | null,
  memory: ThreadMemory = ownMemory,
): () => void {
  if (limitBytes > watchedBytesMax) return () => undefined;
  const collectIfTight = pressureCollector(limitBytes, memory);
  const collectIfFull = pressureCollector(limitBytes, memory, slowGrowth);
  let checks = 0;
  let trimmedBytes = 0;
  const check = (): void => {
    collectIfTight();
    if (++checks % checksPerSlowGrowth === 0) collectIfFull();
    if (trim !== null && checks % checksPerTrim === 0) {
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
  thread() {
    const heap = getHeapStatistics();
    return heap.used_heap_size + heap.external_memory;
  },
  process: processMemoryBytes,
  collect() {
    globalThis.gc?.({ type: 'major', execution: 'sync', flavor: 'regular' });
    // Buffers are freed in the background, and the next collection waits for that.
    globalThis.gc?.({ type: 'minor', execution: 'sync' });
  },
};

interface SharedUploads {
  readonly limitBytes: number;
  /** The steps that the uploads of each thread hold. A thread overwrites its slot, so a collision only counts too little. */
  readonly slots: Int32Array;
}

const sharedName = 'ringpost.uploads';
const slotCount = 256;
/** Uploads are counted and checked in whole steps, so a smaller one is never deferred. */
export const uploadStepBytes = 2 ** 20;
/** The copies that are still to be made of a received message on its way to the disk. */
const laterCopies = 4;
const fullShare = 0.9;
/** An upload counts as alone while all others together have at most this part of its size. */
const aloneShare = 1 / 4;
let threadSteps = 0;

const sharedUploads = (): SharedUploads | null => (getEnvironmentData(sharedName) as SharedUploads | undefined) ?? null;

/** Turns on `UploadGuard` if the node is small. Call this before the first thread starts, because threads inherit it. */
export function guardUploads(limitBytes: number): void {
  if (limitBytes > watchedBytesMax) return;
  setEnvironmentData(sharedName, { limitBytes, slots: new Int32Array(new SharedArrayBuffer(4 * slotCount)) });
}

/** Forgets the uploads of a thread that has exited. */
export function forgetUploads(thread: number): void {
  const shared = sharedUploads();
  if (shared !== null) Atomics.store(shared.slots, thread % slotCount, 0);
}

/** Counts one upload against the memory of the whole node. An upload that is alone always fits, so that a retry can succeed. */
export class UploadGuard {
  #bytes = 0;
  #steps = 0;

  /** Returns false, and takes nothing, if the upload must be deferred. */
  take(bytes: number, usedBytes: () => number = processMemoryBytes): boolean {
    const shared = this.#count(bytes);
    if (shared === null) return true;
    const total = shared.slots.reduce((sum, _steps, slot) => sum + Atomics.load(shared.slots, slot), 0);
    if (total - this.#steps <= this.#steps * aloneShare) return true;
    if (usedBytes() + laterCopies * total * uploadStepBytes <= fullShare * shared.limitBytes) return true;
    this.giveBack(bytes);
    return false;
  }

  giveBack(bytes: number = this.#bytes): void {
    this.#count(-bytes);
  }

  /** Returns the shared counts if they have changed. */
  #count(bytes: number): SharedUploads | null {
    this.#bytes += bytes;
    const steps = Math.floor(this.#bytes / uploadStepBytes);
    if (steps === this.#steps) return null;
    threadSteps += steps - this.#steps;
    this.#steps = steps;
    const shared = sharedUploads();
    if (shared !== null) Atomics.store(shared.slots, threadId % slotCount, threadSteps);
    return shared;
  }
}
