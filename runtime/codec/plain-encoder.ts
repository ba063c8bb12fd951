/**
 * A MessagePack encoder for the values that rows and frames consist of: objects, arrays, strings, numbers and byte strings.
 *
 * It writes the same bytes as msgpackr. It is faster, because msgpackr looks up its options, and the class and the extensions of
 * every value. Any other value is passed to `encodeOther`.
 */
import { invariant } from '../base/invariant.ts';
import type { TextBuffer } from './text-buffer.ts';

/** The longest header or number. */
const headerBytesMax = 9;
/** A longer string is encoded by a native call. */
const loopLengthMax = 18;

export class PlainEncoder {
  readonly #encodeOther: (value: unknown) => Uint8Array;
  #bytes: Buffer = Buffer.alloc(0);
  /** Where the result begins in `#bytes`. */
  #start = 0;
  #isEncoding = false;

  constructor(encodeOther: (value: unknown) => Uint8Array) {
    this.#encodeOther = encodeOther;
  }

  /**
   * Returns `headBytes` unset bytes, followed by the encoded value. The result is a view of `target` from `start` on. If it does not
   * fit there, it is a view of a new, larger buffer.
   */
  encode(value: unknown, headBytes: number, target: Buffer, start: number): Buffer {
    invariant(!this.#isEncoding, 'reading a value does not encode another');
    this.#isEncoding = true;
    this.#bytes = target;
    this.#start = start;
    try {
      const end = this.#value(value, start + headBytes);
      return this.#bytes.subarray(start, end);
    } finally {
      this.#isEncoding = false;
      this.#bytes = target;
    }
  }

  /** This method and those below return the position after what they wrote. */
  #value(value: unknown, at: number): number {
    if (typeof value === 'string') return this.#string(value, at);
    const bytes = this.#reserve(at, headerBytesMax);
    if (typeof value === 'number') return writeNumber(bytes, at, value);
    if (value === null || typeof value === 'boolean') {
      bytes[at] = value === null ? 0xc0 : value ? 0xc3 : 0xc2;
      return at + 1;
    }
    if (Array.isArray(value)) {
      const { length } = value;
      let end = writeCount(bytes, at, 0x90, 0xdc, length);
      for (let index = 0; index < length; index++) end = this.#value(value[index], end);
      return end;
    }
    if (value instanceof Uint8Array) return this.#copy(value, writeUnsigned(bytes, at, 0xc4, value.length));
    if (value?.constructor === Object) return this.#object(value as Record<string, unknown>, at);
    return this.#copy(this.#encodeOther(value), at);
  }

  #object(value: Record<string, unknown>, at: number): number {
    let end = at + 1;
    let count = 0;
    // V8 reads the properties of a for-in loop by position, and removes this form of the ownership check.
    for (const key in value) {
      if (!Object.prototype.hasOwnProperty.call(value, key)) continue;
      const item = value[key];
      end = this.#value(item, this.#string(key, end));
      count++;
    }
    const countBytes = count < 16 ? 0 : count < 0x10000 ? 2 : 4;
    if (countBytes > 0) this.#reserve(end, countBytes).copyWithin(at + 1 + countBytes, at + 1, end);
    writeCount(this.#bytes, at, 0x80, 0xde, count);
    return end + countBytes;
  }

  #string(text: string, at: number): number {
    const { length } = text;
    if (length > loopLengthMax) return this.#longString(text, at);
    const bytes = this.#reserve(at, 1 + length);
    for (let index = 0; index < length; index++) {
      // V8 has many kinds of strings, so `text.charCodeAt` would be a slow property lookup for each character.
      const code = String.prototype.charCodeAt.call(text, index);
      if (code >= 0x80) return this.#anyString(text, at);
      bytes[at + 1 + index] = code;
    }
    return writeStringSize(bytes, at, length) + length;
  }

  /** Writes the text before its size is known, which saves a native call. A character takes at most three bytes. */
  #longString(text: string, at: number): number {
    const bytes = this.#bytes;
    if (at + headerBytesMax + 3 * text.length > bytes.length) return this.#anyString(text, at);

    const from = writeStringSize(bytes, at, text.length);
    const size = (bytes as TextBuffer).utf8Write(text, from, 3 * text.length);
    // Characters of several bytes can make the header longer than expected.
    return writeStringSize(bytes, at, size) === from ? from + size : this.#anyString(text, at);
  }

  #anyString(text: string, at: number): number {
    const size = Buffer.byteLength(text);
    const bytes = this.#reserve(at, headerBytesMax + size);
    const from = writeStringSize(bytes, at, size);
    return from + bytes.write(text, from);
  }

  #copy(source: Uint8Array, at: number): number {
    this.#reserve(at, source.length).set(source, at);
    return at + source.length;
  }

  /** Returns the buffer, with space for `size` bytes at `at`. Positions stay valid when it grows. */
  #reserve(at: number, size: number): Buffer {
    if (at + size <= this.#bytes.length) return this.#bytes;
    const grown = Buffer.allocUnsafeSlow(2 * (at + size));
    this.#bytes.copy(grown, this.#start, this.#start, at);
    return (this.#bytes = grown);
  }
}

function writeNumber(bytes: Buffer, at: number, value: number): number {
  const isInt32 = (value | 0) === value;
  if (isInt32 && value >= -32 && value < 128) {
    bytes[at] = value;
    return at + 1;
  }
  if (value >>> 0 === value) return writeUnsigned(bytes, at, 0xcc, value);
  if (isInt32) return writeInteger(bytes, at, 0xd0, value >= -0x80 ? 0 : value >= -0x8000 ? 1 : 2, value);
  bytes[at] = 0xcb;
  return bytes.writeDoubleBE(value, at + 1);
}

/** The type bytes for integers of 1, 2 and 4 bytes are consecutive, and `width` is 0, 1 or 2 for them. */
function writeInteger(bytes: Buffer, at: number, firstType: number, width: number, value: number): number {
  let end = at;
  bytes[end++] = firstType + width;
  for (let shift = (8 << width) - 8; shift >= 0; shift -= 8) bytes[end++] = value >> shift;
  return end;
}

function writeUnsigned(bytes: Buffer, at: number, firstType: number, value: number): number {
  return writeInteger(bytes, at, firstType, value < 0x100 ? 0 : value < 0x10000 ? 1 : 2, value);
}

function writeStringSize(bytes: Buffer, at: number, size: number): number {
  if (size >= 32) return writeUnsigned(bytes, at, 0xd9, size);
  bytes[at] = 0xa0 | size;
  return at + 1;
}

/** Arrays and maps have no form with a one-byte count. */
function writeCount(bytes: Buffer, at: number, shortType: number, twoByteType: number, count: number): number {
  if (count >= 16) return writeInteger(bytes, at, twoByteType - 1, count < 0x10000 ? 1 : 2, count);
  bytes[at] = shortType | count;
  return at + 1;
}
