/**
 * The batch format of early single-node versions: row version 1, with a whole group commit in one row.
 *
 * It is only read, when an old data directory is opened. Compaction deletes these batches like any others.
 */
import { logIndex, type ShardId, shardId, term } from '../../../runtime/base/ids.ts';
import type { BodyHold } from '../../../runtime/actor/log.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import type { KeptEntry } from '../hosted-group.ts';
import { Payload } from './payload.ts';
import { opsOf, type StoredOps } from './stored-ops.ts';

export const legacyVersion = 1;

/** `hashes` lists the bodies that the entry references. */
export type LegacyEntry = readonly [
  shard: number,
  term: number,
  index: number,
  timeMs: number,
  rows: StoredOps,
  holds: readonly BodyHold[],
  hashes: readonly string[],
];

export interface LegacyBatch {
  readonly entries: readonly LegacyEntry[];
  /** Body references and garbage candidates that result from the entries. */
  readonly bodyRows: StoredOps;
}

/** Returns all changes of a batch in order. In this format a written batch is also committed. */
export function legacyOps({ entries, bodyRows }: LegacyBatch): StoreOp[] {
  return [...entries.flatMap(([, , , , rows]) => opsOf(rows)), ...opsOf(bodyRows)];
}

export function legacyPayload([, , , timeMs, rows, holds, hashes]: LegacyEntry): Payload {
  return new Payload({ timeMs, rows: opsOf(rows), holds, bodies: [] }, hashes);
}

/** Converts the entry to the current in-memory form. Its payload stays on disk. */
export function keptOfLegacy(entry: LegacyEntry, batch: number): readonly [ShardId, KeptEntry] {
  const [shard, at, index, timeMs, , , hashes] = entry;
  const { rowBytes, sum } = legacyPayload(entry);
  const kept: KeptEntry = {
    term: term(at),
    index: logIndex(index),
    // This format has only one term, and the first entry has no predecessor.
    previousTerm: term(index > 1 ? at : 0),
    kind: 'data',
    bytes: rowBytes,
    timeMs,
    hashes,
    configuration: null,
    sum,
    batch,
    payload: null,
    pendingBytes: 0,
  };
  return [shardId(shard), kept];
}
