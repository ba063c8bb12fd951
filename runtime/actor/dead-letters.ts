/** Notices that failed permanently. They are kept with their bodies until an operator retries or drops them. */
import type { ErrorData } from '../base/errors.ts';
import type { ShardId } from '../base/ids.ts';
import { encodeRow } from '../codec/row.ts';
import { after, below, keyParts, keyspace, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import { noticeDamaged } from './codes.ts';
import { damagedNotice, decodeIfIntact } from './damaged-rows.ts';
import type { BodyHold, WriteSet } from './log.ts';
import type { StoredNotice } from './outbox.ts';
import { runtimeRowVersion } from './turn.ts';
import type { ShardTime } from './shard-state.ts';

export interface DeadLetter {
  readonly notice: StoredNotice;
  readonly error: ErrorData;
  readonly atMs: number;
}

export interface ListedDeadLetter extends DeadLetter {
  readonly shard: number;
  /** With the shard, its name. */
  readonly index: number;
}

/** Rows that are in memory together: each may be large. */
const readAtOnce = 16;

function holdsOf(shard: number, index: number, notice: StoredNotice, held: boolean): BodyHold[] {
  return notice.bodies.map(({ hash }) => ({ hash, owner: [shard, '', 'deadLetter', String(index)], held }));
}

export function deadLetterEntry(
  shard: ShardId,
  index: number,
  { entryMs: timeMs, nowMs }: Pick<ShardTime, 'entryMs' | 'nowMs'>,
  notice: StoredNotice,
  error: ErrorData,
): WriteSet {
  const letter: DeadLetter = { notice, error, atMs: nowMs };
  return {
    timeMs,
    rows: [{ key: rowKey([keyspace.deadLetter, shard, index]), value: encodeRow(runtimeRowVersion, letter) }],
    holds: holdsOf(shard, index, notice, true),
    bodies: [],
  };
}

/** What removes a dead letter: part of the entry that retried it with success, or an entry of its own. */
export function deadLetterRemoval(letter: ListedDeadLetter): Pick<WriteSet, 'rows' | 'holds'> {
  return {
    rows: [{ key: rowKey([keyspace.deadLetter, letter.shard, letter.index]), value: null }],
    holds: holdsOf(letter.shard, letter.index, letter.notice, false),
  };
}

/** @param shards only these; left out: all */
export const listDeadLetters = (
  store: ReadableStore,
  limit: number,
  shards?: ReadonlySet<number>,
): ListedDeadLetter[] => [...deadLetters(store, limit, shards)];

/** As an operator is told of them: without what the notices say, of which each may be a megabyte. */
export function describeDeadLetters(store: ReadableStore, limit: number, shards?: ReadonlySet<number>) {
  return Array.from(deadLetters(store, limit, shards), ({ notice: { kind, key, notice }, ...letter }) => {
    return { ...letter, notice: { kind, key, notice: { kind: notice.kind } } };
  });
}

function* deadLetters(store: ReadableStore, limit: number, shards?: ReadonlySet<number>): Iterable<ListedDeadLetter> {
  const prefixes = shards === undefined ? [[]] : [...shards].sort((a, b) => a - b).map((shard) => [shard]);
  let left = limit;
  for (const prefix of prefixes) {
    const { start, end } = below(rowKey([keyspace.deadLetter, ...prefix]));
    for (let from = start; left > 0; ) {
      const wanted = Math.min(left, readAtOnce);
      const rows = store.range({ start: from, end, limit: wanted });
      for (const { key, value } of rows) {
        const [, shard, index] = keyParts(key) as [string, number, number];
        yield { shard, index, ...letterOf(shard, index, value) };
      }
      left -= rows.length;
      if (rows.length < wanted) break;
      from = after(rows.at(-1)!.key);
    }
  }
}

export function findDeadLetter(store: ReadableStore, shard: number, index: number): ListedDeadLetter | undefined {
  const bytes = store.get(rowKey([keyspace.deadLetter, shard, index]));
  return bytes === undefined ? undefined : { shard, index, ...letterOf(shard, index, bytes) };
}

/** One that has rotted can still be dropped. */
function letterOf(shard: number, index: number, bytes: Uint8Array): DeadLetter {
  const place = `${shard}.${index}`;
  return (
    decodeIfIntact<DeadLetter>(bytes, () => undefined) ?? {
      notice: damagedNotice(place),
      error: noticeDamaged(place).data,
      atMs: 0,
    }
  );
}

/** More than so many are not counted one by one for `status`. */
export const deadLettersCountedMax = 1_000;

/** Counts the dead letters of some shards without decoding them, up to `deadLettersCountedMax`. */
export function countDeadLetters(store: ReadableStore, isCounted: (shard: ShardId) => boolean): number {
  const { start, end } = below(rowKey([keyspace.deadLetter]));
  let count = 0;
  for (let from = start; count < deadLettersCountedMax; ) {
    const [row] = store.range({ start: from, end, limit: 1 });
    if (row === undefined) break;
    const [, shard] = keyParts(row.key) as [string, ShardId];
    if (isCounted(shard)) count++;
    from = isCounted(shard) ? after(row.key) : below(rowKey([keyspace.deadLetter, shard])).end;
  }
  return count;
}
