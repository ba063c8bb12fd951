/**
 * Decides which mailbox is indexed when. It holds only the mailboxes that have work, and stores nothing: a sweep finds them again.
 *
 * All deadlines are on the monotonic clock. The wall clock only dates deleted mail, and a date in the future counts as old.
 */
import { type Clock, timeRangeOf } from '../../../runtime/base/clock.ts';
import { hourMs, minuteMs } from '../../../runtime/base/durations.ts';
import type { ErrorData } from '../../../runtime/base/errors.ts';
import { isFuture } from '../../../runtime/base/time-range.ts';
import { backoffMs } from '../../../runtime/base/waiting.ts';
import type { IndexState } from '../../user-data/mailbox/protocol.ts';
import { hasIndexWork } from '../../user-data/search/indexer/schedule.ts';

export interface Entry {
  readonly mailboxId: string;
  dueMs: number;
  /** The end of the back-off. */
  notBeforeMs: number;
  unindexed: number;
  /** An operator or object storage waits for it. */
  isUrgent: boolean;
  /** The requests of operators that no finished job has covered. */
  requests: number;
  verifyFrom: number | undefined;
  /** It holds the words of deleted mail, so it runs even while indexing is paused. */
  mustPurge: boolean;
  failures: number;
  error: ErrorData | null;
}

/** A search scans a shorter tail in a few milliseconds. */
const batchChanges = 48;
const batchMs = 2_000;
const trickleMs = 5 * minuteMs;
export const purgeAfterMs = 6 * hourMs;
const backOffMs = { first: 5_000, max: hourMs } as const;
const failingFrom = 3;

export const isFailing = ({ failures }: Entry): boolean => failures >= failingFrom;

export class Backlog {
  readonly #clock: Clock;
  readonly #keepTextBytesMin: () => number;
  readonly #entries = new Map<string, Entry>();
  /** The due entries in the order of their turns. The queues of purges, urgent work and the rest alternate. */
  readonly #queues = [new Set<Entry>(), new Set<Entry>(), new Set<Entry>()] as const;
  #turns = 0;

  constructor(clock: Clock, keepTextBytesMin: () => number) {
    this.#keepTextBytesMin = keepTextBytesMin;
    this.#clock = clock;
  }

  get entries(): ReadonlyMap<string, Entry> {
    return this.#entries;
  }

  /** Records the work that the state shows. An existing deadline only moves closer. */
  note(mailboxId: string, state: IndexState): void {
    if (!state.exists) return this.forget(mailboxId);
    const delayMs = this.#delayMs(state);
    const entry = delayMs === null ? this.#entries.get(mailboxId) : this.schedule(mailboxId, delayMs);
    if (entry !== undefined) entry.unindexed = Math.max(0, state.messages - state.manifest.indexedMessages);
  }

  schedule(mailboxId: string, delayMs: number): Entry {
    const entry = this.#entries.get(mailboxId) ?? {
      mailboxId,
      dueMs: Infinity,
      notBeforeMs: 0,
      unindexed: 0,
      isUrgent: false,
      requests: 0,
      verifyFrom: undefined,
      mustPurge: false,
      failures: 0,
      error: null,
    };
    entry.dueMs = Math.min(entry.dueMs, this.#clock.monotonicMs() + delayMs);
    this.#entries.set(mailboxId, entry);
    return entry;
  }

  /** Makes the mailbox due now, unless it is backing off. */
  hurry(mailboxId: string): Entry {
    const entry = this.schedule(mailboxId, 0);
    entry.isUrgent = true;
    this.enqueueIfDue(entry);
    return entry;
  }

  enqueueIfDue(entry: Entry, nowMs: number = this.#clock.monotonicMs()): void {
    if (Math.max(entry.dueMs, entry.notBeforeMs) > nowMs) return;
    const [purging, urgent, usual] = this.#queues;
    (entry.mustPurge ? purging : entry.isUrgent ? urgent : usual).add(entry);
  }

  /** Returns the entry whose turn it is. It keeps its place until `endTurn` or `forget`. */
  next(isPaused: () => boolean): Entry | undefined {
    const firsts = this.#queues.map(([first]) => first);
    const waiting = firsts.filter((first) => first !== undefined);
    return waiting.length === 0 || isPaused() ? firsts[0] : waiting[this.#turns % waiting.length];
  }

  /** Moves the entry behind the others, or starts its back-off. */
  endTurn(entry: Entry, error: ErrorData | null): void {
    this.#turns++;
    for (const queue of this.#queues) queue.delete(entry);
    entry.error = error;
    if (error === null) entry.failures = 0;
    else entry.notBeforeMs = this.#clock.monotonicMs() + backoffMs(backOffMs.first, entry.failures++, backOffMs.max);
    this.enqueueIfDue(entry);
  }

  forget(mailboxId: string): void {
    for (const queue of this.#queues) queue.delete(this.#entries.get(mailboxId)!);
    this.#entries.delete(mailboxId);
  }

  isPurgeDue({ manifest }: IndexState): boolean {
    return this.isOlder(manifest.deadSinceMs, purgeAfterMs);
  }

  isOlder(deletedMs: number | null, ageMs: number): boolean {
    if (deletedMs === null) return false;
    const time = timeRangeOf(this.#clock);
    return deletedMs + ageMs <= time.latestMs || isFuture(time, deletedMs);
  }

  #delayMs(state: IndexState): number | null {
    const { messages, manifest, highestModSeq } = state;
    if (state.version === '' && messages === 0) return null;
    const changes = highestModSeq - manifest.checkpoint;
    if (changes >= batchChanges || state.mustDrop !== null || this.isPurgeDue(state)) return batchMs;
    // The tail is short, and must not hide other work, such as a lost segment.
    const withoutTail = { ...state, highestModSeq: manifest.checkpoint };
    const now = { nowMs: this.#clock.nowMs(), keepTextBytesMin: this.#keepTextBytesMin() };
    if (state.version !== '' && hasIndexWork(withoutTail, now)) return batchMs;
    if (changes > 0) return trickleMs;
    return manifest.retry?.atMs == null ? null : Math.max(batchMs, manifest.retry.atMs - now.nowMs);
  }
}
