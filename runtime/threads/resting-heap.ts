/**
 * Gives back the memory of a thread that has come to rest, and holds down that of one whose heap is large.
 *
 *     every few seconds: how long was it busy since? --- long --> it works; V8 collects when it sees fit
 *                                |
 *                              hardly, for half a minute, and there is something to gain --> collect all, give pages back
 *
 * Why: V8 collects because of what is allocated. A thread that worked and then rests keeps the garbage of its last minute for
 * as long as nobody asks for more: a node of three at rest stood at 250 MB, of which it used 80.
 *
 * Promises: not more often than the heap grows by half; never a heap so large that the pause would be felt by other nodes
 * (some 0.7 ms a megabyte in use). What is collected here may grow again as far as a new thread's heap before V8 collects:
 * else V8 would hold it down to a fifth more than it needs now, and with the next load a mail would cost a third more.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Clock } from '../base/clock.ts';
import { trimMalloc } from './malloc-trim.ts';

/** What is looked at of the thread's heap. Bytes. */
export interface Heap {
  /** Of the garbage-collected heap: in use, garbage included. */
  used(): number;
  /** What it has of the system. */
  committed(): number;
  /** Afterwards it may grow to that of a new thread before V8 collects by itself. */
  collect(): void;
  /** Gives back what the buffers of all threads took, which lie outside their heaps. */
  trim(): void;
  /** From the next collection on, it and all others of the process may grow by so much before V8 collects again. */
  growBy(percent: number): void;
  /** Share of the time since it was asked last in which the thread was busy: 0 to 1. */
  busy(): number;
}

export interface RestingHeapOptions {
  /** Beyond so much in use it is collected while it works, too: for a thread whose pauses nobody feels. None: never. */
  readonly workingBytesMax?: number;
  /** It looks after what is the whole process's: it trims, and decides by its own size how much all heaps may grow. */
  readonly isCore?: boolean;
  readonly heap?: Heap;
}

const lookMs = 5_000;
/** Half a minute: what comes behind a collection costs a fifth more for some seconds, until the young generation has its size. */
const restLooks = 6;
/** One look behind the collections of all threads, and then each minute: another thread may come to rest later. */
const trimLooks = 12;
const mebibyte = 1024 * 1024;
/**
 * Pings, timers and scrapes of a node at rest take some 2 %. What is allocated says less: V8 collects young objects in between, and a
 * thread with a few mails a second looks the same.
 */
const restShare = 0.05;
const gainBytesMin = 8 * mebibyte;
/** `--initial-heap-size` and `--heap-growing-percent` of `bin/ringpost.mjs`. */
const freshBytes = 80 * mebibyte;
const growPercentUsual = 80;
/**
 * While a heap is small, it may nearly double: with a fifth V8 marked it each second under load, a tenth of what a mail costs.
 * One that holds a long queue would take some hundred megabytes for that.
 */
const growPercentLarge = 20;
const largeBytes = 160 * mebibyte;
/** A pause of 100 ms. */
const usedBytesMax = 150 * mebibyte;

export class RestingHeap {
  readonly #heap: Heap;
  readonly #clock: Clock;
  readonly #workingBytesMax: number;
  readonly #isCore: boolean;
  #cancel: () => void;
  #quietLooks = 0;
  /** Committed when it was collected last: what is left then is what it needs. */
  #needed = 0;

  constructor(clock: Clock, options: RestingHeapOptions = {}) {
    const { heap = ownHeap, workingBytesMax = Number.POSITIVE_INFINITY, isCore = false } = options;
    this.#clock = clock;
    this.#heap = heap;
    this.#workingBytesMax = workingBytesMax;
    this.#isCore = isCore;
    this.#cancel = clock.after(lookMs, () => this.#look());
  }

  stop(): void {
    this.#cancel();
  }

  #look(): void {
    this.#cancel = this.#clock.after(lookMs, () => this.#look());
    const used = this.#heap.used();
    if (this.#isCore) this.#heap.growBy(used > largeBytes ? growPercentLarge : growPercentUsual);
    this.#quietLooks = this.#heap.busy() < restShare ? this.#quietLooks + 1 : 0;
    const isDue = this.#quietLooks >= restLooks || used > this.#workingBytesMax;
    if (!isDue || used > usedBytesMax) return;
    if (this.#isCore && this.#quietLooks % trimLooks === restLooks + 1) this.#heap.trim();
    const committed = this.#heap.committed();
    if (committed < Math.max(1.5 * this.#needed, this.#needed + gainBytesMin)) return;
    this.#heap.collect();
    this.#needed = this.#heap.committed();
    // That was no work: it would end the rest before the trim.
    this.#heap.busy();
  }
}

let growPercent = growPercentUsual;
let looked = performance.eventLoopUtilization();

export const ownHeap: Heap = {
  used: () => getHeapStatistics().used_heap_size,
  committed: () => getHeapStatistics().total_heap_size,
  collect() {
    collector ??= newCollector();
    collector({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    // V8 reads it when a collection ends, and what is left is known only now. It is of all threads: one whose collection
    // ends in the same moment has room for once, too.
    const room = Math.round((freshBytes / getHeapStatistics().used_heap_size - 1) * 100);
    setFlagsFromString(`--heap-growing-percent=${Math.max(growPercent, room)}`);
    collector({ type: 'major', execution: 'sync', flavor: 'regular' });
    setFlagsFromString(`--heap-growing-percent=${growPercent}`);
  },
  trim: trimMalloc,
  growBy(percent) {
    if (percent === growPercent) return;
    growPercent = percent;
    setFlagsFromString(`--heap-growing-percent=${percent}`);
  },
  busy() {
    const before = looked;
    looked = performance.eventLoopUtilization();
    return performance.eventLoopUtilization(looked, before).utilization;
  },
};

/** V8's `gc`. Of the flavor "last-resort" it also gives pages back, as when memory runs out. */
type Collector = (how: {
  readonly type: 'major';
  readonly execution: 'sync';
  readonly flavor: 'last-resort' | 'regular';
}) => void;
let collector: Collector | undefined;

/**
 * It is there in contexts that are made while the flag is set; a program that was started without it has none. Flags are of all
 * threads: another one that comes to rest in the same moment may take it back in between, which it does once.
 */
export function newCollector(): Collector {
  for (;;) {
    setFlagsFromString('--expose-gc');
    const found = runInNewContext('globalThis.gc') as Collector | undefined;
    setFlagsFromString('--no-expose-gc');
    if (found !== undefined) return found;
  }
}
