/** Bounded concurrency for transfers and compression. */

/** Runs at most `width` tasks at a time, in the order of their arrival. */
export class Limiter {
  #free: number;
  readonly #waiting: (() => void)[] = [];

  constructor(width: number) {
    this.#free = width;
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await task();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free++;
      else next();
    }
  }
}

/** Marks a promise that is awaited later, so that an early failure is not an unhandled rejection. */
export function awaitedLater<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}

/** Yields the results in order, and starts further items while their total weight is within `weightMax`. */
export async function* readAhead<Item, Result>(
  items: Iterable<Item>,
  weightMax: number,
  read: (item: Item) => Promise<Result>,
  weightOf: (item: Item) => number = () => 1,
): AsyncGenerator<Result> {
  const started: { result: Promise<Result>; weight: number }[] = [];
  let total = 0;
  for (const item of items) {
    const weight = weightOf(item);
    while (started.length > 0 && total + weight > weightMax) {
      total -= started[0]!.weight;
      yield await started.shift()!.result;
    }
    started.push({ result: awaitedLater(read(item)), weight });
    total += weight;
  }
  while (started.length > 0) yield await started.shift()!.result;
}

const uploadsMax = 3;
const uploadBytesMax = 32 * 1024 * 1024;

/** Uploads that run in the background. The first failure is thrown by every later wait. */
export class Uploads {
  readonly #running = new Set<Promise<void>>();
  #bytes = 0;
  #failure: { readonly error: unknown } | null = null;

  start(sizeBytes: number, upload: Promise<void>): void {
    const settled: Promise<void> = upload
      .catch((error: unknown) => {
        this.#failure ??= { error };
      })
      .finally(() => {
        this.#running.delete(settled);
        this.#bytes -= sizeBytes;
      });
    this.#running.add(settled);
    this.#bytes += sizeBytes;
  }

  /** Calls `add`, which may start an upload, as soon as there is capacity for one. */
  async admit<T>(add: () => T): Promise<T> {
    while (this.#running.size >= uploadsMax || this.#bytes >= uploadBytesMax) await Promise.race(this.#running);
    this.#throwFailure();
    return add();
  }

  /** Waits for all uploads, whatever their outcome. */
  async settle(): Promise<void> {
    await Promise.all(this.#running);
  }

  async finish(): Promise<void> {
    await this.settle();
    this.#throwFailure();
  }

  #throwFailure(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }
}
