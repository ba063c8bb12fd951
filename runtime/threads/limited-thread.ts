/**
 * A background thread for parsing untrusted input, one request at a time, with limits on CPU time and memory.
 *
 * It starts with the first request and ends when idle. Elapsed time is not limited, so a busy machine fails no request.
 */
import { parentPort, Worker } from 'node:worker_threads';
import { type Clock, systemClock } from '../base/clock.ts';
import { OperationError } from '../base/errors.ts';
import { waitAtMost } from '../base/waiting.ts';
import { workerLost } from './codes.ts';
import { typeStrippingOptions } from './type-stripping.ts';

interface Limits {
  readonly cpuMs: number;
  /** The heap and the buffers outside it. */
  readonly memoryBytes: number;
}

/** `crash`: the handler threw, ended the thread or can never settle. */
type Ending<Answer> = { readonly answer: Answer } | { readonly failure: 'cpu' | 'memory' | 'crash' };
type Outcome<Answer> = Ending<Answer> & { readonly cpuMs: number };

const checkEveryMs = 10;
/** Far above the limits of requests, because one large allocation at V8's own limit aborts the entire process. */
const resourceLimits = { maxOldGenerationSizeMb: 1_024 };

export class LimitedThread<Request, Answer> {
  readonly #name: string;
  readonly #entry: URL;
  readonly #clock: Clock;
  #worker: Worker | null = null;
  #settle: ((ending: Ending<Answer>) => void) | null = null;
  #queue: Promise<unknown> = Promise.resolve();

  /** @param entry a file that calls `serveLimited` */
  constructor(name: string, entry: URL, clock: Clock) {
    this.#name = name;
    this.#entry = entry;
    this.#clock = clock;
  }

  /** @throws {OperationError} `workerLost` if the thread cannot start, which is no fault of the request */
  ask(request: Request, limits: Limits): Promise<Outcome<Answer>> {
    const result = this.#queue.then(async () => {
      const isUsed = this.#worker !== null;
      const outcome = await this.#run(request, limits);
      if (!isUsed || 'answer' in outcome || outcome.failure === 'cpu') return outcome;
      // The garbage or the unfinished work of an earlier request may be the cause.
      return await this.#run(request, limits);
    });
    this.#queue = Promise.allSettled([result]).then(() => undefined);
    return result;
  }

  async #run(request: Request, limits: Limits): Promise<Outcome<Answer>> {
    const { promise, resolve } = Promise.withResolvers<Ending<Answer>>();
    this.#settle = resolve;
    const worker = this.#worker ?? (await this.#start());
    worker.ref();
    const ended = promise.then(() => null);
    // A thread that ends rejects a measurement or never answers it.
    const measure = () => Promise.race([usageOf(worker).catch(() => null), ended]);
    const startMs = (await measure())?.cpuMs ?? 0;
    worker.postMessage(request, []);
    let cpuMs = 0;
    while ((await waitAtMost(this.#clock, checkEveryMs, promise)) === null) {
      const usage = await measure();
      if (usage === null) continue;
      cpuMs = usage.cpuMs - startMs;
      if (usage.memoryBytes > limits.memoryBytes) resolve({ failure: 'memory' });
      else if (cpuMs > limits.cpuMs) resolve({ failure: 'cpu' });
    }
    const ending = await promise;
    this.#settle = null;
    if ('failure' in ending) await this.#end();
    else worker.unref();
    return { ...ending, cpuMs };
  }

  async #start(): Promise<Worker> {
    try {
      const worker = new Worker(this.#entry, { ...typeStrippingOptions, name: this.#name, resourceLimits });
      this.#worker = worker;
      const ready = Promise.withResolvers<Worker>();
      worker.on('message', (message: 'ready' | 'idle' | Ending<Answer>) => {
        if (this.#worker !== worker) return;
        if (message === 'ready') ready.resolve(worker);
        else if (message !== 'idle') this.#settle?.(message);
        else if (this.#settle === null) void this.#end();
      });
      // Only an error at the start is passed on. A later one may quote the input.
      const lost = (cause: unknown): void => {
        ready.reject(cause);
        if (this.#worker !== worker) return;
        this.#worker = null;
        this.#settle?.({ failure: 'crash' });
      };
      worker.on('error', lost).on('exit', lost);
      return await ready.promise;
    } catch (cause) {
      throw new OperationError(workerLost(this.#name).data, cause);
    }
  }

  async #end(): Promise<void> {
    const worker = this.#worker;
    this.#worker = null;
    await worker?.terminate();
  }
}

/** Both calls interrupt the thread, so they also work during a long loop. */
async function usageOf(worker: Worker): Promise<Limits> {
  const [cpu, heap] = await Promise.all([worker.cpuUsage(), worker.getHeapStatistics()]);
  return { cpuMs: (cpu.user + cpu.system) / 1_000, memoryBytes: heap.used_heap_size + heap.external_memory };
}

/** Runs in the thread, after all its modules have loaded. */
export function serveLimited(handle: (request: never) => Promise<unknown>, idleMs: number): void {
  const port = parentPort!;
  let cancelIdle: (() => void) | undefined;
  async function serve(request: never): Promise<void> {
    cancelIdle?.();
    // A handler that can never settle now empties the event loop, which ends the thread.
    port.unref();
    port.postMessage({ answer: await handle(request) }, []);
    port.ref();
    cancelIdle = systemClock.after(idleMs, () => port.postMessage('idle', []));
  }
  port.on('message', (request) => void serve(request as never));
  port.postMessage('ready', []);
}
