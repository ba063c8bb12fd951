/**
 * A small body in the form in which the tree stores it. The worker that received the body compresses it once. The core thread, the
 * mesh and the journal of each replica then pass on these bytes, and no checkpoint compresses them again.
 *
 *     body:   size 4 | chunk | chunk | ...
 *     chunk:  CRC-32 of its original bytes 4 | codec 1 | stored bytes 2 | bytes
 *
 * Numbers are little-endian. The chunks are those of `../body-rows.ts`. Nodes exchange this form from the level 0.4.0 on.
 */
import { invariant } from '../../base/invariant.ts';
import { crc32, joinedCrc32 } from '../../codec/checksum.ts';
import { CorruptRowError } from '../../codec/row.ts';
import { bodyChecksum, coveringHash, verifyBody } from '../body-hash.ts';
import { bodyHeadRow, bodyKey, chunkBytesMax } from '../body-rows.ts';
import type { StoreOp } from '../store.ts';
import { chunkCodec, compressChunk, decompressChunk, isWorthCompressing, savesSpace } from './chunk-codec.ts';

/** A larger body would stall the other sessions of its worker, and does not travel with its log entry. */
export const compressedBodyBytesMax: number = 256 * 1024;

const sizeBytes = 4;
const chunkHeadBytes = 7;

/** The fields of a `BodyAttachment` that this file needs. */
export interface CarriedBody {
  readonly hash: string;
  readonly bytes: Uint8Array;
  readonly checksum?: number | null;
  readonly isCompressed?: boolean;
}

interface Chunk {
  readonly sum: number;
  readonly codec: number;
  readonly bytes: Uint8Array;
}

let scratch: Buffer | undefined;

/** Returns the compressed form in a buffer of its own. Returns null if the body is too large, or the result does not match its hash. */
export function compressBody({ hash, bytes, checksum }: CarriedBody): CarriedBody | null {
  if (bytes.length > compressedBodyBytesMax) return null;

  // The spare chunk has room for the heads, and for a frame that is longer than its content.
  scratch ??= Buffer.allocUnsafeSlow(compressedBodyBytesMax + chunkBytesMax);
  let end = scratch.writeUInt32LE(bytes.length);
  let bodySum = 0;
  for (let at = 0; at < bytes.length; at += chunkBytesMax) {
    const chunk = bytes.subarray(at, at + chunkBytesMax);
    const space = scratch.subarray(end + chunkHeadBytes);
    const frame = isWorthCompressing(chunk) ? compressChunk(chunk, space) : chunk;
    const stored = savesSpace(chunk, frame) ? frame : chunk;
    if (stored.buffer !== space.buffer) space.set(stored);

    // Every replica gets these bytes, so the check below covers what a reader will get from them.
    const copy = space.subarray(0, stored.length);
    const restored = stored === chunk ? copy : decompressChunk(copy, true);
    if (restored?.length !== chunk.length) return null;
    const sum = crc32(restored);
    bodySum = joinedCrc32(bodySum, sum, chunk.length);
    scratch.writeUInt32LE(sum, end);
    scratch[end + 4] = stored === chunk ? 0 : chunkCodec;
    end = scratch.writeUInt16LE(stored.length, end + 5) + stored.length;
  }

  const ownChecksum = bodyChecksum(hash, scratch.subarray(0, end));
  if (coveringHash(bodySum, hash) !== (checksum ?? verifyBody(hash, bytes))) return null;

  const compressed = Buffer.allocUnsafeSlow(end);
  scratch.copy(compressed, 0, 0, end);
  return { hash, bytes: compressed, checksum: ownChecksum, isCompressed: true };
}

/** Like `verifyBody`, for a body in either form. A compressed one must be well-formed, and unchanged since `compressBody`. */
export function verifiedChecksum({ hash, bytes, checksum, isCompressed }: CarriedBody): number | null {
  if (isCompressed !== true) return verifyBody(hash, bytes, checksum);
  return bodyChecksum(hash, bytes) === checksum && chunksOf(bytes) !== null ? checksum : null;
}

export const originalSize = ({ bytes, isCompressed }: CarriedBody): number =>
  isCompressed === true ? uint32At(bytes, 0) : bytes.byteLength;

/** Returns the bytes that the hash covers. @throws {CorruptRowError} */
export function originalBytes({ hash, bytes, isCompressed }: CarriedBody): Uint8Array {
  if (isCompressed !== true) return bytes;

  const original = Buffer.allocUnsafeSlow(uint32At(bytes, 0));
  for (const [at, { sum, codec, bytes: stored }] of validChunksOf(bytes).entries()) {
    const from = at * chunkBytesMax;
    const chunk = codec === chunkCodec ? decompressChunk(stored, true) : stored;
    if (chunk?.length !== Math.min(chunkBytesMax, original.length - from) || crc32(chunk) !== sum)
      throw new CorruptRowError(`chunk ${at} of the compressed body ${hash} is corrupt`);
    original.set(chunk, from);
  }
  return original;
}

/** Like `bodyOps`, for a store that `takesCompressed`. */
export function compressedBodyOps(hash: string, number: number, compressed: Uint8Array): StoreOp[] {
  const chunks = validChunksOf(compressed);
  const sums = chunks.map(({ sum }) => sum);
  const ops = [bodyHeadRow(hash, number, uint32At(compressed, 0), sums)];
  for (const [at, { codec, bytes }] of chunks.entries()) ops.push({ key: bodyKey(number, at), value: bytes, codec });
  return ops;
}

function validChunksOf(compressed: Uint8Array): readonly Chunk[] {
  const chunks = chunksOf(compressed);
  invariant(chunks !== null, 'a compressed body is checked when it arrives');
  return chunks;
}

/** Returns views of the chunks, or null if the bytes do not have this format. */
function chunksOf(compressed: Uint8Array): Chunk[] | null {
  if (compressed.length < sizeBytes || uint32At(compressed, 0) > compressedBodyBytesMax) return null;

  const chunks: Chunk[] = [];
  let at = sizeBytes;
  for (let leftBytes = uint32At(compressed, 0); leftBytes > 0; leftBytes -= chunkBytesMax) {
    const start = at + chunkHeadBytes;
    if (start > compressed.length) return null;

    const codec = compressed[at + 4]!;
    const length = compressed[at + 5]! | (compressed[at + 6]! << 8);
    const isValid = codec === 0 ? length === Math.min(leftBytes, chunkBytesMax) : codec === chunkCodec && length > 0;
    if (!isValid) return null;

    chunks.push({ sum: uint32At(compressed, at), codec, bytes: compressed.subarray(start, start + length) });
    at = start + length;
  }
  return at === compressed.length ? chunks : null;
}

const uint32At = (bytes: Uint8Array, at: number): number =>
  (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
