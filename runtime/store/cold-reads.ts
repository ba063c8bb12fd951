/**
 * Runs synchronous reads of the store without making the event loop wait for the disk.
 *
 * The store abandons such a read by an exception when it needs a page that is not in memory. The page is loaded on another
 * thread, and the read starts again. A read must therefore have no side effects. It may catch the exception: its result is
 * discarded in any case. Reads that are known beforehand are faster with `Store.warm`, which overlaps them.
 */
import type { RangeOptions, Store, StoredRow, StoreRead } from './store.ts';

/**
 * Loads the pages that a read lacked, and calls `done` in a later turn of the event loop.
 * @param others further reads of the same attempt that lacked pages
 */
export type PageLoad = (client: string, done: () => void, others?: readonly StoreRead[]) => void;

export const deferred: unique symbol = Symbol('deferred');

/** If pages are evicted faster than a read collects them, it waits for the disk in the end. */
const attemptsMax = 2_000;
/** Created once, because no one reads its stack. */
const abandoned = new Error('The read was abandoned until its rows are in memory.');

export const isAbandonment = (error: unknown): boolean => error === abandoned;

interface Attempt {
  /** From 1. */
  readonly number: number;
  readonly client: string;
  load: PageLoad | undefined;
  others?: StoreRead[];
  undo?: (() => void)[];
}

let running: Attempt | undefined;

export class DeferrableRead {
  readonly #client: string;
  #attempts = 0;

  /** @param client on whose behalf pages are loaded. Clients share the disk in turn. */
  constructor(client: string) {
    this.#client = client;
  }

  /** Returns the result of `read`, or returns `deferred` and calls `retry` when another attempt will get further. */
  attempt<Result>(read: () => Result, retry: () => void): Result | typeof deferred {
    const outer = running;
    const attempt: Attempt = { number: ++this.#attempts, client: this.#client, load: undefined };
    running = attempt.number > attemptsMax ? undefined : attempt;
    try {
      const result = read();
      if (attempt.load === undefined) return result;
    } catch (error) {
      if (attempt.load === undefined) throw error;
    } finally {
      running = outer;
    }

    for (const undo of attempt.undo ?? []) undo();
    attempt.load(this.#client, retry, attempt.others);
    return deferred;
  }
}

export function readWithoutBlocking<Result>(client: string, read: () => Result): Promise<Result> {
  const deferrable = new DeferrableRead(client);
  return new Promise((resolve, reject) => {
    const attempt = (): void => {
      try {
        const result = deferrable.attempt(read, attempt);
        if (result !== deferred) resolve(result);
      } catch (error) {
        reject(error);
      }
    };
    attempt();
  });
}

export const rangeWithoutBlocking = (
  store: Pick<Store, 'range'>,
  range: RangeOptions,
  client: string,
): Promise<StoredRow[]> => readWithoutBlocking(client, () => store.range(range));

/** Abandons the running attempt, if there is one, unless all these rows are in memory. They are loaded together. */
export function requireInMemory(store: Pick<Store, 'warm'>, reads: readonly StoreRead[]): void {
  if (running === undefined) return;

  let isLoaded = false;
  let onLoaded = (): void => {
    isLoaded = true;
  };
  store.warm(reads, () => onLoaded(), running.client);
  if (isLoaded) return;

  abandonAttempt((_client, done) => {
    onLoaded = done;
  });
}

/**
 * Runs one of many similar steps, and returns undefined if it was abandoned. The attempt is then lost, but it continues with the
 * other steps, so that all their pages are loaded together.
 */
export function skipIfCold<Result>(step: () => Result): Result | undefined {
  try {
    return step();
  } catch (error) {
    if (error === abandoned) return undefined;
    throw error;
  }
}

/** Reverts a side effect that a read cannot avoid. */
export function undoIfAbandoned(undo: () => void): void {
  if (running !== undefined) (running.undo ??= []).push(undo);
}

/** For stores: the number of the running attempt, or 0 if the running code cannot be abandoned. */
export const runningAttempt = (): number => running?.number ?? 0;

/** For stores: ends the running attempt. */
export function abandonAttempt(load: PageLoad, read?: StoreRead): never {
  const attempt = running!;
  if (attempt.load === undefined) attempt.load = load;
  else if (read !== undefined) (attempt.others ??= []).push(read);
  throw abandoned;
}
