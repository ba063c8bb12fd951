/**
 * The frames between a client and a node. Each is a JSON array on one line. Later versions may append fields.
 *
 *     node:    ['hello', version, clusterId]
 *     client:  ['query', n, kind, key, name, input]
 *              ['command', n, kind, key, name, input, id | null, caller, seq, settledBelow, timeoutMs, traceparent]
 *              ['list', n, kind, after | null]
 *     node:    ['answer', n, value]  or  ['error', n, ErrorData]
 *     client:  ['watch', n, kind, key]  and  ['unwatch', n]
 *     node:    ['changed', n]           once for each 'watch'
 */
import { decodeValue, type Encoded, encodeValue } from '../values.ts';

export const protocolVersion = 1;
/** JSON at most doubles an encoded value of 1 MiB. */
export const frameBytesMax = 2 * 1024 * 1024 + 64 * 1024;
/** A node closes a connection that has been silent for this time. A client stops using it after half the time. */
export const idleMsMax = 60_000;
/** The longest time that a node works on one attempt of a command. */
export const attemptMsMax = 16_000;

export const lineOf = (frame: readonly unknown[]): string => `${JSON.stringify(frame)}\n`;

/** Splits a stream into frames, in linear time. */
export class FrameReader {
  #parts: Buffer[] = [];
  #bytes = 0;

  /** @throws if a line is too long or not a JSON array. The reader is of no further use then. */
  *read(chunk: Buffer): Iterable<readonly unknown[]> {
    for (let start = 0; start < chunk.length;) {
      const end = chunk.indexOf(0x0a, start);
      const part = chunk.subarray(start, end === -1 ? chunk.length : end);
      this.#bytes += part.length;
      if (this.#bytes > frameBytesMax) throw new Error(`a frame has more than ${frameBytesMax} bytes`);
      this.#parts.push(part);
      if (end === -1) return;

      const frame: unknown = JSON.parse(Buffer.concat(this.#parts).toString());
      if (!Array.isArray(frame)) throw new Error('a frame is not an array');
      this.#parts = [];
      this.#bytes = 0;
      start = end + 1;
      yield frame;
    }
  }
}

export const toWire = (value: Encoded): unknown =>
  typeof value === 'string' ? value : [value[0], Buffer.from(value[1]).toString('base64')];

export function fromWire(field: unknown): Encoded {
  if (typeof field === 'string') return field;
  if (Array.isArray(field) && typeof field[0] === 'string' && typeof field[1] === 'string') {
    return [field[0], Buffer.from(field[1], 'base64')];
  }
  throw new Error('a value is malformed');
}

/** Encodes a client's input again, because the engine trusts its callers. @throws unless a local call could have passed it */
export function checkedInput(field: unknown): Encoded {
  const input = fromWire(field);
  if (typeof input !== 'string') requireSlicesFit(...input);
  return encodeValue(decodeValue(input), 'input');
}

/** Decoding copies each slice, so many slices of the same bytes could fill the memory. */
function requireSlicesFit(text: string, bytes: Uint8Array): void {
  let bytesLeft = bytes.length;
  JSON.parse(text, (_name, value: unknown) => {
    if (typeof value !== 'string' || value[0] !== '\0' || value[1] === '\0') return value;
    const [start, end] = value.slice(1).split(',');
    bytesLeft -= bytes.subarray(Number(start), Number(end)).length;
    if (bytesLeft < 0) throw new Error('the binary parts of a value overlap');
    return value;
  });
}
