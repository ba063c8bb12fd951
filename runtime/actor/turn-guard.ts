/**
 * Contains a turn that never ends, or that ends the process. Every handler runs through here.
 *
 *     the watchdog interrupts the turn, or proves that it ended the process   ->  a proven strike
 *     the process ended during the turn, perhaps by a kill or a power loss    ->  an unproven strike
 *
 * After three proven strikes a notice or timer fails permanently. Any other turn with three strikes is held back, for a time that
 * doubles with each further strike. So an unproven strike can delay a notice, but never makes it a dead letter.
 *
 * Leaves to others: noticing and interrupting a turn (`../watchdog/`), and sending strikes to other nodes.
 */
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { Clock } from '../base/clock.ts';
import { hourMs, minuteMs } from '../base/durations.ts';
import { OperationError } from '../base/errors.ts';
import { randomText } from '../base/ids.ts';
import type { Random } from '../base/random.ts';
import { backoffMs } from '../base/waiting.ts';
import { encodeRow } from '../codec/row.ts';
import type { ActorKind } from './actor.ts';
import { turnDelayed, turnInterrupted } from './codes.ts';
import { type Strike, TurnStrikes } from './turn-strikes.ts';

export interface GuardedTurn {
  readonly kind: ActorKind;
  readonly key: string;
  readonly role: 'command' | 'query' | 'notice' | 'timer' | 'dead letter' | 'repair';
  readonly message: { readonly kind: string };
  /** Tells a notice or timer from others with the same content. */
  readonly place?: readonly number[] | undefined;
}

/** Thrown by a watchdog in place of the handler's result. Its message completes "The handler …". */
export class Interruption extends Error {
  override readonly name = 'Interruption';
}

export interface EarlierRun {
  readonly strikes: readonly Strike[];
  /** True if the process ended without closing the node. */
  readonly hasCrashed: boolean;
  /** The turn that was running then, if it was marked. */
  readonly during: Pick<Strike, 'turn' | 'isProven'> | null;
}

export interface WatchOptions {
  /** True if the turn has been interrupted before. It then gets less time. */
  readonly isRepeated: boolean;
  /** The turn's name in `EarlierRun.during` if the process ends during it. Marking costs two writes, so it is usually null. */
  readonly mark: string | null;
  /** Called before the watchdog ends the process, because it cannot interrupt the turn. */
  readonly doomed: (cause: Interruption) => void;
}

/** The part of the guard that depends on the process and the file system. */
export interface Watchdog {
  readonly earlier: EarlierRun;
  /** @throws {Interruption} */
  run<Result>(handler: () => Result, options: WatchOptions): Result;
  /** Stores the strikes for the next start. Never throws. */
  save(strikes: readonly Strike[]): void;
}

export interface StrikeReport {
  readonly kind: string;
  readonly key: string;
  readonly handler: string;
  /** The number of this attempt, across nodes and restarts. */
  readonly attempt: number;
  /** Null for an attempt during which an earlier process ended. */
  readonly cause: Interruption | null;
}

export interface GuardCluster {
  /** Called when this node has a new strike of its own. */
  struck(): void;
  /** True once every node can retry the dead letter of a timer. */
  isUpgraded(): boolean;
}

export interface TurnGuardOptions {
  /** Without one, handlers run unguarded. */
  readonly watchdog?: Watchdog | undefined;
  /** True if callers must see `turnInterrupted` as transient. The mail server would otherwise bounce or skip mail. */
  readonly isInterruptionTransient?: boolean | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly reports: { struck?(report: StrikeReport): void };
}

const attemptsMax = 3;
/** A turn that has ended the process comes again soon after the restart. Turns are marked for this long from the first one. */
const markingMs = minuteMs;

export class TurnGuard {
  readonly strikes: TurnStrikes;
  cluster: GuardCluster = { struck: () => undefined, isUpgraded: () => true };
  readonly #o: TurnGuardOptions;
  readonly #usual: WatchOptions;
  #running: GuardedTurn | null = null;
  #isMarking: boolean;
  #markingEndMs: number | undefined;
  /** The turn during which the last process ended. Its actor is known only when it comes again. */
  #unreported: string | undefined;

