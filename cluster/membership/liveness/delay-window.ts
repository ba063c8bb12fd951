/** The most recent delays of one kind, kept in order of size so that a quantile costs no sorting. */

export class DelayWindow {
  readonly #sizeMax: number;
  readonly #byAge: number[] = [];
  readonly #descending: number[] = [];

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  add(delayMs: number): void {
    if (this.#byAge.length === this.#sizeMax) {
      this.#descending.splice(this.#descending.lastIndexOf(this.#byAge.shift() as number), 1);
    }
    this.#byAge.push(delayMs);
    this.#descending.splice(this.#descending.findLastIndex((other) => other >= delayMs) + 1, 0, delayMs);
  }

  /** Null while the window is empty. Of two middle values it is the smaller one. */
  get medianMs(): number | null {
    return this.#descending[this.#descending.length >> 1] ?? null;
  }

  get smallestMs(): number {
    return this.#descending.at(-1) ?? 0;
  }

  /** The third largest delay, so that one or two outliers count for nothing. */
  get repeatedMs(): number {
    return this.#descending[2] ?? 0;
  }

  /** The 90th percentile, and at most `repeatedMs`. */
  get frequentMs(): number {
    return this.#descending[Math.max(2, Math.floor(this.#descending.length / 10))] ?? 0;
  }
}
