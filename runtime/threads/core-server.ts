/**
 * The core's end of one worker's batch port. It converts items into calls of the `CoreTarget`, and ends the worker's
 * subscriptions when the port closes.
 *
 * The engine executes the calls, and `edge-worker.ts` manages the worker thread.
 */
import { MessagePort } from 'node:worker_threads';
import type { BodyAttachment, Principal } from '../actor/actor.ts';
import { cutActors } from '../actor/cut/protocol.ts';
import type { Settle } from '../actor/request.ts';
import { BackgroundPacer } from '../base/background-pacer.ts';
import type { Clock } from '../base/clock.ts';
import { errorData, OperationError } from '../base/errors.ts';
import { InvariantError, invariant } from '../base/invariant.ts';
import { limits } from '../base/limits.ts';
import { countPassingBytes } from '../base/memory.ts';
import { storedBodies } from '../node/stored-bodies.ts';
import { BackgroundCalls } from './background-calls.ts';
import { BatchPort, type Item, type Port } from './batch-port.ts';
import { type JoinedRanges, type RangeBatch, readBodyRanges } from './body-batches.ts';
import type { BodyRange, CoreTarget } from './core-target.ts';
import { op } from './core-wire.ts';
import { sendable } from './sendable.ts';

export interface CoreServerOptions {
  readonly port: Port;
  readonly target: CoreTarget;
  readonly clock: Clock;
  /** The worker's name, for errors. */
  readonly peer: string;
  /** Receives errors that no caller sees in full: an unexpected rejection by the target, or an unknown topic. */
  readonly onBug: (error: unknown) => void;
}

/** All workers of a core share one, because a backup through one of them yields to the clients of the others. */
const backgroundByTarget = new WeakMap<CoreTarget, BackgroundCalls>();
const smallCallMs = 0.1;
const pageOfRowsMs = 0.5;
/** A command runs after its slice. With too low an estimate, that delay would make each slice longer than the one before. */
const commandMs = 1;
const bodyMethods: ReadonlySet<unknown> = new Set(Object.values(storedBodies).map(({ name }) => name));
/** Notices are paused until these steps of a cut are done. */
const pausedSteps: ReadonlySet<string> = new Set(['claim', 'prepare', 'resume', 'abort']);

export class CoreServer {
  readonly #pacer: BackgroundPacer;
  readonly #background: BackgroundCalls;
  readonly #urgent: BackgroundCalls;
  readonly #target: CoreTarget;
  readonly #onBug: (error: unknown) => void;
  readonly #port: BatchPort;
  readonly #subscriptions = new Map<string, () => void>();
  #caller = '';
  #compressedBytesMin: number | null = null;
  #isClosed = false;

