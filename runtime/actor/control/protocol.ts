/** What an operator can do to one actor, and what a kind declares about that. */
import type { ErrorData } from '../../base/errors.ts';
import type { ActorRef, Turn } from '../actor.ts';

interface Kinded {
  readonly kind: string;
}

export interface KindControl {
  /** `actor` forbids a pause and a cancel, and hides the key. `timers` forbids cancelling a timer. */
  readonly protects?: 'actor' | 'timers';
  /**
   * Returns what a paused actor runs instead of refusing the command, or null. It is for the outcome of work that began before the
   * pause, which would otherwise be done twice. It must start no new work.
   */
  whilePaused?(command: Kinded): Kinded | null;
  /** Returns the name that an operator sees, or null for a timer that cannot be cancelled. Default: the stored name. */
  timerName?(stored: string): string | null;
  /** True for a timer that is still stored, but will not run. A cancel skips it. */
  isTimerVoid?(turn: Turn, stored: string): boolean;
  /** Removes the rows that belong to a timer, and returns what `restoreTimer` needs. */
  takeTimer?(turn: Turn, stored: string): unknown;
  restoreTimer?(turn: Turn, stored: string, taken: unknown): void;
  /** Returns the first pending effect after that ID. */
  nextEffect?(turn: Turn, after: string | null): { readonly id: string; readonly name: string } | undefined;
  /** Replaces a pending effect by a dead letter. */
  cancelEffect?(turn: Turn, id: string, error: ErrorData): void;
}

export const sortsOfWork = ['timers', 'notices', 'effects'] as const;
export type SortOfWork = (typeof sortsOfWork)[number];

export interface ControlRequest extends ActorRef {
  readonly shard: number;
  /** Names the operator. */
  readonly by: string;
}

export interface PausedActor extends ActorRef {
  readonly shard: number;
  readonly sinceMs: number;
  readonly by: string;
  /** The number of notices that wait. */
  readonly notices: number;
  /** True while the work that waited still runs. */
  readonly isResumed: boolean;
}

export interface PauseAnswer {
  /** False if the actor was in that state already. */
  readonly changed: boolean;
  /** False if the actor has no row and no timer, as after a mistyped key. */
  readonly exists: boolean;
  /** The number of notices that still wait. */
  readonly notices: number;
}

export interface CancelRequest extends ControlRequest {
  readonly sort: SortOfWork;
  /** Selects the work of this name. */
  readonly name: string | null;
  readonly dryRun: boolean;
  /** The `next` of the page before. */
  readonly after: string | null;
}

export interface CancelPage {
  /** One for each timer, notice or effect. */
  readonly names: readonly string[];
  readonly next: string | null;
}

/** The committed turns of an actor during a sample. */
export interface BusyActor {
  readonly shard: number;
  readonly kind: string;
  /** Null for a protected kind. */
  readonly key: string | null;
  commands: number;
  notices: number;
  timers: number;
  /** The recipient of its latest notice. */
  tells: { readonly kind: string; readonly key: string | null } | null;
}

export const turnsOf = ({ commands, notices, timers }: BusyActor): number => commands + notices + timers;
