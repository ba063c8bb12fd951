/**
 * Reads the state of a shard in parts. Each part starts at a cursor, so nothing is held between parts.
 *
 * A cursor is a keyspace number and the last key read. Body references come last and are located through
 * `../bodies/shard-bodies.ts`, which must be ready first.
 */
import type { NodeId, ShardId } from '../../../runtime/base/ids.ts';
import { after, below, type KeyPart, keyParts, keyspace, type RowKey, rowKey } from '../../../runtime/store/keys.ts';
import type { LayeredStore, ReadableStore } from '../../../runtime/store/layered-store.ts';
import { type RangeOptions, rangeUpTo, type StoredRow } from '../../../runtime/store/store.ts';
import { entryKeyspaces } from '../log/payload.ts';
import { shardIn, type ShardBodies, shareBefore } from '../bodies/shard-bodies.ts';
import type { BulkScheduler } from './bulk-scheduler.ts';

/** One for each of `entryKeyspaces`, and then for the references. Nodes of different versions exchange them. */
const letters = 'abcdefghikj';
const referencePhase = entryKeyspaces.length;
/** A part is read, and written, in one step of a few milliseconds. */
export const partBytesMax = 256 * 1024;
export const partRowsMax = 100;
/** The parts that answer one request. */
export const partsPerRequest = 24;
/** The parts of one shard that may wait to become durable. */
export const partsPerBatch = 8;
/** References of a body that are read at once: most have a few. */
const ownersAtOnce = 64;

/** Whether it may be where a copy stands; from a peer. */
export const isCursor = (cursor: string): boolean => cursor !== '' && letters.includes(cursor.charAt(0));

const at = (phase: number, key: RowKey): string => letters.charAt(phase) + key;

/** Estimates the part of a shard's references that lies before the cursor, from 0 to 1. */
export const referenceShareAt = (cursor: string | null): number =>
  cursor?.charAt(0) === letters.charAt(referencePhase) ? shareBefore(cursor.slice(1)) : 0;

interface Row {
  readonly key: RowKey;
  readonly value: Uint8Array | null;
}

export interface StatePart<R extends Row> {
  readonly rows: readonly R[];
  readonly next: string;
  readonly isLast: boolean;
}

type Read<R extends Row> = (options: RangeOptions) => readonly R[];

export interface StateSource {
  readonly store: LayeredStore;
  readonly shardBodies: Pick<ShardBodies, 'next'>;
}

/** What is there, to be given. */
export const readPart = (
  { store, shardBodies }: { readonly store: ReadableStore; readonly shardBodies: Pick<ShardBodies, 'next'> },
  shard: ShardId,
  cursor: string | null,
): StatePart<StoredRow> => partOf((options) => store.range(options), shardBodies, shard, cursor);

/** All keys that may come to light again, to be taken away. */
export const readKnown = ({ store, shardBodies }: StateSource, shard: ShardId, cursor: string | null): StatePart<Row> =>
  partOf((options) => store.knownKeys(options).map((key) => ({ key, value: null })), shardBodies, shard, cursor);

export interface PartSource {
  readonly store: LayeredStore;
  readonly shardBodies: ShardBodies;
  readonly scheduler: BulkScheduler;
}

interface PartRequest {
  readonly shard: ShardId;
  readonly cursor: string | null;
  /** The number of rows in the previous part. If they were few, they were large, and few are loaded ahead. */
  readonly lastRows: number;
  /** The node to which the part is sent. */
  readonly to?: NodeId;
}

/** Runs `readPart` or `readKnown` without blocking the thread, and calls `done` in the same step. */
export function loadPart<R extends Row>(
  source: PartSource,
  read: (source: StateSource, shard: ShardId, cursor: string | null) => StatePart<R>,
  request: PartRequest,
  done: (part: StatePart<R>) => void,
): void {
  const { shardBodies, scheduler } = source;
  const { shard, cursor, to } = request;
  // The index may expire while the step waits.
  shardBodies.whenKnown(() =>
    scheduler.read({
      to,
      rows: () => (shardBodies.isKnown ? rangesOf(shardBodies, request) : []),
      read: () => (shardBodies.isKnown ? read(source, shard, cursor) : null),
      done: (part) => (part === null ? loadPart(source, read, request, done) : done(part)),
    }),
  );
}

