/**
 * The stored form of a value.
 *
 *     frame:  flags 1 (codec in the high 3 bits, key ID in the low 5) | content
 *
 * The content is the value, compressed unless the codec is 0, and then sealed unless the key ID is 0. The flags and the row key
 * are the associated data, so a value that is moved to another row does not open.
 */
import { keyBytesMax } from '../check-ops.ts';
import { type Sealer, sealOverheadBytes } from './sealer.ts';

/** The key ID of a frame that is not encrypted. */
export const clearKeyId = 0;
export const keyIdMax = 31;
const keyIdBits = 5;

/** Stands for a value that does not open. It is shorter than the header of a row, so that it never decodes. */
export const damagedValue: Uint8Array = Buffer.from('BAD!');

export interface FrameContent {
  /** 0 for bytes that are not compressed. A `Compressor` defines 1 to 7. */
  readonly codec: number;
  readonly bytes: Uint8Array;
}

/** The data keys of a store. */
export interface DataKeys {
  sealer(keyId: number): Sealer | undefined;
}

export const keyIdOf = (frame: Uint8Array): number => frame[0]! & keyIdMax;

const context = Buffer.alloc(1 + keyBytesMax);

/** The result is overwritten by the next call. */
function contextOf(flags: number, rowKey: string): Uint8Array {
  context[0] = flags;
  return context.subarray(0, 1 + context.write(rowKey, 1, 'latin1'));
}

export function encodeFrame(rowKey: string, content: FrameContent, keyId: number, keys: DataKeys): Uint8Array {
  const { codec, bytes } = content;
  const flags = (codec << keyIdBits) | keyId;
  const frame = Buffer.allocUnsafe(1 + bytes.byteLength + (keyId === clearKeyId ? 0 : sealOverheadBytes));
  frame[0] = flags;
  if (keyId === clearKeyId) frame.set(bytes, 1);
  else keys.sealer(keyId)!.sealInto(frame, 1, bytes, contextOf(flags, rowKey));
  return frame;
}

/** Returns undefined if the frame names an unknown key or fails authentication. */
export function decodeFrame(rowKey: string, frame: Uint8Array, keys: DataKeys): FrameContent | undefined {
  const flags = frame[0]!;
  const keyId = keyIdOf(frame);
  const content = frame.subarray(1);
  const bytes = keyId === clearKeyId ? content : keys.sealer(keyId)?.open(content, contextOf(flags, rowKey));
  return bytes === undefined ? undefined : { codec: flags >>> keyIdBits, bytes };
}
