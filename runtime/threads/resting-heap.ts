/**
 * Returns the unused memory of an idle thread to the system.
 *
 *     every 1 s: was the thread busy? --- yes --> leave collection to V8
 *                       |
 *                      not for 15 s, and the heap has grown --> full collection; the core also trims the C heap
 *
 * V8 collects only when the program allocates, so a thread that becomes idle would keep the garbage of its last load indefinitely.
 *
 * A collection at rest also discards most optimised code, and the next burst pays a second of CPU or more for it. So a thread whose load
 * has come back soon after one waits a minute before the next.
 *
 * A heap is collected again only after it has grown by a quarter, and the core's never when it is so large that other nodes would notice
 * the pause (about 0.7 ms per megabyte in use). The launcher sets `--expose-gc` for this, and turns off V8's own memory reducer.
 */
import { flushCompileCache } from 'node:module';
import type * as PerfHooks from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';
import type { Clock } from '../base/clock.ts';
import { memoryLimitBytes } from '../base/memory.ts';
import { processMemoryBytes } from '../config/machine-memory.ts';
import { trimMalloc } from './malloc-trim.ts';
import { watchMemoryPressure } from './memory-pressure.ts';

/** The heap of the current thread. Sizes are in bytes. */
export interface Heap {
  /** Returns the size of all objects, including garbage. */
  used(): number;
  /** Returns the memory that the heap has taken from the system, including buffers. */
  committed(): number;
  /** Returns the memory of the entire process. */
  process(): number;
  /** Runs a full collection and releases free pages. */
  collect(): void;
  /** Releases the free pages of the C heap, which holds the buffers of all threads. */
  trim(): void;
  /** Returns the fraction of the time since the previous call in which the thread was busy. */
  busy(): number;
  /** Returns the CPU time that the thread has used since its start. */
  cpuMs(): number;
}

export interface RestingHeapOptions {
  /** Above this size the heap is also collected under load. Only for threads whose pauses delay no client. Default: never. */
  readonly workingBytesMax?: number;
  /** True for the one thread that trims the C heap, which belongs to the entire process. */
  readonly isCore?: boolean;
  /**
   * Frees the garbage of loading, 10 to 20 MiB, in the thread's first idle second. A thread that starts under load waits as
   * usual, because a collection also discards optimised code.
   */
  readonly collectsEarly?: boolean;
  /** True if load usually comes in bursts, so that the thread need not lose its code once to learn that. */
  readonly expectsBursts?: boolean;
  readonly heap?: Heap;
}

const checkMs = 1_000;
/** A shorter rest would often slow down the next burst, which has to grow the heap and optimise its code again. */
const restChecks = 15;
/** The rest that a thread needs while its load comes in bursts. */
const burstyRestChecks = 60;
/** A thread that has used more has optimised code to lose. */
const coldCpuMsMax = 1_000;
/** Other threads free memory while the core works. */
const checksPerTrim = 60;
/** Bounds the CPU time of the collections under load. */
const checksPerWorkingCollection = 5;
const mebibyte = 1024 * 1024;
/**
 * Pings, timers and metric scrapes keep an idle node about 2 % busy. Heap growth would be a worse signal, because scavenges hide
 * the allocations of a light load. A worker has no pings, and 20 messages a second keep it only 4 % busy.
 */
const idleShareMax = { core: 0.05, worker: 0.015 };
const gainBytesMin = 8 * mebibyte;
const loadingGainBytesMin = 4 * mebibyte;
const trimChangeBytesMin = 4 * mebibyte;
/** A pause of 100 ms. */
const usedBytesMax = 150 * mebibyte;

let codeLoads = 0;

/** Makes this thread free the garbage of the code that it has loaded on demand in its next idle second. */
export function noteCodeLoaded(): void {
  codeLoads++;
}

export class RestingHeap {
  readonly #heap: Heap;
  readonly #clock: Clock;
  readonly #workingBytesMax: number;
  readonly #isCore: boolean;
  readonly #expectsBursts: boolean;
  readonly #stopWatching: () => void;
  #cancel: () => void;
  #checks = 0;
  /** How busy the thread was at each of the last checks. */
  #shares: readonly number[] = Array.from({ length: restChecks }, () => 1);
  #isEarly: boolean;
  /** The value of `codeLoads` at the last idle check. */
  #codeLoads = codeLoads;
  /** The memory of the process after the last trim. */
  #trimmedBytes = -Infinity;
  /** The committed size after the last collection. */
  #needed = 0;
  /** The check and the CPU time of the last collection, and whether the thread had optimised code then. */
  #collected = { check: 0, cpuMs: 0, wasWarm: false };
  #isBursty = false;
  /** For how many checks in a row the thread has been resting. */
  #restingChecks = 0;

