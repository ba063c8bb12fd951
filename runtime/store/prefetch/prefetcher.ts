/**
 * Loads the pages of LMDB's file before the event loop reads them, for `Store.warm` and `../cold-reads.ts`.
 *
 * Neighbouring pages are loaded by one request. A few requests run at once, and clients take turns. The rest of the thread pool
 * stays free for the journal, and a read that does block finds a short queue at the disk.
 */
import type { Clock } from '../../base/clock.ts';
import { FairPermits } from '../../threads/fair-permits.ts';
import { coldReadsMax } from '../../threads/pool-permits.ts';
import { abandonAttempt, type PageLoad, runningAttempt } from '../cold-reads.ts';
import type { PageRun } from '../lmdb-pages.ts';
import type { StoreRead } from '../store.ts';
import { diskReads, type PageFile, requestBytesMax } from './page-file.ts';
import { type MissingPages, missingPages } from './page-search.ts';

/** Reading this much more takes less time than a second request. */
const gapBytesMax = 32 * 1024;
/** Each round gets one level deeper into the tree, or further along a range. */
const roundsMax = 32;
/** A check doubles the cost of a small read, so small reads are checked only for some time after the disk was needed. */
const checks = { smallRows: 16, slowMs: 0.08, afterLoadMs: 5_000 } as const;
/** The checks end early after this many in a row have found their pages. They have then cost more than a wait for the disk. */
const idleChecksMax = 2_000;
/** A read that has been abandoned this often is probably reading many rows, one by one. */
const readAheadFromAttempt = 4;
/**
 * Repeating such a read for each page takes quadratic time. On a fast disk, its later attempts therefore wait for some
 * milliseconds in all. Each wait postpones the next by a multiple of its duration.
 */
const waits = { fromAttempt: 12, creditMs: 8, fastMs: 1, fastCost: 2, slowCost: 20 } as const;

export class Prefetcher {
  readonly #open: () => PageFile;
  readonly #clock: Clock;
  readonly #permits = new FairPermits(coldReadsMax, Number.POSITIVE_INFINITY);
  #file: PageFile | undefined;
  #checksUntilMs = Number.NEGATIVE_INFINITY;
  #idleChecks = 0;
  #diskReads = diskReads();
  #mayWaitAtMs = Number.NEGATIVE_INFINITY;
  #requests = 0;
  #onIdle: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  /** @param open called at the first use */
  constructor(open: () => PageFile, clock: Clock) {
    this.#open = open;
    this.#clock = clock;
  }

  warm(reads: readonly StoreRead[], done: () => void, client: string, round = 0): void {
    const missing = round < roundsMax ? this.#missing(reads, false) : undefined;
    if (missing === undefined) done();
    else this.#load(missing.runs, client, () => this.warm(missing.unfinished, done, client, round + 1));
  }

  /**
   * Runs `act`, which performs `read`. If that would wait for the disk, the running attempt is abandoned instead. Without one, the
   * pages are loaded here, which takes fewer requests than LMDB would make.
   */
  guard<Result>(read: StoreRead, act: () => Result): Result {
    const startedMs = this.#clock.monotonicMs();
    const attempt = runningAttempt();
    if (startedMs < this.#checksUntilMs || (attempt > 0 && typeof read !== 'string' && read.limit > checks.smallRows)) {
      const missing = this.#missing([read], attempt >= readAheadFromAttempt);
      if (missing === undefined) {
        this.#countIdleCheck();
        return act();
      }
      const mayWait = attempt >= waits.fromAttempt && startedMs >= this.#mayWaitAtMs && typeof read === 'string';
      if (attempt > 0 && !mayWait) abandonAttempt(this.#loadOf(missing), read);

      this.#loadNow(missing);
      const waitedMs = this.#clock.monotonicMs() - startedMs;
      const costMs = waitedMs * (waitedMs < waits.fastMs ? waits.fastCost : waits.slowCost);
      this.#mayWaitAtMs = Math.min(
        Math.max(this.#mayWaitAtMs, startedMs - waits.creditMs) + costMs,
        startedMs + checks.afterLoadMs,
      );
    }

    const result = act();
    const tookMs = this.#clock.monotonicMs() - startedMs;
    if (tookMs > checks.slowMs && this.#hasWaited()) this.#checksUntilMs = startedMs + tookMs + checks.afterLoadMs;
    return result;
  }

  noteCommit(): void {
    this.#file?.forgetTree();
  }

  /** Waits for the running requests. Those that have not started are skipped, and their callers continue. */
  close(): Promise<void> {
    this.#closing ??= new Promise<void>((resolve) => {
      this.#onIdle = resolve;
      if (this.#requests === 0) resolve();
    }).then(() => this.#file?.close());
    return this.#closing;
  }

  #missing(reads: readonly StoreRead[], readsAhead: boolean): MissingPages | undefined {
    if (reads.length === 0 || this.#closing !== undefined) return undefined;

    try {
      this.#file ??= this.#open();
    } catch {
      // Without a free file descriptor, reads still work through LMDB's map.
      return undefined;
    }
    const missing = missingPages(this.#file, reads, readsAhead);
    if (missing.runs.length === 0) return undefined;

    this.#idleChecks = 0;
    return missing;
  }

  #countIdleCheck(): void {
    if (++this.#idleChecks < idleChecksMax) return;

    this.#idleChecks = 0;
    this.#checksUntilMs = Number.NEGATIVE_INFINITY;
    this.#diskReads = diskReads();
  }

  /** A read is also slow when it is large, or when the thread has lost the CPU. */
  #hasWaited(): boolean {
    const before = this.#diskReads;
    this.#diskReads = diskReads();
    return this.#diskReads > before;
  }

  #loadOf({ runs, unfinished }: MissingPages): PageLoad {
    return (client, done, others = []) =>
      this.#load(runs, client, () => this.warm([...unfinished, ...others], done, client));
  }

  #loadNow(first: MissingPages): void {
    let missing: MissingPages | undefined = first;
    for (let round = 0; missing !== undefined && round < roundsMax; round++) {
      for (const request of mergeRuns(missing.runs, this.#file!.pageBytes)) this.#file!.loadNow(request);
      missing = this.#missing(missing.unfinished, false);
    }
  }

  #load(runs: readonly PageRun[], client: string, done: () => void): void {
    const file = this.#file!;
    const requests = mergeRuns(runs, file.pageBytes);
    let left = requests.length;
    this.#requests += left;
    for (const request of requests) {
      this.#permits.request(client, (release) => {
        const finish = (): void => {
          this.#checksUntilMs = this.#clock.monotonicMs() + checks.afterLoadMs;
          release?.();
          if (--this.#requests === 0) this.#onIdle?.();
          if (--left === 0) done();
        };
        if (this.#closing === undefined) file.load(request, finish);
        else finish();
      });
    }
  }
}

/** Returns requests of at most `requestBytesMax` that cover all runs, in the order of the file. */
export function mergeRuns(runs: readonly PageRun[], pageBytes: number): PageRun[] {
  const pagesMax = requestBytesMax / pageBytes;
  const spans: { first: number; end: number }[] = [];
  for (const { first, count } of runs.toSorted((one, other) => one.first - other.first)) {
    const last = spans.at(-1);
    if (last === undefined || (first - last.end) * pageBytes > gapBytesMax) spans.push({ first, end: first + count });
    else last.end = Math.max(last.end, first + count);
  }

  const requests: PageRun[] = [];
  for (const { first, end } of spans) {
    for (let at = first; at < end; at += pagesMax) requests.push({ first: at, count: Math.min(pagesMax, end - at) });
  }
  return requests;
}
