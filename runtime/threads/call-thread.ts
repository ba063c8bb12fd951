/**
 * A background thread that serves many calls at once, and has no access to the core. The calls must limit their own time.
 *
 * It starts with the first call. If it crashes, its calls fail with `workerLost`, and the next call starts a new one. It never keeps
 * the process alive while it is idle.
 */
import { parentPort, Worker } from 'node:worker_threads';
import { systemClock } from '../base/clock.ts';
import { type ErrorData, OperationError } from '../base/errors.ts';
import { workerLost } from './codes.ts';
import { RestingHeap } from './resting-heap.ts';
import { transferable } from './sendable.ts';
import { typeStrippingOptions } from './type-stripping.ts';

type Reply = { readonly id: number } & ({ readonly value: unknown } | { readonly error: ErrorData });

export class CallThread<Request> {
  readonly #name: string;
  readonly #entry: URL;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  #worker: Worker | null = null;
  #lastId = 0;
  #isStopped = false;

  /** @param entry a file that calls `serveCalls` */
  constructor(name: string, entry: URL) {
    this.#name = name;
    this.#entry = entry;
  }

  /** @throws {OperationError} what the handler threw; `workerLost` */
  call(request: Request, moved: ArrayBuffer[]): Promise<unknown> {
    if (this.#isStopped) return Promise.reject(workerLost(this.#name));
    const worker = (this.#worker ??= this.#start());
    const call = Promise.withResolvers<unknown>();
    this.#pending.set(++this.#lastId, call);
    worker.ref();
    worker.postMessage({ id: this.#lastId, request }, moved);
    return call.promise;
  }

  stop(): void {
    this.#isStopped = true;
    this.#end(undefined);
  }

  #start(): Worker {
    const worker = new Worker(this.#entry, { ...typeStrippingOptions, name: this.#name });
    const lost = (cause: unknown): void => {
      if (this.#worker === worker) this.#end(cause);
    };
    worker.on('message', (reply: Reply) => {
      const call = this.#pending.get(reply.id);
      this.#pending.delete(reply.id);
      if (this.#pending.size === 0) worker.unref();
      if ('error' in reply) call?.reject(new OperationError(reply.error));
      else call?.resolve(reply.value);
    });
    return worker.on('error', lost).on('exit', lost);
  }

  #end(cause: unknown): void {
    void this.#worker?.terminate();
    this.#worker = null;
    for (const call of this.#pending.values()) call.reject(new OperationError(workerLost(this.#name).data, cause));
    this.#pending.clear();
  }
}

/** Runs in the thread. A result that is a byte string is transferred. Any error but an `OperationError` ends the thread. */
export function serveCalls(handle: (request: never) => Promise<unknown>): void {
  void new RestingHeap(systemClock);
  async function serve({ id, request }: { readonly id: number; readonly request: never }): Promise<void> {
    try {
      const value = await handle(request);
      const bytes = value instanceof Uint8Array ? transferable(value) : null;
      parentPort?.postMessage({ id, value: bytes ?? value } satisfies Reply, bytes === null ? [] : [bytes.buffer]);
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      parentPort?.postMessage({ id, error: error.data } satisfies Reply, []);
    }
  }
  parentPort?.on('message', (message: Parameters<typeof serve>[0]) => void serve(message));
}
