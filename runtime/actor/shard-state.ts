/** The in-memory state of the shards that this node serves. It is rebuilt each time a shard is served. */
import type { ShardId } from '../base/ids.ts';
import { invariant } from '../base/invariant.ts';
import { below, keyParts, keyspace, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { Activation } from './activation.ts';
import { rowDamaged } from './codes.ts';
import { decodeIfIntact } from './damaged-rows.ts';
import { DedupTable } from './dedup.ts';
import { OutputGate } from './gate.ts';
import { groupCount } from './shard.ts';
import type { Damage, ShardLog } from './log.ts';
import { type Clock, timeRangeOf } from '../base/clock.ts';
import { skewMsMax, type TimeRange } from '../base/time-range.ts';

/** The smallest increment of entry time. Entries within one millisecond must still have increasing times. */
const entryStepMs = 0.001;

export interface ShardTime extends TimeRange {
  /** The time of the next entry, with fractions. It strictly increases, so it stays ahead after a clock was ahead. */
  readonly entryMs: number;
}

export class ShardState {
  readonly shard: ShardId;
  readonly gate: OutputGate;
  readonly dedup: DedupTable;
  readonly activations = new Set<Activation>();
  /** Commands that wait in the backlogs of this shard's actors. */
  backlogCommands = 0;
  /** Answers that wait for a majority to confirm that this node leads. */
  confirming = 0;
  /** False for ever once the shard is lost; when it is served again that is another state. */
  isServed = true;
  /** How often the next notice of a source failed here. */
  readonly noticeFailures = new Map<ShardId, number>();
  #timeMs = 0;
  #timeReadMs = 0;
  /** The highest times since the last repair. */
  readonly #highest: { nowMs: number; latestMs: number };
  readonly #clock: Clock;
  readonly #wentBack: ShardTableOptions['wentBack'];
  readonly #store: ReadableStore;
  readonly #log: ShardLog;
  readonly #report: ShardTableOptions['report'];
  readonly #outboxHeads = new Map<ShardId, number>();
  readonly #inboxLasts = new Map<ShardId, number>();

  constructor(shard: ShardId, { store, log, mayReuseSlots, report, clock, wentBack }: ShardTableOptions) {
    this.shard = shard;
    this.#clock = clock;
    this.#wentBack = wentBack;
    this.#highest = { nowMs: log.lastTimeMs(shard), latestMs: 0 };
    this.#store = store;
    this.#log = log;
    this.#report = report;
    this.gate = new OutputGate(log.committedIndex(shard));
    this.dedup = new DedupTable(shard, store, mayReuseSlots, (what, error) => this.damaged(what, error));
  }

  /**
   * Entry time that is ahead of the clock runs at half speed until the clock has caught up. Actors see it only within the usual
   * skew between leaders, so that their time does not go back at a failover. Beyond that they see the clock.
   */
  time(): ShardTime {
    const { nowMs: wallMs, earliestMs, latestMs } = timeRangeOf(this.#clock);
    const [monotonicMs, lastMs] = [this.#clock.monotonicMs(), this.#log.lastTimeMs(this.shard)];
    this.#timeMs = Math.max(wallMs, lastMs, this.#timeMs + (monotonicMs - this.#timeReadMs) / 2);
    this.#timeReadMs = monotonicMs;
    const entryMs = Math.max(this.#timeMs, lastMs + entryStepMs);
    const nowMs = Math.floor(entryMs - wallMs > skewMsMax ? wallMs : entryMs);
    const highest = this.#highest;
    const hasGoneBack = Math.max(highest.nowMs - wallMs, highest.latestMs - latestMs) > skewMsMax;
    highest.nowMs = hasGoneBack ? wallMs : Math.max(highest.nowMs, wallMs);
    highest.latestMs = hasGoneBack ? latestMs : Math.max(highest.latestMs, latestMs);
    if (hasGoneBack) this.#wentBack(this);
    return { entryMs, nowMs, earliestMs: nowMs - (wallMs - earliestMs), latestMs: nowMs + (latestMs - wallMs) };
  }

  /** Reports a row that has rotted, and asks what it means. */
  damaged(what: string, error: unknown): Damage {
    this.#report(`${what} of shard ${this.shard}`, error);
    return this.#log.damaged(this.shard);
  }

  get isDrained(): boolean {
    return this.backlogCommands === 0 && this.confirming === 0 && this.gate.length === 0;
  }

  /** Whether this node still leads, and with this very state: then what was read of it may be shown. */
  confirm(done: (isLeader: boolean) => void): void {
    this.confirming++;
    this.#log.confirm(this.shard, (isLeader) => {
      this.confirming--;
      done(isLeader && this.isServed);
    });
  }

  /** The last sequence of a notice to `target`. @throws {OperationError} `rowDamaged` */
  outboxLast(target: ShardId): number {
    const known = this.#outboxHeads.get(target);
    if (known !== undefined) return known;
    const found = this.#counter(keyspace.outboxHead, target);
    const last = found === 'gone' ? this.#outboxLastByOthers(target) : found;
    if (typeof last !== 'number') throw rowDamaged(undefined);
    this.#outboxHeads.set(target, last);
    return last;
  }

  /**
   * By the last notice that is kept, or by what its target has had, where that is served here: a follower may know less. Never less
   * than was given out, since the next one would pass for a repeated one. Undefined: nobody knows.
   */
  #outboxLastByOthers(target: ShardId): number | undefined {
    const [kept] = this.#store.range({
      ...below(rowKey([keyspace.outbox, this.shard, target])),
      limit: 1,
      reverse: true,
    });
    if (kept !== undefined) return keyParts(kept.key).at(-1) as number;
    const heard = this.#log.serves(target) ? this.#store.get(rowKey([keyspace.inbox, target, this.shard])) : undefined;
    return heard === undefined ? undefined : decodeIfIntact<number>(heard, () => undefined);
  }

  /** The next one: dense, from 1. */
  nextOutboxSeq(target: ShardId): number {
    const next = this.outboxLast(target) + 1;
    this.#outboxHeads.set(target, next);
    return next;
  }

  /**
   * The last sequence from `source` that had its effect here, committed or on the way. Undefined: its row has rotted, and another
   * node has it. Where none has, `next`, which has just come, is taken for the one behind it: what had its effect without its
   * source's knowing may come once more, and mail is known by its fingerprint then; a channel that stands still would keep all mail
   * behind it for ever.
   */
  inboxLast(source: ShardId, next: number): number | undefined {
    const known = this.#inboxLasts.get(source);
    if (known !== undefined) return known;
    const found = this.#counter(keyspace.inbox, source);
    const last = found === 'gone' ? next - 1 : found;
    if (typeof last !== 'number') return undefined;
    this.#inboxLasts.set(source, last);
    return last;
  }

  setInboxLast(source: ShardId, seq: number): void {
    this.#inboxLasts.set(source, seq);
    this.noticeFailures.delete(source);
  }

  #counter(space: string, other: ShardId): number | Damage {
    const bytes = this.#store.get(rowKey([space, this.shard, other]));
    if (bytes === undefined) return 0;
    let damage: Damage = 'gone';
    const count = decodeIfIntact<number>(bytes, (error) => {
      damage = this.damaged(`the notice counter to or from shard ${other}`, error);
    });
    return count ?? damage;
  }
}

