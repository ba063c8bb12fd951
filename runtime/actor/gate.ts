/**
 * The output gate of one shard. It holds back answers and other effects until the entries they depend on are committed.
 *
 * Effects run in the order in which they were queued. After the shard is lost, none runs; callbacks of `afterOrLost` are told
 * of the loss instead.
 */
import type { LogIndex } from '../base/ids.ts';
import { invariant } from '../base/invariant.ts';

interface Waiting {
  readonly index: LogIndex;
  readonly effect: (isCommitted: boolean) => void;
  /** True if the callback is also called when the shard is lost. */
  readonly isTold: boolean;
}

export class OutputGate {
  #waiting: Waiting[] = [];
  #committed: LogIndex;
  #isLost = false;

  constructor(committed: LogIndex) {
    this.#committed = committed;
  }

  get length(): number {
    return this.#waiting.length;
  }

  /** Runs `effect` when `index` is committed and all earlier effects have run. It is discarded if the shard is lost first. */
  after(index: LogIndex, effect: () => void): void {
    this.#wait(index, effect, false);
  }

  /** Like `after`, but calls `effect` with false if the shard is lost first. The fate of the entry is then unknown. */
  afterOrLost(index: LogIndex, effect: (isCommitted: boolean) => void): void {
    this.#wait(index, effect, true);
  }

  committed(index: LogIndex): void {
    invariant(index >= this.#committed, 'the commit index never decreases');
    this.#committed = index;
    let ready = 0;
    while (ready < this.#waiting.length && this.#waiting[ready]!.index <= index) ready++;
    // Remove them first, because an effect may start a turn that waits at this gate.
    for (const { effect } of this.#waiting.splice(0, ready)) effect(true);
  }

  /** Closes the gate permanently. An entry that commits later releases nothing here. */
  lost(): void {
    this.#isLost = true;
    for (const { effect, isTold } of this.#waiting.splice(0)) if (isTold) effect(false);
  }

  #wait(index: LogIndex, effect: (isCommitted: boolean) => void, isTold: boolean): void {
    if (this.#isLost) {
      if (isTold) effect(false);
      return;
    }
    if (index <= this.#committed && this.#waiting.length === 0) {
      effect(true);
      return;
    }
    const last = this.#waiting.at(-1);
    invariant(last === undefined || index >= last.index, 'outputs are queued in log order');
    this.#waiting.push({ index, effect, isTold });
  }
}