  constructor(options: TurnGuardOptions) {
    const { watchdog, clock } = options;
    const { strikes = [], hasCrashed = false, during = null } = watchdog?.earlier ?? {};
    this.#o = options;
    this.#usual = { isRepeated: false, mark: null, doomed: (cause) => void this.#strike(this.#running!, cause) };
    this.#isMarking = hasCrashed;
    this.#unreported = during?.turn;
    this.strikes = new TurnStrikes(clock, (all) => watchdog?.save(all));
    this.strikes.add(during === null ? strikes : [...strikes, this.#newStrike(during)]);
  }

  /** @throws {OperationError} `turnInterrupted`, `turnDelayed`, and what the handler throws */
  run<Result>(turn: GuardedTurn, handler: () => Result): Result {
    const { watchdog } = this.#o;
    if (watchdog === undefined || this.#running !== null) return handler();

    const options = this.#isMarking || !this.strikes.isEmpty ? this.#admit(turn) : this.#usual;
    this.#running = turn;
    try {
      return watchdog.run(handler, options);
    } catch (error) {
      if (!(error instanceof Interruption)) throw error;

      turn.kind.interrupted?.();
      const proven = this.#strike(turn, error);
      this.#o.clock.soon(() => this.cluster.struck());
      throw isRedelivered(turn) && !this.#isDead(turn, proven)
        ? turnDelayed(describe(turn))
        : this.#failure(turn, error);
    } finally {
      this.#running = null;
    }
  }

  #admit(turn: GuardedTurn): WatchOptions {
    const nowMs = this.#o.clock.monotonicMs();
    this.#markingEndMs ??= nowMs + markingMs;
    this.#isMarking &&= nowMs < this.#markingEndMs;
    if (!this.#isMarking && !this.strikes.concern(actorChecksum(turn))) return this.#usual;

    const name = nameOf(turn);
    const strikes = this.strikes.of(name);
    if (name === this.#unreported) {
      this.#unreported = undefined;
      this.#report(turn, strikes.length, null);
    }

    const proven = strikes.filter(({ isProven }) => isProven).length;
    if (this.#isDead(turn, proven)) throw this.#failure(turn);
    if (this.#isHeld(strikes))
      throw proven >= attemptsMax && !isRedelivered(turn) ? this.#failure(turn) : turnDelayed(describe(turn));

    return { ...this.#usual, isRepeated: proven > 0, mark: this.#isMarking || strikes.length > 0 ? name : null };
  }

  #isDead({ role }: GuardedTurn, proven: number): boolean {
    return proven >= attemptsMax && (role === 'notice' || (role === 'timer' && this.cluster.isUpgraded()));
  }

  #isHeld(strikes: readonly Strike[]): boolean {
    if (strikes.length < attemptsMax) return false;

    const heldMs = backoffMs(minuteMs, strikes.length - attemptsMax, hourMs);
    return strikes.some((strike) => this.strikes.ageMs(strike) < heldMs);
  }

  /** Returns the number of the turn's proven strikes. */
  #strike(turn: GuardedTurn, cause: Interruption): number {
    const name = nameOf(turn);
    this.strikes.add([this.#newStrike({ turn: name, isProven: true })]);

    const strikes = this.strikes.of(name);
    this.#report(turn, strikes.length, cause);
    return strikes.filter(({ isProven }) => isProven).length;
  }

  #newStrike({ turn, isProven }: Pick<Strike, 'turn' | 'isProven'>): Strike {
    return { id: randomText(this.#o.random, 16), turn, isProven, atMs: this.#o.clock.nowMs() };
  }

  #report({ kind, key, role, message }: GuardedTurn, attempt: number, cause: Interruption | null): void {
    this.#o.reports.struck?.({ kind: kind.kind, key, handler: `${role} ${message.kind}`, attempt, cause });
  }

  #failure(turn: GuardedTurn, cause?: Interruption): OperationError {
    const reason = cause?.message ?? `did not return, or ended its process, in ${attemptsMax} attempts`;
    const error = turnInterrupted(describe(turn), reason);
    return this.#o.isInterruptionTransient === true ? new OperationError({ ...error.data, transient: true }) : error;
  }
}

const isRedelivered = ({ role }: GuardedTurn): boolean => role === 'notice' || role === 'timer';

const describe = ({ kind, key, role, message }: GuardedTurn): string =>
  `${role} "${message.kind}" of ${kind.kind} ${key}`;

const actorChecksum = ({ kind, key }: GuardedTurn): number => crc32(key, crc32(kind.kind));

/** A command is known by its content, so that a client gains no attempts by sending it again under a new ID. */
function nameOf(turn: GuardedTurn): string {
  const { kind, key, role, message, place = [] } = turn;
  const digest = hash('sha256', encodeRow(1, [kind.kind, key, role, place, message]), 'base64url');
  return `${actorChecksum(turn)}.${digest}`;
}
