/**
 * The paused actors of the shards that this node serves.
 *
 *     running -- pause --> paused -- resume --> resumed -- its queue is empty --> running
 *
 * While a `Pause` exists, the actor's notices and due timers go to its queue, so they block neither a channel nor other timers. After a
 * resume, the queue runs in order. A shard without a pause costs each turn one array lookup.
 */
import type { Clock } from '../../base/clock.ts';
import type { ShardId } from '../../base/ids.ts';
import { backoffMs } from '../../base/waiting.ts';
import { below } from '../../store/keys.ts';
import type { ReadableStore } from '../../store/layered-store.ts';
import type { ActorRef } from '../actor.ts';
import { decodeIfIntact } from '../damaged-rows.ts';
import { sliceMsMax } from '../dispatcher.ts';
import type { ShardLog } from '../log.ts';
import type { ShardState } from '../shard-state.ts';
import { Pause, type Removal } from './pause.ts';
import { pausePrefix, placeOf, type StoredPause, type Waiting } from './pause-rows.ts';

export const pausesPerShardMax = 1_000;
/** More than the notices and timers that can arrive in one loop turn, so that the queue gets empty under load. */
const burstMax = 256;
const retryBaseMs = 50;
const retryMsMax = 10_000;
/** For an item that has not failed, but waits for a deployment or another replica. */
const waitingMs = 1_000;

export interface PausesOptions {
  readonly store: ReadableStore;
  readonly log: ShardLog;
  readonly clock: Clock;
  /** Runs an item, and adds the removal to its entry. If it leaves the removal unused, the item is tried again. */
  readonly run: (pause: Pause, item: Waiting, removal: Removal) => void;
  /** The actor accepts commands again. */
  readonly opened: (pause: Pause) => void;
  readonly enqueue: (work: () => void) => void;
}

export class Pauses {
  readonly #o: PausesOptions;
  readonly #byShard: (Map<string, Pause> | undefined)[] = [];
  /** The pauses whose queue runs, with a function that cancels the wait for a retry. */
  readonly #running = new Map<Pause, (() => void) | null>();
  #isStopped = false;

  constructor(options: PausesOptions) {
    this.#o = options;
  }

  /** Must be called before the shard's first turn. */
  served(state: ShardState): void {
    const { store, log } = this.#o;
    for (const row of store.range({ ...below(pausePrefix(state.shard)), limit: pausesPerShardMax })) {
      const { kind, key } = placeOf(row.key);
      const stored = decodeIfIntact<StoredPause>(row.value, (error) =>
        state.damaged(`the pause of ${kind} ${key}`, error),
      );
      const pause = new Pause(store, log, state, { kind, key }, stored ?? pausedNow(state, 'unknown'));
      pause.loadQueue();
      this.#add(pause);
      if (pause.isResumed) this.#startQueue(pause);
    }
  }

  lost(shard: ShardId): void {
    this.#byShard[shard] = undefined;
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#running.values()) cancel?.();
  }

  find(shard: ShardId, kind: string, key: string): Pause | undefined {
    return this.#byShard[shard]?.get(nameOf(kind, key));
  }

  all(): Pause[] {
    return this.#byShard.flatMap((pauses) => [...(pauses?.values() ?? [])]);
  }

  countIn(shard: ShardId): number {
    return this.#byShard[shard]?.size ?? 0;
  }

  /** Returns false if the actor is paused already. */
  pause(state: ShardState, actor: ActorRef, by: string): boolean {
    const known = this.find(state.shard, actor.kind, actor.key);
    if (known?.isResumed === false) return false;

    const stored = { ...pausedNow(state, by), notices: known?.description.notices ?? 0 };
    const pause = known ?? new Pause(this.#o.store, this.#o.log, state, actor, stored);
    this.#add(pause);
    pause.change(stored);
    return true;
  }

  /** Returns false if the actor is not paused. */
  resume(state: ShardState, { kind, key }: ActorRef): boolean {
    const pause = this.find(state.shard, kind, key);
    if (pause?.isResumed !== false) return false;

    pause.change({ isResumed: true });
    this.#startQueue(pause);
    return true;
  }

  #add(pause: Pause): void {
    (this.#byShard[pause.state.shard] ??= new Map()).set(nameOf(pause.actor.kind, pause.actor.key), pause);
  }

  #startQueue(pause: Pause): void {
    if (this.#running.has(pause)) return;
    this.#continueQueue(pause);
  }

  #continueQueue(pause: Pause): void {
    this.#running.set(pause, null);
    this.#o.enqueue(() => this.#runQueue(pause));
  }

  #runQueue(pause: Pause): void {
    const { clock, run, opened } = this.#o;
    this.#running.delete(pause);
    if (this.#isStopped || !pause.state.isServed || !pause.isResumed) return;

    const untilMs = clock.monotonicMs() + sliceMsMax;
    for (let left = burstMax; pause.first < pause.next; left--) {
      if (left === 0 || (left < burstMax && clock.monotonicMs() > untilMs)) return this.#continueQueue(pause);

      const item = pause.itemAt(pause.first);
      if (item === null) pause.first++;
      else if (item === undefined || !pause.remove(pause.first, item, (removal) => run(pause, item, removal))) {
        const delayMs = pause.failures === 0 ? waitingMs : backoffMs(retryBaseMs, pause.failures, retryMsMax);
        this.#running.set(
          pause,
          clock.after(delayMs, () => this.#continueQueue(pause)),
        );
        return;
      }
    }

    const { state, actor } = pause;
    const pauses = this.#byShard[state.shard]!;
    pauses.delete(nameOf(actor.kind, actor.key));
    if (pauses.size === 0) this.#byShard[state.shard] = undefined;
    state.gate.after(pause.end(), () => opened(pause));
  }
}

const nameOf = (kind: string, key: string): string => `${kind}\0${key}`;

function pausedNow(state: ShardState, by: string): StoredPause {
  return { sinceMs: state.time().nowMs, by, notices: 0, isResumed: false };
}
