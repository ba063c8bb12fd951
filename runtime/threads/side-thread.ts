/**
 * A thread that takes heavy work off an edge. It has a channel of its own to the core, and another to that edge.
 *
 *     edge: SideThreadClient ======== calls ======== side thread: runSideThread
 *                  \                                    /
 *                connect --> core: SideThreadHost <-- CoreApi
 *
 * The thread lives as long as its channel to the edge. It starts with the first call and ends when idle. If it crashes, hangs or
 * fills its heap, its calls fail with a transient error, and the next call starts a new one.
 */
import { MessageChannel, type MessagePort, workerData } from 'node:worker_threads';
import type { Settle } from '../actor/request.ts';
import { type Clock, systemClock } from '../base/clock.ts';
import { errorData, OperationError } from '../base/errors.ts';
import { limits } from '../base/limits.ts';
import { sleep } from '../base/waiting.ts';
import { BatchPort, type Port } from './batch-port.ts';
import { workerLost } from './codes.ts';
import type { CoreApi } from './core-api.ts';
import type { CoreTarget } from './core-target.ts';
import { EdgeWorker, type EdgeWorkerOptions } from './edge-worker.ts';
import { promised } from './pending-calls.ts';
import { runEdgeWorker, type WorkerSeed } from './worker-main.ts';

export type { Port };

/** Plain data. `bytes` are transferred, so the sender must not use them afterwards. */
export interface Parcel {
  readonly bytes?: Uint8Array;
}

/** Connects a running call with its caller. */
export interface CallLink {
  /** Returns true once the caller no longer needs the result. */
  readonly isAbandoned: () => boolean;
  /** Runs the `confirm` function of the caller, and rejects if that does. */
  readonly confirm: () => Promise<void>;
}

export type SideHandler<Request, Reply> = (request: Request, link: CallLink) => Promise<Reply>;

const op = { run: 0, abandon: 1, confirm: 2 } as const;

const heapCheckMs = 100;
/** V8's own limit is this far above ours, because one large allocation at that limit aborts the entire process. */
const heapReserveMegabytes = 1_024;

type SideHostOptions = EdgeWorkerOptions & { readonly heapMegabytesMax: number };

export class SideThreadHost {
  readonly #o: SideHostOptions;
  #worker: EdgeWorker | null = null;

  constructor(options: SideHostOptions) {
    this.#o = options;
  }

  /** Replaces the thread, and returns the edge's end of the channel. A core method may return it. */
  async connect(target: CoreTarget, config: unknown): Promise<Port> {
    void this.stop();
    const { name, log } = this.#o;
    const { port1, port2 } = new MessageChannel();
    const heapMegabytesMax = this.#o.heapMegabytesMax + heapReserveMegabytes;
    const worker: EdgeWorker = new EdgeWorker({ ...this.#o, heapMegabytesMax, client: port2 }, (reason) => {
      if (this.#worker === worker) this.#worker = null;
      if (worker.hasCrashed) log.error({ thread: name, reason }, 'worker crashed');
    });
    this.#worker = worker;
    await worker.start(target, config).catch(async (error: unknown) => {
      await worker.kill();
      throw error;
    });
    void this.#limitHeap(worker);
    return port1;
  }

  async stop(): Promise<void> {
    await this.#worker?.kill();
  }

  async #limitHeap(worker: EdgeWorker): Promise<void> {
    const { name, clock, log, heapMegabytesMax } = this.#o;
    while (this.#worker === worker) {
      if ((await worker.heapBytes()) > heapMegabytesMax * 2 ** 20) {
        log.error({ thread: name, heapMegabytesMax }, 'worker exceeded its memory limit; terminating it');
        return await worker.kill();
      }
      await sleep(clock, heapCheckMs);
    }
  }
}

/** What the entry file of a side thread calls. */
export function runSideThread<Config, Request, Reply extends Parcel>(
  open: (core: CoreApi, config: Config, name: string) => SideHandler<Request, Reply>,
): void {
  const port = (workerData as WorkerSeed).client as MessagePort;
  runEdgeWorker<Config>(async (core, config, name) => {
    serveSideCalls(port, systemClock, open(core, config, name));
    // In a worker, this ends only the thread.
    port.on('close', () => process.exit(0));
    return { stop: async () => undefined, stats: async () => ({}), reloadCertificate: async () => undefined };
  });
}

