/**
 * Repairs the deadlines that a shard stored while a clock was ahead.
 *
 * A timer that was set in the future starts its delay again. Then each actor whose kind has `repairTimes` corrects its own rows.
 * Nothing records the progress: every new leader repeats the repair for as long as the shard's entry time is ahead.
 */
import { InvariantError } from '../base/invariant.ts';
import { skewMsMax } from '../base/time-range.ts';
import { after, below, keyParts, keyspace, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { Activation } from './activation.ts';
import { firstActor } from './actor-keys.ts';
import type { ActorKind } from './actor.ts';
import { decodeIfIntact } from './damaged-rows.ts';
import type { ShardLog } from './log.ts';
import type { ShardState } from './shard-state.ts';
import type { ActorTurn } from './turn.ts';
import type { TurnRunner } from './turn-runner.ts';

/** Heartbeats must leave between the steps. */
const stepsPerLoopTurn = 32;

export interface TimeRepairOptions {
  readonly kinds: ReadonlyMap<string, ActorKind>;
  readonly store: ReadableStore;
  readonly log: ShardLog;
  readonly runner: TurnRunner;
  readonly activate: (kind: string, key: string) => Activation;
  readonly enqueue: (work: () => void) => void;
  readonly failed: (what: string, error: unknown) => void;
  readonly done: (state: ShardState) => void;
}

export class TimeRepair {
  readonly #o: TimeRepairOptions;
  readonly #running = new Map<ShardState, Iterator<void>>();
  #isStopped = false;

  constructor(options: TimeRepairOptions) {
    this.#o = options;
  }

  /** Starts the repair of a shard, or starts it again. It reads the store, so it waits for the entries that are under way. */
  request(state: ShardState): void {
    state.gate.after(this.#o.log.lastIndex(state.shard), () => {
      const isIdle = this.#running.size === 0;
      this.#running.set(state, this.#steps(state));
      if (isIdle) this.#o.enqueue(() => this.#run());
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  #run(): void {
    if (this.#isStopped) return;
    for (let left = stepsPerLoopTurn; left > 0; left--) {
      const [state, steps] = this.#running.entries().next().value ?? [];
      if (state === undefined) return;
      const isOver = !state.isServed || steps!.next().done === true;
      if (isOver && this.#running.get(state) === steps) this.#running.delete(state);
    }
    if (this.#running.size > 0) this.#o.enqueue(() => this.#run());
  }

  *#steps(state: ShardState): Generator<void> {
    const { kinds, store, done } = this.#o;
    yield* this.#timers(state);
    for (const kind of kinds.values()) {
      if (kind.repairTimes === undefined) continue;
      const next = (last: string | null) => firstActor(store, state.shard, kind.kind, last)?.key;
      for (let key = next(null); key !== undefined; key = next(key)) {
        let cursor: string | null = null;
        do {
          const from: string | null = cursor;
          cursor = this.#turn(kind.kind, key, (turn, memory) => kind.repairTimes!(turn, from, memory)) ?? null;
          yield;
        } while (cursor !== null);
      }
    }
    done(state);
  }

  *#timers(state: ShardState): Generator<void> {
    const { store, log, kinds } = this.#o;
    const { shard } = state;
    const { end } = below(rowKey([keyspace.timer, shard]));
    for (let start = rowKey([keyspace.timer, shard, state.time().nowMs]); ; yield) {
      const [row] = store.range({ start, end, limit: 1 });
      if (row === undefined) return;
      start = after(row.key);
      const [, , dueMs, kind, key, name] = keyParts(row.key) as [string, number, number, string, string, string];
      // Earlier releases stored the due time here. No timer of theirs was set after the shard's last entry.
      const stored = decodeIfIntact<number>(row.value, () => undefined) ?? dueMs;
      const setMs = stored === dueMs ? Math.min(dueMs, Math.floor(log.lastTimeMs(shard))) : stored;
      if (setMs <= state.time().nowMs + skewMsMax || !kinds.has(kind)) continue;
      this.#turn(kind, key, (turn) => {
        if (turn.timerDue(name) === dueMs) turn.setTimer(name, turn.nowMs + Math.max(0, dueMs - setMs));
      });
    }
  }

  #turn<Result>(kind: string, key: string, act: (turn: ActorTurn, memory: unknown) => Result): Result | undefined {
    const { activate, runner, failed } = this.#o;
    let activation: Activation | undefined;
    try {
      activation = activate(kind, key);
      const turn = runner.begin(activation, { kind: 'node', id: 'timer' }, 'repairTimes');
      const actor = activation;
      const result = runner.handle(actor, { role: 'repair', message: { kind: 'times' } }, () =>
        act(turn, actor.volatile),
      );
      runner.seal(activation, turn);
      return result;
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      activation?.resetVolatile();
      failed(`repairing the times of ${kind} ${key}`, error);
      return undefined;
    }
  }
}
