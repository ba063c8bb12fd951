/**
 * Carries calls, answers and notifications between two threads over one MessagePort, in small batches.
 *
 *     call, call, answer, tell   --soon-->   postMessage([item, item, item, item])   -->   one event at the other end
 *
 * An item is an array:
 *
 *     [id, op, ...]                           call
 *     [-id, 0, answer, copies?, asOfMs?]      answer
 *     [-id, 1, code, transient, text, fix]    error
 *     [0, op, ...]                            notification
 *
 * Calls are sent in the event loop's check phase (`clock.soon`), so that the input of all sockets shares batches; a microtask
 * would send one batch per socket. Answers are sent in a microtask, because a commit releases many at once and the core's next
 * step, building a transaction, would delay them.
 *
 * Under load, answers also wait for the check phase. The other thread has work anyway, and each batch of calls costs the core a frame
 * to every leader that it concerns.
 *
 * Every call settles exactly once, errors keep their code, and both ends may call. `core-wire.ts` defines the operations, and
 * `edge-worker.ts` manages the other thread.
 */
import type { MessagePort } from 'node:worker_threads';
import type { Copies, Outcome, Settle } from '../actor/request.ts';
import type { Clock } from '../base/clock.ts';
import { type ErrorData, errorData, OperationError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import { freeBytes } from '../base/memory.ts';
import { notSendable, workerLost } from './codes.ts';
import { PendingCalls } from './pending-calls.ts';
import { isMovable, transferable } from './sendable.ts';

type Moved = ArrayBuffer | MessagePort;

/** The part of MessagePort that this file uses. */
export interface Port {
  postMessage(value: unknown, transfer: Moved[]): void;
  on(event: 'message', listener: (value: unknown) => void): unknown;
  on(event: 'close', listener: () => void): unknown;
  close(): void;
}

/** [id or 0, op, ...]. A call is built with 0, which the port replaces with its ID. */
export type Item = [number, ...unknown[]];

export interface BatchPortOptions {
  readonly port: Port;
  readonly clock: Clock;
  /** The name of the other thread, for error messages. */
  readonly peer: string;
  readonly callsInFlightMax?: number;
  /** Handles a call from the other thread. It may throw an `OperationError` instead of settling. */
  readonly serve: (item: Item, settle: Settle) => void;
  /** Handles a notification from the other thread. */
  readonly receive: (item: Item) => void;
}

/**
 * Without load, a batch of this size is sent immediately, so that both threads work in parallel. Posting a batch costs about as
 * much as five to ten additional items, so smaller batches would waste CPU.
 */
export const batchItemsMax = 6;
/** The port is under load while at least this many calls are open. */
export const busyCallsMin = 16;
const busyBatchItemsMax = 256;
const answered = 0;
const failed = 1;

export class BatchPort {
  readonly #o: BatchPortOptions;
  readonly #pending: PendingCalls;
  #batch: Item[] = [];
  #transfer = new Set<Moved>();
  readonly #discarded: Uint8Array[] = [];
  /** Calls of the other thread that are not answered yet. */
  #serving = 0;
  #isFlushDue = false;
  #isAnswerDue = false;
  #isClosed = false;

  constructor(options: BatchPortOptions) {
    this.#o = options;
    this.#pending = new PendingCalls(options.clock, options.callsInFlightMax ?? limits.callsInFlightMax);
    options.port.on('message', (batch) => this.#takeBatch(batch as Item[]));
    options.port.on('close', () => this.close());
  }

  get callsInFlight(): number {
    return this.#pending.size;
  }

  /** `settle` may be called synchronously: with `busy`, or with `workerLost` if the port is closed. */
  call(item: Item, timeoutMs: number, settle: Settle): void {
    if (this.#isClosed) {
      settle({ ok: false, error: workerLost(this.#o.peer).data });
      return;
    }
    try {
      item[0] = this.#pending.add(timeoutMs, settle);
    } catch (error) {
      settle({ ok: false, error: errorData(error) });
      return;
    }
    this.#send(item);
  }

  tell(item: Item): void {
    this.#send(item);
  }

  /** Sends a notification in a microtask, so that it precedes later answers to other threads. */
  tellNow(item: Item): void {
    this.#send(item);
    this.#answerNow();
  }

  /** Returns bytes for an item that is sent in this turn. Their buffer is transferred to the other thread with the batch. */
  giveAway(bytes: Uint8Array): Uint8Array {
    const own = transferable(bytes);
    this.#transfer.add(own.buffer);
    return own;
  }

  /** Frees bytes at the moment at which `giveAway` would have moved them. */
  discard(bytes: Uint8Array): void {
    if (!this.#isClosed && isMovable(bytes)) this.#discarded.push(bytes);
  }

  /** Like `giveAway`, for the end of another channel. */
  giveAwayPort(port: MessagePort): MessagePort {
    this.#transfer.add(port);
    return port;
  }

  /** Fails pending calls and drops unsent items. Also called when the other end closes. */
  close(error: ErrorData = workerLost(this.#o.peer).data): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#batch = [];
    this.#transfer.clear();
    this.#o.port.close();
    this.#pending.failAll(error);
  }

  #send(item: Item): void {
    if (this.#isClosed) return;
    const count = this.#batch.push(item);
    const isBusy = this.#serving + this.#pending.size >= busyCallsMin;
    if (item[0] < 0 && !isBusy) this.#answerNow();
    else if (!this.#isFlushDue) {
      this.#isFlushDue = true;
      this.#o.clock.soon(() => {
        this.#isFlushDue = false;
        this.#flush();
      });
    }
    if (count >= (isBusy ? busyBatchItemsMax : batchItemsMax)) this.#flush();
  }

  /** Flushes in a microtask, together with the other answers of the current task. */
  #answerNow(): void {
    if (this.#isAnswerDue) return;
    this.#isAnswerDue = true;
    queueMicrotask(() => {
      this.#isAnswerDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#isClosed || this.#batch.length === 0) return;
    const batch = this.#batch;
    const transfer = [...this.#transfer];
    this.#batch = [];
    this.#transfer.clear();
    try {
      this.#o.port.postMessage(batch, transfer);
    } catch {
      // One value that cannot be cloned fails the entire batch before anything is transferred. Send the items singly to
      // isolate it.
      for (const item of batch) this.#sendAlone(item, transfer);
    }
    if (this.#discarded.length > 0) for (const bytes of this.#discarded.splice(0)) freeBytes(bytes);
  }

  #sendAlone(item: Item, transfer: readonly Moved[]): void {
    try {
      this.#o.port.postMessage(
        [item],
        transfer.filter((moved) => !(moved instanceof ArrayBuffer && moved.detached) && names(item, moved)),
      );
    } catch (error) {
      const refusal = notSendable(`a value (${String(error)})`).data;
      if (item[0] > 0) this.#pending.settle(item[0], { ok: false, error: refusal });
      else if (item[0] < 0) this.#send(failure(-item[0], refusal));
      else throw error;
    }
  }

  #takeBatch(batch: readonly Item[]): void {
    for (const item of batch) {
      if (this.#isClosed) return;
      const id = item[0];
      if (id < 0) this.#pending.settle(-id, outcomeOf(item));
      else if (id > 0) this.#serve(item, id);
      else this.#o.receive(item);
    }
  }

  #serve(item: Item, id: number): void {
    this.#serving++;
    const settle: Settle = (outcome) => {
      this.#serving--;
      this.#send(outcome.ok ? success(id, outcome) : failure(id, outcome.error));
    };
    try {
      this.#o.serve(item, settle);
    } catch (error) {
      // Any other error is a bug, and stops this thread.
      if (!(error instanceof OperationError)) throw error;
      settle({ ok: false, error: error.data });
    }
  }
}

function success(id: number, { answer, copies, asOfMs }: Outcome & { readonly ok: true }): Item {
  // Only a command has `copies`, and only a query has `asOfMs`.
  if (asOfMs !== undefined) return [-id, answered, answer, null, asOfMs];
  return copies === undefined ? [-id, answered, answer] : [-id, answered, answer, copies];
}

function failure(id: number, error: ErrorData): Item {
  return [-id, failed, error.code, error.transient, error.text, error.fix];
}

function outcomeOf(item: Item): Outcome {
  if (item[1] === answered) {
    const [, , answer, copies, asOfMs] = item;
    if (asOfMs !== undefined) return { ok: true, answer, asOfMs: asOfMs as number };
    return copies === undefined ? { ok: true, answer } : { ok: true, answer, copies: copies as Copies };
  }
  const error = { code: item[2] as string, transient: item[3] as boolean, text: item[4] as string };
  return { ok: false, error: item[5] === undefined ? error : { ...error, fix: item[5] as string } };
}

/** True if `value` contains the port, or a view of the buffer. Used only after a batch has failed. */
function names(value: unknown, moved: Moved): boolean {
  if (value === moved) return true;
  if (value instanceof Uint8Array) return value.buffer === moved;
  if (typeof value !== 'object' || value === null) return false;
  return Object.values(value).some((inner) => names(inner, moved));
}