/** Returns the ranges that a part will probably read. */
function rangesOf(shardBodies: ShardBodies, { shard, cursor, lastRows }: PartRequest): RangeOptions[] {
  const [phase, last] = placeOf(shard, cursor);
  if (phase < referencePhase) {
    const { start, end } = below(rowKey([entryKeyspaces[phase]!, shard]));
    return [{ start: last === '' ? start : after(last), end, limit: Math.min(partRowsMax, 2 * lastRows) + 8 }];
  }

  const ranges: RangeOptions[] = [];
  let place = shardBodies.next(shard, last === '' ? references.start : after(last));
  for (; place !== null && ranges.length < partRowsMax; place = shardBodies.next(shard, place.end)) {
    ranges.push({ ...place, limit: ownersAtOnce });
  }
  return ranges;
}

function partOf<R extends Row>(
  read: Read<R>,
  shardBodies: Pick<ShardBodies, 'next'>,
  shard: ShardId,
  cursor: string | null,
): StatePart<R> {
  let [phase, last] = placeOf(shard, cursor);
  const rows: R[] = [];
  let bytes = 0;
  for (; phase < referencePhase; phase++) {
    const all = below(rowKey([entryKeyspaces[phase]!, shard]));
    const start = last === '' ? all.start : after(last);
    // The longest rows are megabytes: few at a time.
    for (const row of rangeUpTo(partBytesMax, read, { start, end: all.end, limit: partRowsMax }).rows) {
      rows.push(row);
      bytes += row.key.length + (row.value?.byteLength ?? 0);
      last = row.key;
      if (bytes >= partBytesMax || rows.length >= partRowsMax) return { rows, next: at(phase, last), isLast: false };
    }
    last = '' as RowKey;
  }
  if (rows.length > 0) return { rows, next: at(referencePhase, last), isLast: false };
  return referencesOf(read, shardBodies, shard, last);
}

/** Where a cursor stands. That of another shard says nothing of this one: what lies between them is of neither. */
function placeOf(shard: ShardId, cursor: string | null): [phase: number, last: RowKey] {
  const phase = letters.indexOf(cursor?.charAt(0) ?? '');
  const last = (cursor?.slice(1) ?? '') as RowKey;
  const isOwn =
    last === '' || phase >= referencePhase || last.startsWith(`${rowKey([entryKeyspaces[phase]!, shard])}\0`);
  return isOwn ? [phase, last] : [0, '' as RowKey];
}

const references = below(rowKey([keyspace.bodyReference]));

function referencesOf<R extends Row>(
  read: Read<R>,
  shardBodies: Pick<ShardBodies, 'next'>,
  shard: ShardId,
  last: RowKey,
): StatePart<R> {
  const rows: R[] = [];
  let from = last === '' ? references.start : after(last);
  for (let looks = 0; looks < partRowsMax && rows.length < partRowsMax; looks++) {
    const place = shardBodies.next(shard, from);
    if (place === null) return { rows, next: at(referencePhase, from), isLast: true };
    const found = read({ ...place, limit: ownersAtOnce });
    for (const row of found) if (shardIn(row.key) === shard) rows.push(row);
    from = found.length < ownersAtOnce ? place.end : behind(found.at(-1)!.key, shard);
  }
  return { rows, next: at(referencePhase, from), isLast: false };
}

/** A body that many need: on to those of the shard, or past the rest. */
function behind(key: RowKey, shard: ShardId): RowKey {
  const hash = keyParts(key)[1]!;
  const own = below(rowKey([keyspace.bodyReference, hash, shard]));
  if (key < own.start) return own.start;
  return key < own.end ? after(key) : below(rowKey([keyspace.bodyReference, hash])).end;
}

/** Behind the last row of any state: what is read from here on is empty, and says where the leader is. */
export const behindAll = at(referencePhase, `${references.start}\xff` as RowKey);

export interface Reference {
  readonly hash: string;
  readonly owner: readonly KeyPart[];
}

/** Who needs which body, if that is what the row says; a body's head is in the same keyspace. */
export function referenceOf(key: RowKey): Reference | null {
  if (!key.startsWith(`${keyspace.bodyReference}\0`)) return null;
  const [, hash, ...owner] = keyParts(key);
  return owner.length === 0 ? null : { hash: hash as string, owner };
}

/** Whether a row from a peer may be one of this shard's state. */
export function isRowOf(shard: ShardId, key: RowKey): boolean {
  const space = entryKeyspaces.find((letter) => key.startsWith(letter));
  return space === undefined ? referenceOf(key)?.owner[0] === shard : key.startsWith(`${rowKey([space, shard])}\0`);
}
