/** The names of the counts, and their running totals. */

export const countNames = [
  'log entries',
  'rows applied',
  'rows journaled',
  'rows checkpointed',
  'bytes journaled',
  'journal syncs',
  'checkpoint writes',
  'encodes',
  'bytes encoded',
  'decodes',
  'body hashes',
  'body compressions',
  'row compressions',
  'mesh messages',
  'frames',
  'socket writes',
  'mesh bytes, bodies',
  'mesh bytes, other',
  'thread messages',
] as const;

export type CountName = (typeof countNames)[number];

/** The keys are count names, and `<count name>: <kind>` for the parts of a count. */
export type Counts = ReadonlyMap<string, number>;

export function sumOf(all: Iterable<Counts>): Counts {
  const sums = new Map<string, number>();
  for (const counts of all) for (const [key, count] of counts) sums.set(key, (sums.get(key) ?? 0) + count);
  return sums;
}

export class Tally {
  #counts = new Map<string, number>();

  add(name: CountName, by = 1): void {
    this.#add(name, by);
  }

  /** Adds one to the count and to its part of this kind. */
  addKind(name: CountName, kind: string): void {
    this.#add(name, 1);
    this.#add(`${name}: ${kind}`, 1);
  }

  /** Returns the totals since the last call. */
  take(): Counts {
    const counts = this.#counts;
    this.#counts = new Map();
    return counts;
  }

  #add(key: string, by: number): void {
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + by);
  }
}
