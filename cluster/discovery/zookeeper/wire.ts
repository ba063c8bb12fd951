/** Jute, the serialization format of ZooKeeper: big-endian integers, and byte strings and lists that start with their length. */

export function int(value: number): Buffer {
  const encoded = Buffer.alloc(4);
  encoded.writeInt32BE(value);
  return encoded;
}

export const bool = (value: boolean): Buffer => Buffer.of(Number(value));

/** Encodes a string, a byte string or a whole frame. */
export function sized(...parts: readonly (Buffer | string)[]): Buffer {
  const content = Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)));
  return Buffer.concat([int(content.length), content]);
}

/** Reads the fields of one frame. No length in the frame is trusted. */
export class Reader {
  readonly #frame: Buffer;
  readonly #truncated: () => Error;
  #offset = 0;

  /** @param truncated creates the error for a field that does not fit in the frame */
  constructor(frame: Buffer, truncated: () => Error) {
    this.#frame = frame;
    this.#truncated = truncated;
  }

  take(length: number): Buffer {
    if (length < 0 || length > this.#frame.length - this.#offset) throw this.#truncated();
    this.#offset += length;
    return this.#frame.subarray(this.#offset - length, this.#offset);
  }

  int(): number {
    return this.take(4).readInt32BE();
  }

  long(): bigint {
    return this.take(8).readBigInt64BE();
  }

  /** A length of -1 stands for null, which is read as empty. */
  text(): string {
    const length = this.int();
    return length === -1 ? '' : this.take(length).toString();
  }
}
