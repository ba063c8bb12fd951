/**
 * Reads this node's bodies by their numbers, so that a backup passes over the file in order.
 *
 * Nothing is verified, and a number may belong to another body by the time it is read. The caller must check each hash.
 */
import { countPassingBytes } from '../base/memory.ts';
import { OperationError } from '../base/errors.ts';
import { CorruptRowError } from '../codec/row.ts';
import { bodyHeadKey, bodyInfo, bodyKey } from '../store/body-rows.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { FramedStore } from '../store/sealing/framed-store.ts';
import { type RangeOptions, type StoreRead, warmed } from '../store/store.ts';
import { coreMethod } from '../threads/core-method.ts';

export type BodyPlace = [number: number, sizeBytes: number];
export type ChunkPlace = readonly [number: number, chunk: number, sizeBytes: number];

export const storedBodies = {
  /** Returns null for a body that this node does not store. */
  locate: coreMethod<readonly string[], (BodyPlace | null)[]>('locateBodies'),
  warm: coreMethod<readonly ChunkPlace[], void>('warmChunks'),
  /**
   * Returns chunks that have just been warmed, as they are stored, each after its length. One that is shorter than its size is a zstd
   * frame, and a missing one is empty.
   */
  read: coreMethod<readonly ChunkPlace[], Uint8Array>('readChunks'),
};

export const chunkLengthBytes = 2;

type Frames = Pick<FramedStore, 'getContent'>;

const client = 'background';

export function storedBodyMethods(store: ReadableStore, frames: Frames): [string, (argument: unknown) => unknown][] {
  const warm = (reads: readonly StoreRead[]): Promise<void> => warmed(store, reads, client);
  return [
    storedBodies.locate.handledBy(async (hashes) => {
      await warm(hashes.map(bodyHeadKey));
      return hashes.map((hash) => placeOf(store, hash));
    }),
    storedBodies.warm.handledBy((chunks) => warm(rangesOf(chunks))),
    storedBodies.read.handledBy((chunks) => readChunks(store, frames, chunks)),
  ];
}

/** Neighbouring bodies share a range, which takes one search of the tree. */
function rangesOf(chunks: readonly ChunkPlace[]): RangeOptions[] {
  const ranges: RangeOptions[] = [];
  let first = 0;
  for (const [at, [number, chunk]] of chunks.entries()) {
    const next = chunks[at + 1]?.[0];
    if (next === number || next === number + 1) continue;

    const [firstNumber, firstChunk] = chunks[first]!;
    ranges.push({ start: bodyKey(firstNumber, firstChunk), end: bodyKey(number, chunk + 1), limit: at + 1 - first });
    first = at + 1;
  }
  return ranges;
}

function placeOf(store: ReadableStore, hash: string): BodyPlace | null {
  try {
    const info = bodyInfo(store, hash);
    return info === undefined ? null : [info.number, info.sizeBytes];
  } catch (error) {
    // A read by hash reports the problem, or finds another copy.
    if (error instanceof CorruptRowError || error instanceof OperationError) return null;
    throw error;
  }
}

function readChunks(store: ReadableStore, frames: Frames, places: readonly ChunkPlace[]): Uint8Array {
  const chunks = places.map(([number, chunk, sizeBytes]) => {
    const key = bodyKey(number, chunk);
    // A new body is only in the journal.
    const bytes = frames.getContent(key)?.bytes ?? store.get(key);
    return bytes === undefined || bytes.length > sizeBytes ? new Uint8Array(0) : bytes;
  });

  const joined = Buffer.allocUnsafeSlow(chunks.reduce((sum, { length }) => sum + chunkLengthBytes + length, 0));
  let at = 0;
  for (const chunk of chunks) {
    at = joined.writeUInt16BE(chunk.length, at);
    joined.set(chunk, at);
    at += chunk.length;
  }

  // Each chunk was copied and decrypted.
  countPassingBytes(2 * at);
  return joined;
}
