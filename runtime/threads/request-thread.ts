/**
 * A background thread that answers one request at a time, and has no access to the core.
 *
 * A thread that crashes or is late fails its request, and the next request starts a new one. It never keeps the process alive.
 */
import { parentPort, Worker, workerData } from 'node:worker_threads';
import { type Clock, systemClock } from '../base/clock.ts';
import { RestingHeap } from './resting-heap.ts';
import { typeStrippingOptions } from './type-stripping.ts';

export interface RequestThreadOptions {
  readonly name: string;
  /** A file that calls `serveRequests`. */
  readonly entry: URL;
  /** Plain data. */
  readonly config: unknown;
  readonly clock: Clock;
}

const heapMegabytesMax = 128;

export class RequestThread<Request, Answer> {
  readonly #o: RequestThreadOptions;
  #worker: Worker | null = null;
  #pending: PromiseWithResolvers<Answer> | null = null;

  constructor(options: RequestThreadOptions) {
    this.#o = options;
  }

  /** Starts the thread ahead of the first request. */
  load(): void {
    if (this.#worker !== null) return;
    const { name, entry, config } = this.#o;
    const resourceLimits = { maxOldGenerationSizeMb: heapMegabytesMax };
    const worker = new Worker(entry, { ...typeStrippingOptions, name, workerData: config, resourceLimits });
    const lost = (error: unknown): void => {
      if (this.#worker === worker) this.#end(error);
    };
    worker.on('message', (answer: Answer) => {
      if (this.#worker === worker) this.#pending?.resolve(answer);
    });
    worker.on('error', lost).on('exit', () => lost(new Error(`The thread ${name} exited.`)));
    worker.unref();
    this.#worker = worker;
  }

  /** The previous request must have settled. */
  async ask(request: Request, timeoutMs: number): Promise<Answer> {
    this.load();
    this.#pending = Promise.withResolvers();
    this.#worker!.postMessage(request, []);
    const cancel = this.#o.clock.after(timeoutMs, () => this.#end(new Error(`No answer within ${timeoutMs} ms.`)));
    return await this.#pending.promise.finally(cancel);
  }

  stop(): void {
    this.#end(new Error(`The thread ${this.#o.name} was stopped.`));
  }

  #end(error: unknown): void {
    void this.#worker?.terminate();
    this.#worker = null;
    this.#pending?.reject(error);
    this.#pending = null;
  }
}

/** Runs in the thread. A handler that rejects ends the thread. */
export function serveRequests(open: (config: never) => (request: never) => Promise<unknown>): void {
  void new RestingHeap(systemClock);
  const handle = open(workerData as never);
  parentPort?.on('message', (request) => {
    void handle(request as never).then((answer) => parentPort?.postMessage(answer, []));
  });
}
