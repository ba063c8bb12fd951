/** Chooses the codec for each value that goes into the tree. */
import type { Clock } from '../../base/clock.ts';
import { keyspace } from '../keys.ts';
import type { FrameContent } from '../sealing/frame.ts';
import type { Compressor } from '../sealing/framed-store.ts';
import type { StoreOp } from '../store.ts';
import { compressRow, decompressRow } from './row-codec.ts';

/** Codec IDs are stored in frames, and never change their meaning. */
const rowCodec = 4;
/** Shorter rows consist of their checksum and a few numbers. */
const rowBytesMin = 24;
/** About 2 ms of work. */
const turnBytesMax = 128 * 1024;

/** Log rows are deleted soon, so compressing them would cost CPU and save nothing that lasts. */
const isStateRow = ({ key }: StoreOp): boolean => !key.startsWith(keyspace.body) && !key.startsWith(keyspace.log);

export function storeCompressor(clock: Clock): Compressor {
  return {
    async compress(ops) {
      const contents: (FrameContent | undefined)[] = [];
      let turnBytes = 0;
      for (const op of ops) {
        const { key, value } = op;
        const isCandidate = value !== null && value.byteLength >= rowBytesMin && isStateRow(op);
        const bytes = isCandidate ? compressRow(key, value) : undefined;
        contents.push(bytes && { codec: rowCodec, bytes });
        if (isCandidate) turnBytes += value.byteLength;
        if (turnBytes < turnBytesMax) continue;
        turnBytes = 0;
        await new Promise<void>((resolve) => clock.soon(resolve));
      }
      return contents;
    },
    decompress: ({ codec, bytes }, key) => (codec === rowCodec ? decompressRow(key, bytes) : undefined),
  };
}
