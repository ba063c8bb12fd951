/**
 * A semaphore that serves its waiting clients in turn, so a client with many requests delays another by one request at most.
 *
 * The queue is bounded. When it is full, the client with the most waiting requests loses its newest one.
 */

/** Receives the function that returns the permit, or null if the queue is full. Called exactly once, possibly at once. */
export type PermitListener = (release: (() => void) | null) => void;

export interface Permits {
  request(client: string, listener: PermitListener): void;
}

export class FairPermits implements Permits {
  readonly #waitingMax: number;
  /** Non-empty queues, in the order in which their clients are served. */
  readonly #queues = new Map<string, PermitListener[]>();
  #free: number;
  #waiting = 0;
  #isGranting = false;

  constructor(permits: number, waitingMax: number) {
    this.#free = permits;
    this.#waitingMax = waitingMax;
  }

  request(client: string, listener: PermitListener): void {
    const queue = this.#queues.get(client) ?? [];
    if (this.#waiting >= this.#waitingMax && !this.#rejectFromQueueLongerThan(queue.length + 1)) return listener(null);
    queue.push(listener);
    this.#queues.set(client, queue);
    this.#waiting++;
    this.#grant();
  }

  #rejectFromQueueLongerThan(length: number): boolean {
    let longest: PermitListener[] = [];
    for (const queue of this.#queues.values()) if (queue.length > longest.length) longest = queue;
    if (longest.length <= length) return false;
    this.#waiting--;
    longest.pop()?.(null);
    return true;
  }

  #grant(): void {
    // A listener may release its permit at once. The running loop then continues, so the stack does not grow.
    if (this.#isGranting) return;
    this.#isGranting = true;
    // A client that is moved to the end is visited again.
    for (const [client, queue] of this.#queues) {
      if (this.#free === 0) break;
      const listener = queue.shift();
      this.#queues.delete(client);
      if (queue.length > 0) this.#queues.set(client, queue);
      this.#waiting--;
      this.#free--;
      listener?.(() => {
        this.#free++;
        this.#grant();
      });
    }
    this.#isGranting = false;
  }
}

/** Runs `work` while holding a permit. @param rejection makes the error for a full queue */
export async function withPermit<Value>(
  permits: Permits,
  client: string,
  work: () => Promise<Value>,
  rejection: () => Error,
): Promise<Value> {
  const release = await new Promise<(() => void) | null>((resolve) => permits.request(client, resolve));
  if (release === null) throw rejection();
  try {
    return await work();
  } finally {
    release();
  }
}