export interface ShardTableOptions {
  readonly store: ReadableStore;
  readonly log: ShardLog;
  readonly mayReuseSlots: () => boolean;
  readonly clock: Clock;
  /** The clock is behind times that the shard may have stored. */
  readonly wentBack: (state: ShardState) => void;
  /** A row has rotted. */
  readonly report: (what: string, error: unknown) => void;
}

/** The shards that are served, by number. */
export class ShardTable {
  /** Without the cluster's own. */
  readonly count: number;
  readonly #o: ShardTableOptions;
  readonly #states: (ShardState | undefined)[];

  constructor(count: number, options: ShardTableOptions) {
    this.count = count;
    this.#o = options;
    this.#states = Array.from({ length: groupCount(count) }, () => undefined);
  }

  /** Of a shard whose turn is running, so that it is served. */
  of(shard: ShardId): ShardState {
    const state = this.#states[shard];
    invariant(state !== undefined, 'a turn runs only where its shard is served');
    return state;
  }

  /** Undefined: the shard is not served here. */
  find(shard: ShardId): ShardState | undefined {
    return this.#states[shard];
  }

  served(): readonly ShardState[] {
    return this.#states.filter((state) => state !== undefined);
  }

  becomeServed(shard: ShardId): void {
    invariant(this.#states[shard] === undefined, 'a shard is lost before it is served again');
    this.#states[shard] = new ShardState(shard, this.#o);
  }

  becomeLost(state: ShardState): void {
    state.isServed = false;
    this.#states[state.shard] = undefined;
  }
}
