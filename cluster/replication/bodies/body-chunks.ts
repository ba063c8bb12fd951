/** Reads many stored bodies for a snapshot: loads their chunks together, and then hands them over a few at a time. */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { InvariantError } from '../../../runtime/base/invariant.ts';
import { countPassingBytes } from '../../../runtime/base/memory.ts';
import { CorruptRowError } from '../../../runtime/codec/row.ts';
import {
  type BodyInfo,
  bodyHeadKey,
  bodyInfo,
  bodyKeysOf,
  chunkBytesMax,
  readBody,
} from '../../../runtime/store/body-rows.ts';
import { isAbandonment } from '../../../runtime/store/cold-reads.ts';
import type { ReadableStore } from '../../../runtime/store/layered-store.ts';
import type { BulkScheduler } from '../snapshot/bulk-scheduler.ts';
import { requestBytesMax } from '../snapshot/snapshot-throttle.ts';
import { type BodyPiece, damagedHere, notHere, type WantedBodies } from '../wire/wire.ts';

/** With its last chunk, a step stays below the 256 KiB from which the C library maps new pages for every buffer. */
const stepBytes = 180 * 1024;
const stepChunksMax = 32;

interface Source {
  readonly store: ReadableStore;
  readonly scheduler: BulkScheduler;
}

interface ChunkRequest {
  readonly wanted: WantedBodies;
  readonly bytesMax: number;
  readonly to?: NodeId;
  readonly readPiece?: typeof pieceOf;
}

interface Chunk {
  readonly hash: string;
  readonly offset: number;
  /** Undefined if the head is missing or corrupt. */
  readonly info: BodyInfo | undefined;
}

/**
 * Reads the first `bytesMax` of the wanted bodies, in order.
 * @param take receives one piece for each chunk, or a `noPiece` if it cannot be read
 */
export function readChunks(
  { store, scheduler }: Source,
  { wanted, bytesMax, to, readPiece = pieceOf }: ChunkRequest,
  take: (pieces: readonly BodyPiece[], hasMore: boolean) => void,
): void {
  const keysOf = ({ info, offset }: Chunk) => (info === undefined ? [] : bodyKeysOf(info, offset, chunkBytesMax));
  const step = (chunks: readonly Chunk[], isFirst: boolean): void =>
    scheduler.read({
      to,
      ...(isFirst ? { rows: () => chunks.flatMap(keysOf) } : {}),
      read: () => firstPieces(chunks, (chunk) => readPiece(store, chunk)),
      done: (pieces) => {
        const hasMore = pieces.length < chunks.length;
        scheduler.spend(2 * pieces.length, bytesIn(pieces));
        countPassingBytes(bytesIn(pieces));
        take(pieces, hasMore);
        if (hasMore) step(chunks.slice(pieces.length), false);
      },
    });
  scheduler.read({
    rows: () => wanted.map(([hash]) => bodyHeadKey(hash)),
    read: () => chunksOf(store, wanted, bytesMax),
    done: (chunks) => step(chunks, true),
  });
}

/**
 * Finds the bodies that are stored here and fail a checksum. One that lies in a corrupt page of LMDB is left to the scrub, because
 * replacing it would write to that page and stop the node.
 */
export function findCorrupt(
  source: Source,
  hashes: readonly string[],
  done: (corrupt: ReadonlySet<string>) => void,
): void {
  const corrupt = new Set<string>();
  const offsets = new Map(hashes.map((hash) => [hash, 0]));
  const readPiece: typeof pieceOf = (store, chunk) => {
    try {
      return pieceOf(store, chunk);
    } catch (error) {
      if (isAbandonment(error) || error instanceof InvariantError) throw error;
      return noPiece(chunk.hash, 0);
    }
  };
  const readMore = (): void =>
    readChunks(source, { wanted: [...offsets], bytesMax: requestBytesMax, readPiece }, (pieces, hasMore) => {
      for (const { hash, size, offset, bytes } of pieces) {
        if (size === notHere && offset === damagedHere) corrupt.add(hash);
        if (offset + bytes.byteLength >= size) offsets.delete(hash);
        else if (offsets.has(hash)) offsets.set(hash, offset + bytes.byteLength);
      }
      if (hasMore) return;
      if (offsets.size > 0) readMore();
      else done(corrupt);
    });
  readMore();
}

function chunksOf(store: ReadableStore, wanted: WantedBodies, bytesMax: number): Chunk[] {
  const chunks: Chunk[] = [];
  let bytes = 0;
  for (const [hash, from] of wanted) {
    const info = infoOrNone(store, hash);
    const size = info?.sizeBytes ?? 0;
    for (let offset = from; offset === from || offset < size; offset += chunkBytesMax) {
      chunks.push({ hash, offset, info });
      bytes += Math.max(0, Math.min(chunkBytesMax, size - offset));
      if (bytes >= bytesMax) return chunks;
    }
  }
  return chunks;
}

function firstPieces(chunks: readonly Chunk[], read: (chunk: Chunk) => BodyPiece): BodyPiece[] {
  const pieces: BodyPiece[] = [];
  for (const chunk of chunks) {
    pieces.push(read(chunk));
    if (pieces.length >= stepChunksMax || bytesIn(pieces) >= stepBytes) break;
  }
  return pieces;
}

function pieceOf(store: ReadableStore, { hash, offset, info: known }: Chunk): BodyPiece {
  try {
    const info = known ?? bodyInfo(store, hash);
    if (info === undefined || offset > info.sizeBytes) return noPiece(hash, 0);
    return {
      hash,
      size: info.sizeBytes,
      offset,
      bytes: readBody(store, hash, { offset, length: chunkBytesMax }, info)!,
    };
  } catch (error) {
    if (!isDamage(error)) throw error;
    // The body may have been deleted or repaired since its head was read.
    return known === undefined ? noPiece(hash, damagedHere) : pieceOf(store, { hash, offset, info: undefined });
  }
}

export const bytesIn = (pieces: readonly BodyPiece[]): number =>
  pieces.reduce((sum, { bytes }) => sum + bytes.byteLength, 0);

export const isDamage = (error: unknown): boolean =>
  error instanceof CorruptRowError || error instanceof OperationError;

/** A corrupt head is reported later, when its body is read. */
export function infoOrNone(store: ReadableStore, hash: string): BodyInfo | undefined {
  try {
    return bodyInfo(store, hash);
  } catch (error) {
    if (isDamage(error)) return undefined;
    throw error;
  }
}

export const noPiece = (hash: string, offset: number): BodyPiece => ({
  hash,
  size: notHere,
  offset,
  bytes: new Uint8Array(0),
});
