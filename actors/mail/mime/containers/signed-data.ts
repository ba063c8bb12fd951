/**
 * Takes the MIME entity out of opaque signed S/MIME (RFC 8551 §3.5.2, RFC 5652 §5). The signature is not checked.
 *
 * It never throws. Time and memory are linear in the input, and BER values nest at most 32 deep.
 */
import { bufferOf } from '../../charsets.ts';
import { entityHeader } from '../entity-header.ts';

const tags = { integer: 0x02, octets: 0x04, identifier: 0x06, sequence: 0x30, set: 0x31, explicit: 0xa0 };
const constructed = 0x20;
const depthMax = 32;
/** 1.2.840.113549.1.7.2 and 1.2.840.113549.1.7.1 */
const signedDataType = '2a864886f70d010702';
const dataType = '2a864886f70d010701';

/** Returns null for encrypted data, certificates, a detached signature, damaged content, and a signed file that is not MIME. */
export function unpackSignedData(bytes: Uint8Array): Uint8Array | null {
  try {
    const content = signedContent(new BerReader(bufferOf(bytes)));
    return content !== null && isEntity(content) ? content : null;
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

function signedContent(reader: BerReader): Buffer | null {
  reader.enter(tags.sequence);
  if (reader.content(tags.identifier).toString('hex', 0, 16) !== signedDataType) return null;

  reader.enter(tags.explicit);
  reader.enter(tags.sequence);
  reader.content(tags.integer);
  reader.content(tags.set);

  reader.enter(tags.sequence);
  if (reader.content(tags.identifier).toString('hex', 0, 16) !== dataType) return null;

  reader.enter(tags.explicit);
  return reader.content(tags.octets);
}

function isEntity(content: Buffer): boolean {
  if (!/^[\w-]+:/.test(content.toString('latin1', 0, 100))) return false;
  const { values } = entityHeader(content, 0, content.length);
  return values.has('content-type') || values.has('content-transfer-encoding');
}

/** Reads values of X.690 in order. Every method throws a RangeError for unexpected or missing bytes. */
class BerReader {
  readonly #input: Buffer;
  readonly #output: Buffer;
  #at = 0;
  #written = 0;

  constructor(input: Buffer) {
    this.#input = input;
    this.#output = Buffer.alloc(input.length);
  }

  enter(tag: number): void {
    this.#expect(tag);
    this.#length();
  }

  /** Joins the content of all primitive values in the next value. */
  content(tag: number): Buffer {
    const from = this.#written;
    this.#expect(tag);
    this.#copy(0);
    return this.#output.subarray(from, this.#written);
  }

  #expect(tag: number): void {
    if ((this.#input.readUInt8(this.#at) | constructed) !== (tag | constructed)) throw new RangeError('unexpected tag');
  }

  /** Moves past the tag and the length. Returns null for an indefinite length. */
  #length(): number | null {
    const first = this.#input.readUInt8(this.#at + 1);
    this.#at += 2;
    if (first <= 0x80) return first === 0x80 ? null : first;

    const length = this.#input.readUIntBE(this.#at, first - 0x80);
    this.#at += first - 0x80;
    return length;
  }

  #copy(depth: number): void {
    const isConstructed = (this.#input.readUInt8(this.#at) & constructed) !== 0;
    const length = this.#length();
    const end = this.#at + (length ?? 0);
    if (depth > depthMax || end > this.#input.length) throw new RangeError('a value is too deep or too long');

    if (length === null) {
      while (this.#input.readUInt16BE(this.#at) !== 0) this.#copy(depth + 1);
      this.#at += 2;
    } else if (isConstructed) {
      while (this.#at < end) this.#copy(depth + 1);
    } else {
      this.#written += this.#input.copy(this.#output, this.#written, this.#at, end);
      this.#at = end;
    }
  }
}
