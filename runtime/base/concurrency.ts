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