  constructor(clock: Clock, options: RestingHeapOptions = {}) {
    const { heap = ownHeap, workingBytesMax = Number.POSITIVE_INFINITY, isCore = false } = options;
    this.#clock = clock;
    this.#isEarly = options.collectsEarly === true;
    this.#heap = heap;
    this.#workingBytesMax = workingBytesMax;
    this.#isCore = isCore;
    this.#expectsBursts = options.expectsBursts === true;
    this.#stopWatching = watchMemoryPressure(clock, memoryLimitBytes(), isCore ? () => heap.trim() : null);
    this.#cancel = clock.after(checkMs, () => this.#check());
  }

  stop(): void {
    this.#cancel();
    this.#stopWatching();
  }

  #check(): void {
    this.#cancel = this.#clock.after(checkMs, () => this.#check());
    // Code that was loaded on demand stays buffered until this call. Without it, each start loads the type stripper for that code.
    flushCompileCache();
    this.#checks++;
    const share = this.#heap.busy();
    this.#shares = [...this.#shares.slice(1), share];

    const shareMax = idleShareMax[this.#isCore ? 'core' : 'worker'];
    const isIdle = share < shareMax;
    const isResting = isIdle && this.#shares.reduce((sum, each) => sum + each) / restChecks < shareMax;
    if (this.#isCore) this.#trimIfDue(isResting);

    const { check, cpuMs, wasWarm } = this.#collected;
    const isWarm = this.#heap.cpuMs() - cpuMs >= coldCpuMsMax;
    const isSoonAfter = wasWarm && this.#checks - check <= burstyRestChecks - restChecks;
    this.#isBursty ||= isWarm && (isSoonAfter || this.#expectsBursts);
    this.#restingChecks = isResting ? this.#restingChecks + 1 : 0;
    const hasRested = this.#restingChecks > (this.#isBursty ? burstyRestChecks - restChecks : 0);

    this.#isEarly &&= !isWarm;
    const followsLoading = isIdle && (this.#isEarly || this.#codeLoads !== codeLoads);
    if (isIdle) this.#codeLoads = codeLoads;
    const mayPause = hasRested || (followsLoading && !this.#isBursty);
    const used = this.#heap.used();
    const isOverLimit = used > this.#workingBytesMax && this.#checks % checksPerWorkingCollection === 0;
    const isDue = used > usedBytesMax ? mayPause && !this.#isCore : mayPause || isOverLimit;
    const gainMin = followsLoading ? loadingGainBytesMin : Math.max(0.25 * this.#needed, gainBytesMin);
    if (isDue && this.#heap.committed() >= this.#needed + gainMin) this.#collect(isWarm);
  }

  #collect(wasWarm: boolean): void {
    this.#heap.collect();
    this.#collected = { check: this.#checks, cpuMs: this.#heap.cpuMs(), wasWarm };
    this.#isBursty = false;
    this.#needed = this.#heap.committed();
    this.#isEarly = false;
    this.#trimmedBytes = -Infinity;
    // Discard the time of the collection itself, which would end the rest before the trim.
    this.#heap.busy();
  }

  /** The memory of the process also changes when another thread collects or ends, which leaves free pages in the C heap. */
  #trimIfDue(isResting: boolean): void {
    const hasChanged = isResting && Math.abs(this.#heap.process() - this.#trimmedBytes) >= trimChangeBytesMin;
    if (!hasChanged && this.#checks % checksPerTrim !== 0) return;
    this.#heap.trim();
    this.#trimmedBytes = this.#heap.process();
  }
}

/** The web pages import types that lead here, and are checked with the browser's `performance`. */
declare const performance: typeof PerfHooks.performance;

let lastUtilization = performance.eventLoopUtilization();

export const ownHeap: Heap = {
  used: () => getHeapStatistics().used_heap_size,
  committed() {
    const heap = getHeapStatistics();
    return heap.total_heap_size + heap.external_memory;
  },
  process: processMemoryBytes,
  collect() {
    // A pending tick keeps the hidden classes of Node's tick objects alive. Once V8 has had to create them again, `nextTick`, which
    // every socket write calls, stays three times as slow.
    process.nextTick(() => {});
    // A "last-resort" collection also releases pages, as when memory runs out.
    globalThis.gc?.({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    // A node keeps measurably more memory without this second, regular collection.
    globalThis.gc?.({ type: 'major', execution: 'sync', flavor: 'regular' });
  },
  trim: trimMalloc,
  busy() {
    const before = lastUtilization;
    lastUtilization = performance.eventLoopUtilization();
    return performance.eventLoopUtilization(lastUtilization, before).utilization;
  },
  cpuMs() {
    const { user, system } = process.threadCpuUsage();
    return (user + system) / 1_000;
  },
};
