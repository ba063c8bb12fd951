/**
 * The occurrences that a master gives by itself, without its exclusions and overrides. One search can be as slow as expanding the
 * entire rule, so all versions and copies of a meeting share one walk through it.
 */
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import { type Component, componentsOf, linesOf } from '../../mail/calendar/content-lines.ts';
import { allTime, eachOccurrence, listedDates, type Occurrence, rulesOf } from '../../mail/calendar/occurrences.ts';
import { keyOf, Series } from '../../mail/calendar/series.ts';

export const timeNames: readonly string[] = ['DTSTART', 'DTEND', 'DUE', 'DURATION', 'RRULE', 'RDATE'];

const walks = new LruCache<string, RegularDates>(4);

export class RegularDates {
  readonly isEndless: boolean;
  readonly #walk: Generator<Occurrence | null>;
  readonly #keys: number[] = [];
  readonly #found = new Map<number, Occurrence>();
  /** The listed dates come first, and then those of the rule in order. */
  readonly #unorderedCount: number;
  #hasEnded = false;

  private constructor(series: Series) {
    const rules = rulesOf(series.master!, 'RRULE');
    this.isEndless = rules.some((rule) => !/COUNT=|UNTIL=/i.test(rule));
    this.#walk = eachOccurrence(series, allTime, null);
    this.#unorderedCount = rules.length > 1 ? Infinity : listedDates(series, 'RDATE').length;
  }

  static of(calendar: Component, { name, properties }: Component): RegularDates {
    const master = { name, properties: properties.filter((each) => timeNames.includes(each.name)), components: [] };
    const bare = { name: calendar.name, properties: [], components: [...componentsOf(calendar, 'VTIMEZONE'), master] };
    const signature = linesOf(bare).join('\n');
    const dates = walks.get(signature) ?? new RegularDates(new Series(bare));
    walks.set(signature, dates);
    return dates;
  }

  find(key: number): Occurrence | undefined {
    const hasPassed = (): boolean => this.#keys.length > this.#unorderedCount && this.#keys.at(-1)! >= key;
    while (!this.#found.has(key) && !hasPassed()) if (!this.#step()) break;
    return this.#found.get(key);
  }

  *entries(): Generator<[key: number, Occurrence]> {
    for (let at = 0; at < this.#keys.length || this.#step(); at++) {
      const key = this.#keys[at]!;
      yield [key, this.#found.get(key)!];
    }
  }

  /** Returns false at the end of the series, and at the limit of its expansion. */
  #step(): boolean {
    const next = this.#hasEnded ? null : (this.#walk.next().value as Occurrence | null | undefined);
    if (next == null) {
      this.#hasEnded = true;
      return false;
    }

    this.#keys.push(keyOf(next.start));
    this.#found.set(keyOf(next.start), next);
    return true;
  }
}