  constructor({ port, target, clock, peer, onBug }: CoreServerOptions) {
    this.#target = target;
    this.#onBug = onBug;
    this.#pacer = target.pacer ?? new BackgroundPacer(clock);
    this.#background = backgroundByTarget.get(target) ?? new BackgroundCalls(clock, this.#pacer);
    backgroundByTarget.set(target, this.#background);
    this.#urgent = new BackgroundCalls(clock, null);
    this.#port = new BatchPort({
      port,
      clock,
      peer,
      serve: (item, settle) => this.#admit(item, settle),
      receive: (item) => this.#receive(item),
    });
    port.on('close', () => this.close());
  }

  /** Drops unsent answers. Their commands may still take effect. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const end of this.#subscriptions.values()) end();
    this.#subscriptions.clear();
    this.#port.close();
  }

  #admit(item: Item, settle: Settle): void {
    const costMs = backgroundCostMs(item);
    if (costMs === null) {
      if (item[1] === op.readBody || isRangeBatch(item)) this.#pacer.latency.noteRead();
      if (item[1] !== op.ask || item[2] === cutActors.kind) return this.#serve(item, settle);

      const timed = this.#pacer.latency.timed(settle);
      // Background work runs as a node or an operator, and must not yield to itself.
      const { kind } = item[7] as Principal;
      return this.#serveOrFail(item, kind === 'anonymous' || kind === 'account' ? this.#pacer.counted(timed) : timed);
    }
    const queue = item[1] === op.ask && pausedSteps.has((item[4] as Kinded).kind) ? this.#urgent : this.#background;
    queue.add(costMs, () => {
      if (!this.#isClosed) this.#serveOrFail(item, settle);
    });
  }

  #serveOrFail(item: Item, settle: Settle): void {
    try {
      this.#serve(item, settle);
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      settle({ ok: false, error: error.data });
    }
  }

  #serve(item: Item, settle: Settle): void {
    switch (item[1]) {
      case op.ask:
        this.#ask(item, settle);
        break;
      case op.query: {
        const [, , kind, key, query, principal, local, recent] = item as [
          ...[number, number, string, string, Kinded, Principal, boolean, boolean],
        ];
        const request = { kind, key, query, principal, ...(local && { local }), ...(recent && { recent }) };
        this.#target.query(request, this.#settlePlain(settle));
        break;
      }
      case op.readBody: {
        const [, , hash, offset, length] = item as [number, number, string, number | null, number | null];
        const range: BodyRange | undefined = offset === null || length === null ? undefined : { offset, length };
        this.#settleLater(this.#target.readBody(hash, range, item[6] as string), settle, (bytes) => {
          // The rows that it was assembled from.
          countPassingBytes(bytes.byteLength);
          return this.#port.giveAway(bytes);
        });
        break;
      }
      case op.inspect:
        this.#settleLater(this.#target.inspect(item[2] as string, item[3]), settle, (value) => {
          if (item[2] === storedBodies.read.name) return this.#port.giveAway(value as Uint8Array);
          if (!isRangeBatch(item)) return value;
          const { bytes, lengths } = value as JoinedRanges;
          return { bytes: this.#port.giveAway(bytes), lengths };
        });
        break;
      default:
        invariant(false, `a worker calls only known operations, not ${String(item[1])}`);
    }
  }

  #ask(item: Item, settle: Settle): void {
    const [, , kind, key, command, seq, settledBelow, principal, trace, timeoutMs, sent] = item as [
      ...[number, number, string, string, Kinded, number, number, Principal, string, number],
      [string, Uint8Array, number | null, boolean][] | null,
    ];
    const bodies: readonly BodyAttachment[] =
      sent === null
        ? []
        : sent.map(([hash, bytes, checksum, isCompressed]) => ({ hash, bytes, checksum, isCompressed, isOwn: true }));
    const bytesMin = sent === null ? null : (this.#target.compressedBytesMin?.() ?? null);
    if (bytesMin !== null && bytesMin !== this.#compressedBytesMin) {
      this.#compressedBytesMin = bytesMin;
      this.#port.tell([0, op.compress, bytesMin]);
    }
    this.#target.ask(
      { kind, key, command, id: { caller: this.#caller, seq }, settledBelow, principal, trace, bodies, timeoutMs },
      this.#settlePlain(settle),
    );
  }

  #receive(item: Item): void {
    switch (item[1]) {
      case op.hello:
        this.#caller = item[2] as string;
        break;
      case op.subscribe:
        this.#subscribe(item[2] as string);
        break;
      case op.unsubscribe:
        this.#subscriptions.get(item[2] as string)?.();
        this.#subscriptions.delete(item[2] as string);
        break;
      case op.count:
        this.#target.count(item[2] as string, item[3] as Record<string, string>, item[4] as number);
        break;
      default:
        invariant(false, `a worker sends only known notifications, not ${String(item[1])}`);
    }
  }

  #subscribe(topic: string): void {
    invariant(this.#subscriptions.size < limits.subscriptionsMax, 'a worker stays within the subscription limit');
    try {
      const end = this.#target.subscribe(topic, (value) => {
        this.#port.tellNow([0, op.published, topic, sendable(value)]);
      });
      this.#subscriptions.set(topic, end);
    } catch (error) {
      // A subscription has no answer to carry the error, and an unknown topic must not stop the core.
      if (!(error instanceof OperationError)) throw error;
      this.#onBug(error);
    }
  }

  /** Prepares the answer for structured clone. An answer that cannot be sent is a bug, which the caller receives as an error. */
  #settlePlain(settle: Settle): Settle {
    return (outcome) => {
      if (!outcome.ok) return settle(outcome);
      let answer: unknown;
      try {
        answer = sendable(outcome.answer);
      } catch (error) {
        return settle({ ok: false, error: errorData(error) });
      }
      if (answer === outcome.answer) return settle(outcome);
      settle({ ...outcome, answer });
    };
  }

  #settleLater<T>(promise: Promise<T>, settle: Settle, prepare: (value: T) => unknown): void {
    promise.then(
      (value) =>
        value instanceof MessagePort
          ? settle({ ok: true, answer: this.#port.giveAwayPort(value) })
          : this.#settlePlain(settle)({ ok: true, answer: prepare(value) }),
      (error: unknown) => {
        settle({ ok: false, error: errorData(error) });
        if (error instanceof OperationError) return;
        // Rethrowing causes an unhandled rejection, which stops the node.
        if (error instanceof InvariantError) throw error;
        this.#onBug(error);
      },
    );
  }
}

const isRangeBatch = (item: Item): boolean => item[1] === op.inspect && item[2] === readBodyRanges.name;

/** Returns the estimated cost of a call of a backup, or null for a call that must not wait. */
function backgroundCostMs(item: Item): number | null {
  if (item[1] === op.readBody) return item[5] === true ? smallCallMs : null;
  if (isRangeBatch(item)) {
    const { ranges, client } = item[3] as RangeBatch;
    return client === 'background' ? (ranges.length * smallCallMs) / 2 : null;
  }
  if (item[1] === op.inspect) return bodyMethods.has(item[2]) ? pageOfRowsMs : null;
  if (item[2] !== cutActors.kind) return null;
  const { kind } = item[4] as Kinded;
  // The marks of all shards must be close together in time.
  if (kind === 'mark') return null;
  if (item[1] === op.ask) return pausedSteps.has(kind) ? commandMs / 2 : commandMs;
  return kind === 'read' || kind === 'readChanges' ? pageOfRowsMs : smallCallMs;
}

interface Kinded {
  readonly kind: string;
}
