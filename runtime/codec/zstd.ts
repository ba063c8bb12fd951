/**
 * Compresses and decompresses small zstd frames synchronously, with a context that is kept between calls.
 *
 * Node's own functions build a stream and a context for each call, which takes longer than a small frame. They also keep each result
 * alive until a full collection. This file therefore writes to the handle of one stream. That handle is not documented, so Node's
 * functions take over whenever a call does not end as expected, and they also report the errors.
 */
import type { Transform } from 'node:stream';
import {
  constants,
  createZstdCompress,
  createZstdDecompress,
  zstdCompressSync,
  zstdDecompressSync,
  type ZstdOptions,
} from 'node:zlib';

type Span = [bytes: Uint8Array, offset: number, length: number];

interface Stream extends Transform {
  readonly _handle?: { writeSync?(flush: number, ...inputAndOutput: [...Span, ...Span]): void } | null;
  /** The unused bytes of the output and of the input. */
  readonly _writeState?: Uint32Array;
}

const magicNumber = 0xfd2fb528;
const blockHeaderBytes = 3;
const runLengthBlock = 1;

/** Returns a function that converts all of its input, and returns the size of the output or -1. */
function keptContext(create: () => Stream): (input: Uint8Array, output: Uint8Array) => number {
  let stream: Stream | undefined;
  return (input, output) => {
    stream ??= create().on('error', () => undefined);
    const { _handle: handle, _writeState: unused } = stream;
    if (handle?.writeSync === undefined || unused === undefined) return -1;

    handle.writeSync(constants.ZSTD_e_end, input, 0, input.length, output, 0, output.length);
    if (!stream.destroyed && unused[1] === 0) return output.length - unused[0]!;

    stream.destroy();
    stream = undefined;
    return -1;
  };
}

/** False if this Node's streams lack the handle, so that every frame takes the slower way. */
export function keepsZstdContext(): boolean {
  return keptContext(() => createZstdCompress())(new Uint8Array(1), new Uint8Array(128)) > 0;
}

/** Each result is a view of a buffer that is slightly larger than the content. It may be the start of `scratch`, if that is given. */
export function zstdCompressor(options: ZstdOptions): (content: Uint8Array, scratch?: Buffer) => Buffer {
  const convert = keptContext(() => createZstdCompress(options));
  return (content, scratch) => {
    // More than ZSTD_COMPRESSBOUND, so the frame always ends within the call.
    const boundBytes = content.length + (content.length >> 8) + 128;
    const frame = scratch !== undefined && scratch.length >= boundBytes ? scratch : Buffer.allocUnsafe(boundBytes);
    const length = convert(content, frame);
    return length > 0 ? frame.subarray(0, length) : zstdCompressSync(content, options);
  };
}

/**
 * Throws if the frame is invalid, or has more than `bytesMax` of content.
 * @param scratch has `bytesMax` bytes. The result may be a view of it.
 */
type Decompress = (frame: Uint8Array, bytesMax: number, scratch?: Buffer) => Buffer;

export function zstdDecompressor(options: ZstdOptions = {}): Decompress {
  const convert = keptContext(() => createZstdDecompress(options));
  return (frame, bytesMax, scratch) => {
    const sizeBytes = contentBytesOf(frame);
    if (sizeBytes > 0 && sizeBytes <= bytesMax) {
      const content = scratch?.subarray(0, sizeBytes) ?? Buffer.allocUnsafe(sizeBytes);
      if (convert(frame, content) === sizeBytes) return content;
    }
    return zstdDecompressSync(frame, { ...options, maxOutputLength: bytesMax });
  };
}

/**
 * Returns the size that a frame declares (RFC 8878 §3.1.1). Returns 0 unless the bytes are exactly one frame, because a context that
 * stops within a frame would misread the next one.
 */
function contentBytesOf(frame: Uint8Array): number {
  if (frame.length < 5 || littleEndian(frame, 0, 4) !== magicNumber) return 0;
  const descriptor = frame[4]!;
  const isSingleSegment = (descriptor & 0x20) !== 0;
  const sizeAt = (isSingleSegment ? 5 : 6) + ((1 << (descriptor & 3)) >> 1);
  const sizeLength = descriptor >> 6 === 0 ? Number(isSingleSegment) : 1 << (descriptor >> 6);

  let at = sizeAt + sizeLength;
  for (let isLast = false; !isLast;) {
    if (at + blockHeaderBytes > frame.length) return 0;
    const header = littleEndian(frame, at, blockHeaderBytes);
    at += blockHeaderBytes + (((header >> 1) & 3) === runLengthBlock ? 1 : header >> 3);
    isLast = (header & 1) === 1;
  }

  const checksumBytes = (descriptor & 0x04) === 0 ? 0 : 4;
  if (at + checksumBytes !== frame.length) return 0;
  return littleEndian(frame, sizeAt, sizeLength) + (sizeLength === 2 ? 256 : 0);
}

function littleEndian(bytes: Uint8Array, at: number, length: number): number {
  let value = 0;
  for (let index = at + length - 1; index >= at; index--) value = 256 * value + bytes[index]!;
  return value;
}
