/**
 * The failed attempts of turns that did not return, as far as this node knows them. Nodes send each other their strikes, so a turn
 * does not get new attempts at each leader. They are not in the shard's log, because a leader that has stalled can commit nothing.
 */
import type { Clock } from '../base/clock.ts';
import { hourMs } from '../base/durations.ts';

export interface Strike {
  /** Unique, so that a strike counts once however often it is received. */
  readonly id: string;
  /** A checksum of the actor, a dot, and a digest of the message. It is stored unencrypted, so it holds no name. */
  readonly turn: string;
  /** False if the process ended during the turn for an unknown reason, which may have been a kill or a power loss. */
  readonly isProven: boolean;
  /** By this node's wall clock. */
  readonly atMs: number;
}

export const strikesMax = 256;
const keptMs = 6 * hourMs;

export class TurnStrikes {
  readonly #clock: Clock;
  readonly #save: (strikes: readonly Strike[]) => void;
  #strikes: readonly Strike[] = [];
  #actors = new Set<number>();

  constructor(clock: Clock, save: (strikes: readonly Strike[]) => void) {
    this.#clock = clock;
    this.#save = save;
  }

  get isEmpty(): boolean {
    return this.#strikes.length === 0;
  }

  /** May return true for an actor without strikes. */
  concern(actorChecksum: number): boolean {
    return this.#actors.has(actorChecksum);
  }

  all(): readonly Strike[] {
    if (!this.#strikes.every((strike) => this.#isCurrent(strike))) this.#keep(this.#strikes);
    return this.#strikes;
  }

  of(turn: string): Strike[] {
    return this.all().filter((strike) => strike.turn === turn);
  }

  /** A clock that has gone back makes a strike older, so that no turn is held until the clock catches up. */
  ageMs({ atMs }: Strike): number {
    return Math.abs(this.#clock.nowMs() - atMs);
  }

  add(strikes: readonly Strike[]): void {
    const known = new Set(this.#strikes.map(({ id }) => id));
    const added = strikes.filter((strike) => !known.has(strike.id) && this.#isCurrent(strike));
    if (added.length > 0) this.#keep([...this.#strikes, ...added]);
  }

  #isCurrent(strike: Strike): boolean {
    return this.ageMs(strike) < keptMs;
  }

  #keep(strikes: readonly Strike[]): void {
    const current = strikes.filter((strike) => this.#isCurrent(strike));
    this.#strikes = current.sort((a, b) => a.atMs - b.atMs).slice(-strikesMax);
    this.#actors = new Set(this.#strikes.map(({ turn }) => Number.parseInt(turn, 10)));
    this.#save(this.#strikes);
  }
}
