/** Orders the results of a search. Numbers are sorted in linear time, and texts by their rank among the distinct texts. */
import { refused } from '../../../../runtime/base/errors.ts';
import type { OrderFacts } from '../order-facts.ts';
import type { FolderSearch } from './folder-search.ts';
import type { SearchRun } from './run.ts';
import { runSteps, sorted, type Steps, visitAll } from './steps.ts';

type NumberKey = 'arrival' | 'date' | 'size';

export interface SortCriterion {
  readonly key: NumberKey | 'subject' | 'from' | 'to' | 'cc' | 'displayFrom' | 'displayTo';
  readonly isReverse: boolean;
}

export type ThreadFacts = Pick<OrderFacts, 'uid' | 'date' | 'subject' | 'isReply' | 'id' | 'references'>;

/** The texts and the thread tree of this many messages fit in half of a worker's heap. */
const textMessagesMax = 300_000;
/** A thread runs one larger request at a time. */
const smallMessagesMax = 10_000;
const radix = 2 ** 13;
const itemsPerStep = 32_768;

export const isNumberKey = (key: string): key is NumberKey => key === 'arrival' || key === 'date' || key === 'size';

/** Messages that are equal by all criteria keep their order, also under REVERSE (RFC 5256 §3). */
export async function sortPositions(
  folder: FolderSearch,
  found: Uint32Array,
  criteria: readonly SortCriterion[],
): Promise<Uint32Array> {
  const keys = criteria.map(({ key }) => key);
  const textColumns = keys.flatMap((key) => (isNumberKey(key) ? [] : [`order.${key}` as const]));
  const sort = async (): Promise<Uint32Array> => {
    const { numbers, strings } = await folder.columns(found, keys.filter(isNumberKey), textColumns);
    const rest = (): Promise<void> => folder.run.rest();
    let order = found;
    for (const { key, isReverse } of criteria.toReversed()) {
      const values = isNumberKey(key) ? numbers[key] : await runSteps(ranksOf(strings[`order.${key}`], order), rest);
      order = await runSteps(radixSorted(order, values, isReverse), rest);
    }
    return order;
  };
  return await (textColumns.length === 0 ? sort() : withTexts(folder.run, found.length, sort));
}

/** Runs `arrange` on the facts of the messages, in UID order. */
export function arrangeThreads<Result>(
  folder: FolderSearch,
  found: Uint32Array,
  arrange: (messages: readonly ThreadFacts[]) => Steps<Result>,
): Promise<Result> {
  return withTexts(folder.run, found.length, async () => {
    const { numbers, strings } = await folder.columns(
      found,
      ['date', 'isReply'],
      ['order.subject', 'order.id', 'order.references'],
    );
    const rest = (): Promise<void> => folder.run.rest();
    const messages: ThreadFacts[] = [];
    const add = (at: number): void => {
      if (Number.isNaN(numbers.date[at])) return;
      messages.push({
        uid: folder.view.uids[at]!,
        date: numbers.date[at]!,
        isReply: numbers.isReply[at] === 1,
        subject: strings['order.subject'][at] ?? '',
        id: strings['order.id'][at] ?? null,
        references: strings['order.references'][at] ?? '',
      });
    };
    await runSteps(visitAll(found, add), rest);
    return await runSteps(arrange(messages), rest);
  });
}

export async function withTexts<Result>(run: SearchRun, count: number, work: () => Promise<Result>): Promise<Result> {
  if (count > textMessagesMax) {
    const problem = `Cannot thread or sort by text ${count} messages: the limit is ${textMessagesMax}.`;
    throw refused('tooManyToSort', `${problem} Narrow the search, or sort by ARRIVAL, DATE or SIZE`);
  }
  return await (count <= smallMessagesMax ? work() : run.withPermit('order', work));
}

export function* ranksOf(texts: readonly (string | null)[], positions: Uint32Array): Steps<Float64Array> {
  const rankOf = new Map<string | null, number>();
  yield* visitAll(positions, (at) => rankOf.set(texts[at] ?? null, Number.NaN));
  const distinct = [...rankOf.keys()].filter((text) => text !== null);
  let rank = 0;
  yield* visitAll(yield* sorted(distinct, (a, b) => (a < b ? -1 : 1)), (text) => rankOf.set(text, rank++));
  const ranks = new Float64Array(texts.length);
  yield* visitAll(positions, (at) => (ranks[at] = rankOf.get(texts[at] ?? null)!));
  return ranks;
}

/** A stable sort of positions by their integer values. Positions whose value is NaN are dropped. */
export function* radixSorted(positions: Uint32Array, values: Float64Array, isReverse: boolean): Steps<Uint32Array> {
  const bounds = Float64Array.of(Infinity, -Infinity);
  yield* inSteps(positions, (some) => widen(bounds, some, values));
  const [min = 0, max = 0] = bounds;
  if (Number.isNaN(min))
    return yield* radixSorted(
      positions.filter((at) => !Number.isNaN(values[at])),
      values,
      isReverse,
    );
  const digits = new Uint16Array(values.length);
  let order = positions;
  for (let unit = 1; unit <= max - min; unit *= radix) {
    const starts = new Uint32Array(radix + 1);
    const pass = { values, digits, starts, origin: isReverse ? max : min, factor: (isReverse ? -1 : 1) / unit };
    // `positions` is usually ascending, so the values are read in sequence.
    yield* inSteps(positions, (some) => countDigits(some, pass));
    sumUp(starts);
    const next = new Uint32Array(order.length);
    yield* inSteps(order, (some) => distribute(some, digits, starts, next));
    order = next;
  }
  return order;
}

interface RadixPass {
  readonly values: Float64Array;
  readonly digits: Uint16Array;
  readonly starts: Uint32Array;
  readonly origin: number;
  readonly factor: number;
}

function* inSteps(positions: Uint32Array, work: (some: Uint32Array) => void): Steps<void> {
  for (let from = 0; from < positions.length; from += itemsPerStep) {
    work(positions.subarray(from, from + itemsPerStep));
    yield;
  }
}

function widen(bounds: Float64Array, positions: Uint32Array, values: Float64Array): void {
  for (let i = 0; i < positions.length; i++) {
    const value = values[positions[i]!]!;
    if (value >= bounds[0]! && value <= bounds[1]!) continue;
    bounds[0] = Math.min(bounds[0]!, value);
    bounds[1] = Math.max(bounds[1]!, value);
  }
}

function countDigits(positions: Uint32Array, { values, digits, starts, origin, factor }: RadixPass): void {
  for (let i = 0; i < positions.length; i++) {
    const at = positions[i]!;
    const digit = ((values[at]! - origin) * factor) & (radix - 1);
    digits[at] = digit;
    starts[digit + 1]!++;
  }
}

function sumUp(counts: Uint32Array): void {
  for (let i = 1; i < counts.length; i++) counts[i]! += counts[i - 1]!;
}

function distribute(positions: Uint32Array, digits: Uint16Array, starts: Uint32Array, target: Uint32Array): void {
  for (let i = 0; i < positions.length; i++) {
    const at = positions[i]!;
    target[starts[digits[at]!]!++] = at;
  }
}