export function serveSideCalls<Request, Reply extends Parcel>(
  port: Port,
  clock: Clock,
  handle: SideHandler<Request, Reply>,
): void {
  const wanted = new Set<unknown>();
  const calls: BatchPort = new BatchPort({
    port,
    clock,
    peer: 'edge',
    receive: ([, , key]) => void wanted.delete(key),
    serve([, , key, request], settle) {
      wanted.add(key);
      const confirm = (): Promise<void> =>
        promised((done) => calls.call([0, op.confirm, key], limits.askTimeoutMs, done));
      const reply = handle(request as Request, { isAbandoned: () => !wanted.has(key), confirm });
      settleWith(
        reply.finally(() => wanted.delete(key)),
        settle,
        (parcel) => packed(calls, parcel),
      );
    },
  });
}

export interface SideClientOptions {
  readonly name: string;
  readonly clock: Clock;
  readonly connect: () => Promise<Port>;
  readonly idleMs: number;
  /** A call that takes longer ends the thread, so the handler must limit its own time well below it. */
  readonly hungMs: number;
}

export interface SideCallOptions {
  readonly signal?: AbortSignal | undefined;
  readonly confirm: () => Promise<unknown>;
}

export class SideThreadClient<Request extends Parcel, Reply> {
  readonly #o: SideClientOptions;
  readonly #running = new Map<unknown, SideCallOptions>();
  #connection: Promise<BatchPort> | null = null;
  #lastKey = 0;
  #cancelIdle: (() => void) | undefined;

  constructor(options: SideClientOptions) {
    this.#o = options;
  }

  /** @throws {OperationError} what the handler threw; `workerLost` or `deadlinePassed`, after which the outcome is unknown */
  async call(request: Request, options: SideCallOptions): Promise<Reply> {
    const { clock, idleMs, hungMs } = this.#o;
    const { signal } = options;
    const key = ++this.#lastKey;
    this.#running.set(key, options);
    this.#cancelIdle?.();
    const connection = (this.#connection ??= this.#connect());
    const abandon = (): void => void connection.then((calls) => calls.tell([0, op.abandon, key]));
    let untilMs = Infinity;
    try {
      const calls = await connection;
      untilMs = clock.monotonicMs() + hungMs;
      if (signal?.aborted === true) abandon();
      signal?.addEventListener('abort', abandon);
      return await promised((settle) => calls.call([0, op.run, key, packed(calls, request)], hungMs, settle));
    } finally {
      if (clock.monotonicMs() >= untilMs && this.#connection === connection) this.close();
      signal?.removeEventListener('abort', abandon);
      this.#running.delete(key);
      if (this.#running.size === 0) this.#cancelIdle = clock.after(idleMs, () => this.close());
    }
  }

  /** Ends the thread. The next call starts another. */
  close(): void {
    this.#cancelIdle?.();
    this.#connection?.then(
      (calls) => calls.close(),
      () => undefined,
    );
    this.#connection = null;
  }

  #connect(): Promise<BatchPort> {
    const { name, clock, connect } = this.#o;
    const forget = (): void => {
      if (this.#connection === connection) this.#connection = null;
    };
    const connection = connect().then((port) => {
      port.on('close', forget);
      return new BatchPort({
        port,
        clock,
        peer: name,
        receive: () => undefined,
        serve: ([, , key], settle) =>
          settleWith(this.#running.get(key)?.confirm() ?? Promise.reject(workerLost(name)), settle, () => null),
      });
    });
    connection.catch(forget);
    return connection;
  }
}

const packed = (calls: BatchPort, parcel: Parcel): Parcel =>
  parcel.bytes === undefined ? parcel : { ...parcel, bytes: calls.giveAway(parcel.bytes) };

/** Any error but an `OperationError` is a bug, and ends the thread. */
function settleWith<Value>(work: Promise<Value>, settle: Settle, answerOf: (value: Value) => unknown): void {
  work.then(
    (value) => settle({ ok: true, answer: answerOf(value) }),
    (error: unknown) => {
      settle({ ok: false, error: errorData(error) });
      if (!(error instanceof OperationError)) throw error;
    },
  );
}
