/** Chooses the codec for each value that goes into the tree. */
import type { Clock } from '../../base/clock.ts';
import { isBodyBytes } from '../body-rows.ts';
import type { FrameContent } from '../sealing/frame.ts';
import type { Compressor } from '../sealing/framed-store.ts';
import type { StoreOp } from '../store.ts';
import { chunkCodec, decompressChunk, isWorthCompressing, savesSpace } from './chunk-codec.ts';
import { ChunkCompression } from './chunk-compression.ts';
import { isCompressibleRow, rowCodec } from './compressed-rows.ts';
import { compressRow, decompressRow } from './row-codec.ts';

/** About 2 ms of work. */
const turnBytesMax = 128 * 1024;

type Contents = (FrameContent | undefined)[];

/** @param isEnabled false stores new values as they are. Compressed ones stay readable. */
export function storeCompressor(clock: Clock, isEnabled = true): Compressor {
  const chunks = new ChunkCompression(clock);
  return {
    async compress(ops) {
      const contents: Contents = ops.map(() => undefined);
      if (isEnabled) await Promise.all([fillChunks(contents, ops, chunks), fillRows(contents, ops, clock)]);
      return contents;
    },
    decompress({ codec, bytes }, key, isBorrowed) {
      if (codec === chunkCodec) return decompressChunk(bytes, isBorrowed);
      return codec === rowCodec ? decompressRow(key, bytes) : undefined;
    },
  };
}

async function fillChunks(contents: Contents, ops: readonly StoreOp[], compression: ChunkCompression): Promise<void> {
  const places: number[] = [];
  const chunks: Uint8Array[] = [];
  for (const [at, { key, value, codec }] of ops.entries()) {
    if (value === null || codec !== undefined || !isBodyBytes(key) || !isWorthCompressing(value)) continue;
    places.push(at);
    chunks.push(value);
  }
  for (const [at, bytes] of (await compression.compress(chunks)).entries()) {
    if (savesSpace(chunks[at]!, bytes)) contents[places[at]!] = { codec: chunkCodec, bytes };
  }
}

async function fillRows(contents: Contents, ops: readonly StoreOp[], clock: Clock): Promise<void> {
  let turnBytes = 0;
  for (const [at, op] of ops.entries()) {
    const { key, value } = op;
    if (value === null || !isCompressibleRow(op)) continue;
    const bytes = compressRow(key, value);
    contents[at] = bytes && { codec: rowCodec, bytes };
    turnBytes += value.byteLength;
    if (turnBytes < turnBytesMax) continue;
    turnBytes = 0;
    await new Promise<void>((resolve) => clock.soon(resolve));
  }
}
