/**
 * Reads message bodies for a backup, several at a time and in order.
 *
 * In a read by hash, sizes are not known, so only the first piece of each body is read ahead. Memory is bounded by those pieces and the
 * one body that is next.
 */
import { OperationError } from '../base/errors.ts';
import { countPassingBytes } from '../base/memory.ts';
import { type BodyPlace, type ChunkPlace, storedBodies } from '../node/stored-bodies.ts';
import { chunkBytesMax } from '../store/body-rows.ts';
import type { CoreApi } from '../threads/core-api.ts';
import { readAhead } from '../base/concurrency.ts';
import type { SourceBody } from './source.ts';

type BodyReader = Pick<CoreApi, 'readBody' | 'inspect'>;

const readAheadMax = 16;
const firstPiece = { offset: 0, length: 4 * chunkBytesMax };
/** No body is longer than this. */
const remainder = { offset: firstPiece.length, length: 2 ** 30 };
/**
 * The backup lists such a body as omitted. The object errors are transient for readers, because an operator can put the object
 * back, but they are definite answers of the store, and one lost object must not prevent all further backups.
 */
const lostCodes: ReadonlySet<string> = new Set(['bodyMissing', 'bodyDamaged', 'objectMissing', 'objectCorrupt']);

/** A call takes about a millisecond of the core thread. Four full chunks stay below the 256 KiB from which the C library maps new pages. */
const perCall: GroupLimits = { count: 32, bytes: 3 * chunkBytesMax + 1 };
const perLoad: GroupLimits = { count: 256, bytes: 4 * 2 ** 20 };
const hashesPerCall = 64;
const callsAhead = 4;

interface GroupLimits {
  readonly count: number;
  readonly bytes: number;
}

export async function locateBodies(core: BodyReader, hashes: readonly string[]): Promise<(BodyPlace | null)[]> {
  const places: (BodyPlace | null)[] = [];
  for (let at = 0; at < hashes.length; at += hashesPerCall) {
    places.push(...(await storedBodies.locate.call(core, hashes.slice(at, at + hashesPerCall))));
  }
  return places;
}

export async function* readPlaces(core: BodyReader, places: readonly BodyPlace[]): AsyncIterable<Uint8Array> {
  const read = (chunks: readonly ChunkPlace[]): Promise<Uint8Array> => storedBodies.read.call(core, chunks);
  for (const chunks of grouped(chunksOf(places), perLoad)) {
    await storedBodies.warm.call(core, chunks);
    for await (const bytes of readAhead(grouped(chunks, perCall), callsAhead, read)) {
      countPassingBytes(bytes.byteLength);
      yield bytes;
    }
  }
}

function* chunksOf(places: readonly BodyPlace[]): Iterable<ChunkPlace> {
  for (const [number, sizeBytes] of places) {
    for (let at = 0; at < sizeBytes; at += chunkBytesMax) {
      yield [number, at / chunkBytesMax, Math.min(chunkBytesMax, sizeBytes - at)];
    }
  }
}

/** A group ends with the chunk that reaches a limit. */
function* grouped(chunks: Iterable<ChunkPlace>, limits: GroupLimits): Iterable<ChunkPlace[]> {
  let group: ChunkPlace[] = [];
  let bytes = 0;
  for (const chunk of chunks) {
    group.push(chunk);
    bytes += chunk[2];
    if (group.length < limits.count && bytes < limits.bytes) continue;
    yield group;
    group = [];
    bytes = 0;
  }
  if (group.length > 0) yield group;
}

/** @throws {OperationError} a transient error if a node that may have a body, or the object store, is unreachable */
export async function* readBodies(core: BodyReader, hashes: readonly string[]): AsyncIterable<SourceBody> {
  const ahead: Promise<Uint8Array | null>[] = [];
  let started = 0;
  for (const hash of hashes) {
    while (started < hashes.length && ahead.length < readAheadMax) {
      const read = readPiece(core, hashes[started++]!, firstPiece);
      // The error is thrown when this body is next. The caller may stop before that.
      read.catch(() => undefined);
      ahead.push(read);
    }
    const first = await ahead.shift()!;
    if (first === null || first.byteLength < firstPiece.length) yield { hash, bytes: first };
    else {
      const rest = await readPiece(core, hash, remainder);
      yield { hash, bytes: rest === null ? null : Buffer.concat([first, rest]) };
    }
  }
}

/** Nodes are asked one after another, so a body that moves between them can be missed once. */
async function readPiece(core: BodyReader, hash: string, range: typeof firstPiece): Promise<Uint8Array | null> {
  const read = (): Promise<Uint8Array | null> => core.readBody(hash, range, 'background').catch(nullIfLost);
  return (await read()) ?? (await read());
}

function nullIfLost(error: unknown): null {
  if (error instanceof OperationError && lostCodes.has(error.code)) return null;
  throw error;
}
