/**
 * Actor timers. A timer is a row, and the turn that fires it deletes the row, so it fires once and survives restarts.
 *
 * Memory does not grow with the number of timers: only each shard's earliest due time is kept. The store orders timers by
 * time, and is read when that time comes.
 */
import type { Clock } from '../base/clock.ts';
import { errorData, OperationError } from '../base/errors.ts';
import type { ShardId } from '../base/ids.ts';
import { InvariantError } from '../base/invariant.ts';
import { encodeRow } from '../codec/row.ts';
import { DeferrableRead, deferred } from '../store/cold-reads.ts';
import { below, keyParts, keyspace, type RowKey, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { Activation } from './activation.ts';
import { isKindNotReady, isRowDamaged, isTurnDelayed, isTurnInterrupted } from './codes.ts';
import type { Pause } from './control/pause.ts';
import type { Pauses } from './control/pauses.ts';
import type { FailingTimer } from './control/problems.ts';
import { decodeIfIntact } from './damaged-rows.ts';
import { buryTimer } from './dead-timers.ts';
import type { ShardLog } from './log.ts';
import type { ShardTable } from './shard-state.ts';
import { sliceMsMax } from './dispatcher.ts';
import { runtimeRowVersion, type TimedActor, timerKeys } from './turn.ts';
import type { SealExtras, TurnRunner } from './turn-runner.ts';

/**
 * Timers that fire in one loop turn, of all shards together: after a long stop thousands are due, and heartbeats must leave
 * between them.
 */
const burstMax = 64;
/** Rows of fired timers leave the store with their entry; until then the shard is not asked again sooner than this. */
const recheckMs = 20;
/** A timer whose handler threw is set again this much later. */
const retryMs = 30_000;
/** The same for a timer that waits until all nodes have a kind or a row version. */
const deploymentRetryMs = 2_000;
/** One that cannot be given to its actor, since this program has no such kind, is put off by this. */
const postponeMs = 86_400_000;
/** The alarm is set for no later than this: the wall clock may jump, and the machine may sleep. */
const alarmMsMax = 60_000;
/** The same while the clock of a shard is ahead of the wall clock, which alarms go by. */
const aheadAlarmMsMax = 1_000;
/** Other nodes refuse a notice whose trace has more than 256 characters. */
const tracedNameLengthMax = 250;
const failingMax = 1_000;

interface Failure extends FailingTimer {
  readonly shard: ShardId;
  /** The due times of the failed attempt and of the next. With any other, the timer was cleared or moved. */
  readonly dueMs: readonly number[];
}

export interface TimersOptions {
  readonly store: ReadableStore;
  readonly log: ShardLog;
  readonly shards: ShardTable;
  readonly clock: Clock;
  readonly pauses: Pauses;
  /** True while this node may not run actors of the kind yet. */
  readonly isHeld: (kind: string) => boolean;
  readonly activate: (kind: string, key: string) => Activation;
  readonly runner: () => TurnRunner;
  /** Runs the work in a loop turn of the dispatcher. */
  readonly enqueue: (work: () => void) => void;
  readonly failed: (actor: TimedActor, name: string, error: unknown) => void;
  /** A timer has become a dead letter. */
  readonly buried: (actor: TimedActor, name: string, error: unknown) => void;
}

export class Timers {
  readonly #o: TimersOptions;
  readonly #nextDueMs: number[];
  #cancelAlarm: (() => void) | undefined;
  /** Before all times while due timers are being fired: the alarm is set when that ends. */
  #alarmMs = Number.POSITIVE_INFINITY;
  /** Where the next loop turn goes on, so that each shard has its turn. */
  #nextShard = 0;
  #isStopped = false;
  #isAhead = false;
  /** The timers whose last attempt threw, by their row by name. */
  readonly #failing = new Map<RowKey, Failure>();
  /** Rows of timers that are being put off, or moved to the queue of a paused actor. */
  readonly #postponed = new Set<RowKey>();
  /** Actors whose timer was abandoned for rows on the disk. It stays due, and fires when they are loaded. */
  readonly #cold = new WeakMap<Activation, { readonly read: DeferrableRead; isLoading: boolean }>();

  constructor(options: TimersOptions) {
    this.#o = options;
    this.#nextDueMs = Array.from({ length: options.shards.count }, () => Number.POSITIVE_INFINITY);
  }

  /** Takes up what earlier leaders left: whatever is due by now fires soon. */
  served(shard: ShardId): void {
    this.#nextDueMs[shard] = this.#firstDue(shard);
    if (this.#nextDueMs[shard] < this.#alarmMs) this.#setAlarm();
  }

  lost(shard: ShardId): void {
    const wasNext = this.#nextDueMs[shard] === this.#alarmMs;
    this.#nextDueMs[shard] = Number.POSITIVE_INFINITY;
    if (wasNext) this.#setAlarm();
    for (const [row, failure] of this.#failing) if (failure.shard === shard) this.#failing.delete(row);
  }

  /** Timers of a turn that has just been committed. */
  committed(shard: ShardId, dueMs: readonly number[]): void {
    const earliest = Math.min(...dueMs);
    if (earliest >= this.#nextDueMs[shard]!) return;
    this.#nextDueMs[shard] = earliest;
    if (earliest < this.#alarmMs) this.#setAlarm();
  }

  /** Fires a timer that waited for a resume. Returns false, and writes none of `extras`, if the timer was cleared or moved. */
  fireWaiting({ state, actor }: Pause, name: string, dueMs: number, extras: SealExtras): boolean {
    return this.#fire(state.shard, actor.kind, actor.key, name, dueMs, extras);
  }

  failing(): FailingTimer[] {
    for (const [row, { dueMs }] of this.#failing) {
      const bytes = this.#o.store.get(row);
      const storedMs = bytes && decodeIfIntact<number>(bytes, () => undefined);
      if (storedMs === undefined || !dueMs.includes(storedMs)) this.#failing.delete(row);
    }
    return [...this.#failing.values()];
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelAlarm?.();
  }

  #firstDue(shard: ShardId): number {
    const [first] = this.#o.store.range({ ...below(rowKey([keyspace.timer, shard])), limit: 1 });
    return first === undefined ? Number.POSITIVE_INFINITY : (keyParts(first.key)[2] as number);
  }

  #setAlarm(): void {
    this.#cancelAlarm?.();
    this.#cancelAlarm = undefined;
    let earliest = Number.POSITIVE_INFINITY;
    for (const dueMs of this.#nextDueMs) if (dueMs < earliest) earliest = dueMs;
    this.#alarmMs = earliest;
    if (earliest === Number.POSITIVE_INFINITY || this.#isStopped) return;
    const delayMs = Math.min(
      this.#isAhead ? aheadAlarmMsMax : alarmMsMax,
      Math.max(0, earliest - this.#o.clock.nowMs()),
    );
    this.#cancelAlarm = this.#o.clock.after(delayMs, () => {
      this.#cancelAlarm = undefined;
      this.#alarmMs = Number.NEGATIVE_INFINITY;
      this.#o.enqueue(() => this.#fireDue());
    });
  }

  #fireDue(): void {
    if (this.#isStopped) return;
    const { clock, shards } = this.#o;
    const wallMs = clock.nowMs();
    this.#isAhead = false;
    const served = shards.served();
    const from = Math.max(
      0,
      served.findIndex(({ shard }) => shard >= this.#nextShard),
    );
    let left = burstMax;
    const untilMs = clock.monotonicMs() + sliceMsMax;
    for (const state of [...served.slice(from), ...served.slice(0, from)]) {
      const { nowMs } = state.time();
      if (nowMs > wallMs + aheadAlarmMsMax) this.#isAhead = true;
      if (this.#nextDueMs[state.shard]! > nowMs) continue;
      if (left === 0 || (left < burstMax && clock.monotonicMs() > untilMs)) {
        this.#nextShard = state.shard;
        this.#o.enqueue(() => this.#fireDue());
        return;
      }
      left -= this.#fireShard(state.shard, nowMs, left);
    }
    this.#setAlarm();
  }

  /** @returns how many were due */
  #fireShard(shard: ShardId, nowMs: number, limit: number): number {
    const { start } = below(rowKey([keyspace.timer, shard]));
    const end = rowKey([keyspace.timer, shard, nowMs + 1]);
    const due = this.#o.store.range({ start, end, limit });
    for (const row of due) {
      const [, , dueMs, kind, key, name] = keyParts(row.key) as [string, number, number, string, string, string];
      this.#fire(shard, kind, key, name, dueMs);
    }
    this.#nextDueMs[shard] = due.length > 0 ? nowMs + recheckMs : this.#firstDue(shard);
    return due.length;
  }

  /**
   * @param waited the further rows of a timer that waited for a resume
   * @returns true if the timer had a turn
   */
  #fire(shard: ShardId, kind: string, key: string, name: string, dueMs: number, waited?: SealExtras): boolean {
    if (this.#o.isHeld(kind)) return false;
    let activation: Activation;
    try {
      activation = this.#o.activate(kind, key);
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      this.#postpone({ shard, kind: { kind }, key }, name, dueMs, error, postponeMs);
      return false;
    }
    if (waited === undefined && this.#cold.get(activation)?.isLoading === true) return false;
    const runner = this.#o.runner();
    const trace = `timer:${name.slice(0, tracedNameLengthMax).toWellFormed()}`;
    const begin = () => runner.begin(activation, { kind: 'node', id: 'timer' }, trace);
    const turn = begin();
    try {
      // Moved, cleared or fired by an entry that is on its way to the store.
      if (turn.timerDue(name) !== dueMs) return false;
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      // The row that says when it is due has rotted. It gets a new one.
      this.#postpone(activation, name, dueMs, error, retryMs);
      return false;
    }
    const pause = waited === undefined ? this.#o.pauses.find(shard, kind, key) : undefined;
    if (pause !== undefined) {
      this.#park(pause, activation, name, dueMs);
      return false;
    }
    turn.clearTimer(name);
    try {
      const handle = (): void =>
        runner.handle(activation, { role: 'timer', message: { kind: name }, place: [dueMs] }, () =>
          activation.kind.timer?.(turn, name, activation.volatile),
        );
      if (waited !== undefined) handle();
      else if (this.#attempt(activation, dueMs, handle) === deferred) return false;
      runner.seal(activation, turn, waited);
      if (this.#failing.size > 0) this.#failing.delete(timerKeys(activation, name, dueMs).byName);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      activation.resetVolatile();
      if (isTurnDelayed(error) || isTurnInterrupted(error)) {
        const ending = begin();
        if (isTurnInterrupted(error)) {
          buryTimer(activation.kind, ending, name, errorData(error));
          this.#o.buried(activation, name, error);
        } else if (waited === undefined) return false;
        // The guard knows a timer by its time, so that must not change.
        else ending.setTimer(name, dueMs);
        runner.seal(activation, ending, waited);
        return true;
      }

      const isWaiting = isKindNotReady(error);
      // Where another node has the row, that one is to lead.
      if (isRowDamaged(error)) this.#o.shards.of(shard).damaged(`a row of ${kind} ${key}`, error);
      const again = begin();
      const againMs = again.nowMs + (isWaiting ? deploymentRetryMs : retryMs);
      if (!isWaiting) this.#noteFailure(activation, name, [dueMs, againMs], error);
      again.setTimer(name, againMs);
      runner.seal(activation, again, waited);
    }
    return true;
  }

  #noteFailure(activation: Activation, name: string, dueMs: readonly number[], error: unknown): void {
    const { shard, kind, key } = activation;
    this.#o.failed(activation, name, error);

    const { byName } = timerKeys(activation, name, 0);
    const failures = (this.#failing.get(byName)?.failures ?? 0) + 1;
    if (failures === 1 && this.#failing.size >= failingMax) return;
    this.#failing.set(byName, { shard, kind, key, name, failures, dueMs, error: errorData(error) });
  }

  #park(pause: Pause, actor: TimedActor, name: string, dueMs: number): void {
    const { byTime } = timerKeys(actor, name, dueMs);
    if (this.#postponed.has(byTime)) return;

    this.#postponed.add(byTime);
    const index = pause.add({ timer: name, dueMs }, [{ key: byTime, value: null }]);
    pause.state.gate.afterOrLost(index, () => void this.#postponed.delete(byTime));
  }

  #attempt(activation: Activation, dueMs: number, handle: () => void): void | typeof deferred {
    if (activation.kind.defersColdTurns !== true) return handle();

    const { key, shard } = activation;
    const cold = { read: this.#cold.get(activation)?.read ?? new DeferrableRead(key), isLoading: true };
    this.#cold.delete(activation);
    const result = cold.read.attempt(handle, () => {
      cold.isLoading = false;
      if (this.#o.shards.find(shard) !== undefined) this.committed(shard, [dueMs]);
    });
    if (result === deferred) this.#cold.set(activation, cold);
    return result;
  }

  /** It may be of a newer program: it is kept, and out of the way of those behind it. */
  #postpone(actor: TimedActor, name: string, dueMs: number, error: unknown, byMs: number): void {
    const { log, shards, failed } = this.#o;
    const { shard } = actor;
    const was = timerKeys(actor, name, dueMs);
    if (this.#postponed.has(was.byTime)) return;
    this.#postponed.add(was.byTime);
    failed(actor, name, error);
    const { entryMs: timeMs, nowMs } = shards.of(shard).time();
    const laterMs = nowMs + byMs;
    const later = timerKeys(actor, name, laterMs);
    const value = encodeRow(runtimeRowVersion, laterMs);
    const rows = [
      { key: was.byTime, value: null },
      { key: later.byTime, value: encodeRow(runtimeRowVersion, nowMs) },
      { key: later.byName, value },
    ];
    const index = log.append(shard, { timeMs, rows, holds: [], bodies: [] });
    shards.of(shard).gate.afterOrLost(index, () => void this.#postponed.delete(was.byTime));
  }
}
