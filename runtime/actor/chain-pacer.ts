/**
 * Decides when the next turn of a pipelined chain (`ContinueAhead`) may run before the earlier ones are committed.
 *
 * The window of uncommitted turns grows while commits are nearly as fast as the chain's fastest, and shrinks when they are not. So
 * the chain fills the round trip between regions, but builds no queue for others at a slow disk or link.
 */
import type { Clock } from '../base/clock.ts';
import type { LogIndex } from '../base/ids.ts';
import type { OutputGate } from './gate.ts';
import type { ShardLog } from './log.ts';

export const windowTurns = { first: 2, max: 32 } as const;
/** A commit has queued if it takes longer than the fastest one by this share and this time. */
const queued = { share: 0.25, ms: 25 } as const;
/** The pause after each turn while other actors have commands. A commit ends it early. */
const restMs = 10;
/** The pause before each turn while checkpoints are behind. If they fell further behind, all writes of the node would wait. */
const catchUpMs = 25;

export interface ChainPacerOptions {
  readonly clock: Clock;
  readonly gate: OutputGate;
  readonly log: Pick<ShardLog, 'noteBulkTurn'>;
  /** False while the node has many uncommitted bytes. */
  readonly hasRoom: () => boolean;
  /** True if another actor has recently received a command. */
  readonly isContended: () => boolean;
}

export class ChainPacer {
  readonly #o: ChainPacerOptions;
  #window: number = windowTurns.first;
  #uncommitted = 0;
  #fastestMs = Number.POSITIVE_INFINITY;
  #next: (() => void) | undefined;
  #cancelRest: (() => void) | undefined;

  constructor(options: ChainPacerOptions) {
    this.#o = options;
  }

  /**
   * Calls `next` once, in a later turn of the event loop. That also happens if the shard is lost.
   * @param index the entry of the turn that has just ended
   */
  schedule(index: LogIndex, next: () => void): void {
    const { clock, gate, isContended } = this.#o;
    const appendedMs = clock.monotonicMs();
    this.#next = next;
    this.#uncommitted++;
    if (isContended()) {
      this.#cancelRest = clock.after(restMs, () => {
        this.#cancelRest = undefined;
        this.#continueIfDue();
      });
    }

    let hasWaited = false;
    gate.afterOrLost(index, () => {
      this.#uncommitted--;
      // A turn that wrote nothing says nothing about the time of a commit.
      if (hasWaited) this.#resize(clock.monotonicMs() - appendedMs);
      this.#continueIfDue();
    });
    hasWaited = true;
    this.#continueIfDue();
  }

  #resize(commitMs: number): void {
    this.#fastestMs = Math.min(this.#fastestMs, commitMs);
    const hasQueued = commitMs > this.#fastestMs * (1 + queued.share) + queued.ms;
    this.#window = hasQueued ? Math.max(1, this.#window - 1) : Math.min(windowTurns.max, this.#window + 1);
  }

  #continueIfDue(): void {
    const next = this.#next;
    const mayRunAhead = this.#cancelRest === undefined && this.#uncommitted < this.#window && this.#o.hasRoom();
    if (next === undefined || (this.#uncommitted > 0 && !mayRunAhead)) return;

    this.#cancelRest?.();
    this.#cancelRest = undefined;
    this.#next = undefined;
    const { clock, log, isContended } = this.#o;
    if (log.noteBulkTurn?.(!isContended()) === true) clock.after(catchUpMs, next);
    else clock.soon(next);
  }
}
