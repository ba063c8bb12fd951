/**
 * Decides which time a node trusts. The confirmed time runs on the monotonic clock, and follows a wall clock when
 *
 * - most nodes agree on it,
 * - it is near the confirmed time (the own clock first, then that of a peer), or
 * - an operator has confirmed it, or it has not jumped again for `waitMsOf`.
 *
 * A restart continues from the saved time, so a long stop looks like a jump. Nothing on a single node can tell them apart.
 * Leaves to others: applying the result in all threads (`base/clock.ts`), and repairing stored times (`actor/time-repair.ts`).
 */
import { agreeMsMax, type Clock, largeJumpMs, machineTimeOf } from '../base/clock.ts';
import { dayMs, hourMs, minuteMs } from '../base/durations.ts';
import { decodeIfIntact } from '../actor/damaged-rows.ts';
import { encodeRow } from '../codec/row.ts';
import { keyspace, rowKey } from '../store/keys.ts';
import type { Store, StoreOp } from '../store/store.ts';

const checkEveryMs = 1_000;
const saveEveryMs = 5 * minuteMs;
/** A longer stop is rare, so a wrong clock is the likelier cause. */
export const usualStopMsMax: number = 30 * dayMs;

const waitMsOf = (jumpMs: number): number => (jumpMs > 0 && jumpMs <= usualStopMsMax ? hourMs : dayMs);

export interface SavedTime {
  readonly confirmedMs: number;
  /** The store has just been restored, so its log does not show whether a clock was ahead. */
  readonly isRestored?: true;
}

const savedKey = rowKey([keyspace.meta, 'time']);

export const savedTimeRow = (saved: SavedTime): StoreOp => ({ key: savedKey, value: encodeRow(1, saved) });

export function readSavedTime(store: Pick<Store, 'get'>): SavedTime | undefined {
  const row = store.get(savedKey);
  return row && decodeIfIntact<SavedTime>(row, () => undefined);
}

export interface TimeKeeperOptions {
  readonly clock: Clock;
  readonly savedMs: number | undefined;
  readonly save: (confirmedMs: number) => void;
  /** Returns the wall clocks of the peers that are up, each less this node's monotonic clock. */
  readonly peerOffsets: () => readonly number[];
}

export interface Jump {
  /** Negative if the clock went back. */
  readonly byMs: number;
  /** The time until the node accepts the jump by itself. */
  readonly acceptedInMs: number;
}

export class TimeKeeper {
  /** Called when a jump is found, and with null when it is confirmed or undone. */
  onJump: (jump: Jump | null) => void = () => undefined;
  readonly #o: TimeKeeperOptions;
  /** The confirmed time less the monotonic clock. */
  #offsetMs: number;
  #jump: { readonly byMs: number; readonly sinceMs: number } | null = null;
  #savedMs: number;
  #cancelCheck = (): void => undefined;

  constructor(options: TimeKeeperOptions) {
    const { clock, savedMs } = options;
    this.#o = options;
    this.#offsetMs = (savedMs ?? machineTimeOf(clock)) - clock.monotonicMs();
    this.#savedMs = savedMs ?? Number.NEGATIVE_INFINITY;
    this.#check();
  }

  get jump(): Jump | null {
    if (this.#jump === null) return null;
    const { byMs, sinceMs } = this.#jump;
    return { byMs, acceptedInMs: Math.ceil(sinceMs + waitMsOf(byMs) - this.#o.clock.monotonicMs()) };
  }

  /** Accepts the clock of this machine. Returns the jump that waited for that. */
  confirm(): Jump | null {
    this.#check();
    const { jump } = this;
    this.#offsetMs += jump?.byMs ?? 0;
    this.#check();
    return jump;
  }

  stop(): void {
    this.#cancelCheck();
    this.#o.clock.setConfirmed?.(Number.NaN, false);
  }

  #check(): void {
    const { clock, peerOffsets, save } = this.#o;
    const monotonicMs = clock.monotonicMs();
    const [own, peers] = [machineTimeOf(clock) - monotonicMs, peerOffsets()];
    const all = [own, ...peers];
    const isNear = (offsetMs: number): boolean => Math.abs(offsetMs - this.#offsetMs) < largeJumpMs;
    const before = this.#jump;
    const trusted = majorityOf(all) ?? all.find(isNear) ?? (this.#hasWaited(own, monotonicMs) ? own : undefined);
    if (trusted !== undefined) [this.#offsetMs, this.#jump] = [trusted, null];
    clock.setConfirmed?.(this.#offsetMs, peers.some(isNear));
    const confirmedMs = Math.floor(this.#offsetMs + monotonicMs);
    if (Math.abs(confirmedMs - this.#savedMs) >= saveEveryMs) save((this.#savedMs = confirmedMs));
    this.#cancelCheck();
    this.#cancelCheck = clock.after(checkEveryMs, () => this.#check());
    if (this.#jump !== before) this.onJump(this.jump);
  }

  /** Notes the jump. A further jump starts the wait again. */
  #hasWaited(ownOffsetMs: number, monotonicMs: number): boolean {
    const byMs = Math.round(ownOffsetMs - this.#offsetMs);
    if (this.#jump === null || Math.abs(byMs - this.#jump.byMs) >= largeJumpMs)
      this.#jump = { byMs, sinceMs: monotonicMs };
    return this.jump!.acceptedInMs <= 0;
  }
}

/** Returns the first clock that more than half of the clocks, and at least two, agree with. */
function majorityOf(offsets: readonly number[]): number | undefined {
  const votes = (offsetMs: number): number =>
    offsets.filter((other) => Math.abs(other - offsetMs) <= agreeMsMax).length;
  return offsets.find((offsetMs) => votes(offsetMs) > Math.max(1, offsets.length / 2));
}
