/** Checks one row or one body. A frame that fails its authentication tag is read as a value that fails these checks. */
import { createHash } from 'node:crypto';
import { CorruptRowError, openRow } from '../../codec/row.ts';
import { needsBytes } from '../body-locations.ts';
import { type BodyInfo, bodyHeadKey, bodyInfo, bodyKeysOf, chunkBytesMax, readBody } from '../body-rows.ts';
import { keyspace, type RowKey } from '../keys.ts';
import type { ReadableStore } from '../layered-store.ts';
import { type RangeOptions, type StoredRow, warmed } from '../store.ts';
import type { Damage } from './damage.ts';
import { type Pace, ScanStoppedError } from './pace.ts';

/** Hashing this much takes less than a millisecond. */
const pieceBytes = 4 * chunkBytesMax;
const client = 'scrub';
const pageRows = 32;
/** A row of the log holds a whole group commit. */
const logPageRows = 1;

/** Returns the result of `read`, or the corruption that it ran into. */
export function orCorrupt<T>(read: () => T): T | CorruptRowError {
  try {
    return read();
  } catch (error) {
    if (error instanceof CorruptRowError) return error;
    throw error;
  }
}

export const isIntactRow = (value: Uint8Array): boolean =>
  !(orCorrupt(() => openRow(value)) instanceof CorruptRowError);

export interface BodyCheck {
  readonly problem: string | null;
  readonly bytes: number;
}

/** A body whose bytes this node does not need has no problem: it is in the object store, or about to be deleted. */
export async function checkBody(store: ReadableStore, hash: string, pace: Pace): Promise<BodyCheck> {
  try {
    return await checkReadableBody(store, hash, pace);
  } catch (error) {
    if (error instanceof ScanStoppedError) throw error;
    // LMDB throws if the header of a page is corrupt. That must not keep the scan from the other bodies.
    return { problem: `it cannot be read (${String(error)})`, bytes: 0 };
  }
}

async function checkReadableBody(store: ReadableStore, hash: string, pace: Pace): Promise<BodyCheck> {
  const head = store.get(bodyHeadKey(hash));
  const headCopy = head === undefined ? undefined : Buffer.from(head);
  const info = orCorrupt(() => bodyInfo(store, hash));
  if (info === undefined || info instanceof CorruptRowError) {
    const problem = info === undefined ? 'it is referenced but not stored' : 'its head row fails its checksum';
    return { problem: needsBytes(store, hash) ? problem : null, bytes: 0 };
  }
  const problem = await contentProblem(store, hash, info, pace);
  if (problem === null) return { problem, bytes: info.sizeBytes };
  // The body may have been deleted, or deleted and stored again, during the pauses.
  const isUnchanged = headCopy?.equals(store.get(bodyHeadKey(hash)) ?? new Uint8Array(0)) === true;
  return { problem: isUnchanged && needsBytes(store, hash) ? problem : null, bytes: info.sizeBytes };
}

async function contentProblem(store: ReadableStore, hash: string, info: BodyInfo, pace: Pace): Promise<string | null> {
  const digest = createHash('sha256');
  for (let offset = 0; offset < info.sizeBytes; offset += pieceBytes) {
    const length = Math.min(pieceBytes, info.sizeBytes - offset);
    // Another thread waits for the disk.
    await warmed(store, bodyKeysOf(info, offset, length), client);
    await pace.spend(length);
    const piece = orCorrupt(() => readBody(store, hash, { offset, length }, info));
    if (piece instanceof CorruptRowError) return 'a chunk is missing or fails its checksum';
    if (piece !== undefined) digest.update(piece);
  }
  return digest.digest('base64url') === hash ? null : 'its bytes do not match its hash';
}

/** Checks again. Returns what is wrong now, or null if the data is intact or gone. */
export async function problemOf(store: ReadableStore, damage: Damage, pace: Pace): Promise<string | null> {
  await pace.spend(0);
  if (damage.kind === 'body') return (await checkBody(store, damage.hash, pace)).problem;
  if (damage.kind === 'range') {
    const page = readPage(store, damage.key);
    return Array.isArray(page) ? null : page.problem;
  }
  const value = store.get(damage.key);
  return value === undefined || isIntactRow(value) ? null : 'it fails its checksum';
}

const pageOf = (start: RowKey, end: RowKey): RangeOptions => ({
  start,
  end,
  limit: start.startsWith(keyspace.log) ? logPageRows : pageRows,
});

export const loadPage = (store: ReadableStore, start: RowKey, end: RowKey): Promise<void> =>
  warmed(store, [pageOf(start, end)], client);

/** Loads the first piece of several bodies at once, because most bodies are small and lie far apart. */
export function loadBodies(store: ReadableStore, hashes: readonly string[]): Promise<void> {
  const keys = hashes.flatMap((hash) => {
    try {
      const info = bodyInfo(store, hash);
      return info === undefined ? [] : bodyKeysOf(info, 0, chunkBytesMax);
    } catch {
      // `checkBody` reports it.
      return [];
    }
  });
  return warmed(store, keys, client);
}

/** Reads the next rows of the keyspace of `start`. */
export function readPage(
  store: ReadableStore,
  start: RowKey,
  end = `${start.charAt(0)}\x01` as RowKey,
): StoredRow[] | { readonly problem: string } {
  try {
    const rows = store.range(pageOf(start, end));
    // A corrupt key could send the scan backwards, and so keep it from ever ending.
    const last = rows.at(-1);
    return last !== undefined && last.key < start ? { problem: 'the keys of the database are out of order' } : rows;
  } catch (error) {
    // LMDB throws if the header of a page is corrupt.
    return { problem: String(error) };
  }
}
