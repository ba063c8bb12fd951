/**
 * Sets of sequence numbers or UIDs (RFC 9051 §9 sequence-set), kept as ranges and never expanded: `1:4294967295` costs
 * what `1` costs.
 *
 * Leaves to others: which messages there are (`mirror/`), and what `$` stands for (RFC 5182), which a session knows.
 */
import { BadSyntax, shown } from '../../../mail/bad-syntax.ts';

/** Both ends belong to it; the lower first. */
export type Range = readonly [from: number, to: number];

export interface SequenceSet {
  /** `$`: the result of the last SEARCH that saved one. Then `ranges` is empty. */
  readonly isSaved: boolean;
  /** As the client sent them. `*` is `lastOne`. */
  readonly ranges: readonly Range[];
}

/** Stands for `*`: the largest number in use. */
export const lastOne = Number.POSITIVE_INFINITY;

const numberMax = 0xffff_ffff;

/** @throws {BadSyntax} */
export function parseSequenceSet(text: string): SequenceSet {
  if (text === '$') return { isSaved: true, ranges: [] };
  return { isSaved: false, ranges: text.replace(/,$/, '').split(',').map(parseRange) };
}

/**
 * What a set means where the largest number in use is `largest`: sorted, without overlaps, `*` replaced. `9:*` with a
 * largest of 5 is 5:9 (RFC 9051 §9), so ranges may reach beyond `largest`. Empty when nothing is in use: then no number is right.
 */
export function resolveSequenceSet(set: SequenceSet, largest: number): readonly Range[] {
  if (largest === 0) return [];
  const ranges = set.ranges.map(([from, to]): Range => {
    const a = from === lastOne ? largest : from;
    const b = to === lastOne ? largest : to;
    return a <= b ? [a, b] : [b, a];
  });
  return mergeRanges(ranges);
}

/** Sorted, overlaps and neighbours made one. */
export function mergeRanges(ranges: readonly Range[]): readonly Range[] {
  if (ranges.length < 2) return ranges;
  const sorted = [...ranges].sort((a, b) => a[0] - b[0]);
  const merged: Range[] = [];
  let [from, to] = sorted[0]!;
  for (const range of sorted) {
    if (range[0] > to + 1) {
      merged.push([from, to]);
      [from, to] = range;
    } else if (range[1] > to) to = range[1];
  }
  merged.push([from, to]);
  return merged;
}

/** @param ranges sorted and without overlaps, as `mergeRanges` gives them */
export function hasNumber(ranges: readonly Range[], number: number): boolean {
  let low = 0;
  let high = ranges.length - 1;
  while (low <= high) {
    const middle = (low + high) >> 1;
    const [from, to] = ranges[middle]!;
    if (number < from) high = middle - 1;
    else if (number > to) low = middle + 1;
    else return true;
  }
  return false;
}

/** The ranges that growing numbers make. @param numbers each larger than the one before */
export function rangesOf(numbers: Iterable<number>): readonly Range[] {
  const ranges: Range[] = [];
  let from = -1;
  let to = -1;
  for (const number of numbers) {
    if (number !== to + 1 || from === -1) {
      if (from !== -1) ranges.push([from, to]);
      from = number;
    }
    to = number;
  }
  if (from !== -1) ranges.push([from, to]);
  return ranges;
}

/** `1:5,7`. Empty for none, which no response may hold: the caller leaves it out. */
export function formatRanges(ranges: readonly Range[]): string {
  return ranges.map(([from, to]) => (from === to ? `${from}` : `${from}:${to}`)).join(',');
}

function parseRange(text: string): Range {
  const colon = text.indexOf(':');
  if (colon === -1) {
    const number = parseNumber(text);
    return [number, number];
  }
  const a = parseNumber(text.slice(0, colon));
  const b = parseNumber(text.slice(colon + 1));
  return a <= b ? [a, b] : [b, a];
}

function parseNumber(text: string): number {
  if (text === '*') return lastOne;
  const number = /^\d{1,10}$/.test(text) ? Number(text) : 0;
  if (number === 0 || number > numberMax)
    throw new BadSyntax(`Invalid sequence set ${shown(text)}; expected numbers from 1 to ${numberMax} or *`);
  return number;
}
