/**
 * Boot records ("marks"): a disk's history of starts, which exposes an empty or restored disk under a known name.
 *
 * A record `(number, nonce)` is added at each start and periodically. Peers remember the latest one. A restored disk lacks it
 * or, if it has been started since, has a different nonce for that number.
 *
 * Guarantees: a record is durable before it is announced. Numbers have no gaps, and the list is bounded.
 * Leaves to others: checking records (`../mesh/boot-record.ts`), remembering them (`../membership/metadata/`).
 */
import { randomText } from '../../runtime/base/ids.ts';
import type { Random } from '../../runtime/base/random.ts';
import { decodeRow, encodeRow } from '../../runtime/codec/row.ts';
import { keyspace, rowKey } from '../../runtime/store/keys.ts';
import type { Store } from '../../runtime/store/store.ts';
import type { Mark } from '../membership/metadata/protocol.ts';
import { marksDamaged } from './codes.ts';

/** A peer that was away for more marks than these believes. */
export const marksKeptMax = 1_000;
const rowVersion = 1;
const marksKey = rowKey([keyspace.meta, 'marks']);
/** 80 bits of chance. */
const nonceCharacters = 16;

interface MarksRow {
  readonly incarnation: number;
  /** Newest first: `[number, nonce]`. */
  readonly marks: readonly (readonly [number, string])[];
}

export interface Marks {
  /** How often this disk was started: 1, 2, 3 … */
  readonly incarnation: number;
  /** Newest first. */
  marks(): readonly Mark[];
  current(): Mark;
  /** Makes one more; it is durable when this settles. */
  next(): Promise<Mark>;
}

/** Counts this start. What it returns is durable. @throws {OperationError} `marksDamaged` */
export async function openMarks(store: Pick<Store, 'get' | 'write'>, random: Random): Promise<Marks> {
  const before = readMarks(store);
  const incarnation = before.incarnation + 1;
  let marks = before.marks;
  let writing: Promise<unknown> = Promise.resolve();

  const write = async (): Promise<Mark> => {
    const mark = { number: (marks[0]?.number ?? 0) + 1, nonce: randomText(random, nonceCharacters) };
    const after = [mark, ...marks.slice(0, marksKeptMax - 1)];
    const row: MarksRow = { incarnation, marks: after.map(({ number, nonce }) => [number, nonce]) };
    await store.write([{ key: marksKey, value: encodeRow(rowVersion, row) }]);
    marks = after;
    return mark;
  };
  // One after another: two at a time would be given the same number.
  const next = (): Promise<Mark> => {
    const made = writing.then(write);
    // Whoever asked hears of a failure; the next one finds a store that refuses too.
    writing = made.catch(() => undefined);
    return made;
  };

  await next();
  return {
    incarnation,
    marks: () => marks,
    current: () => marks[0] as Mark,
    next,
  };
}

/** Whether this disk was started before. */
export const hasMarks = (store: Pick<Store, 'has'>): boolean => store.has(marksKey);

export function readMarks(store: Pick<Store, 'get'>): {
  readonly incarnation: number;
  readonly marks: readonly Mark[];
} {
  const bytes = store.get(marksKey);
  if (bytes === undefined) return { incarnation: 0, marks: [] };
  try {
    const { incarnation, marks } = decodeRow(bytes).value as MarksRow;
    return { incarnation, marks: marks.map(([number, nonce]) => ({ number, nonce })) };
  } catch (cause) {
    // Going on without them would look like an empty disk to all others: better to say so here.
    throw marksDamaged(cause);
  }
}
