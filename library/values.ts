/**
 * Encodes rows, inputs, answers and notices: JSON data that may contain `Uint8Array` values.
 *
 * Every value is encoded, also for a local call. So all calls behave alike, and application code never shares an object with the
 * engine. A value that JSON would change silently is refused, except that a property whose value is `undefined` is left out.
 */
import { isUint8Array } from 'node:util/types';
import { badValue, shown, valueTooLarge } from './codes.ts';

/**
 * JSON text, or the empty string for `undefined`. This format is stored on disk. In the second form, a string that starts with
 * U+0000 is special: `\0start,end` is a slice of `bytes`, and `\0\0text` is the string `\0text`.
 */
export type Encoded = string | readonly [text: string, bytes: Uint8Array];

const valueBytesMax = 1024 * 1024;
const depthMax = 64;

/**
 * @param what names the value in an error, such as `input`
 * @throws {OperationError} `badValue`, `valueTooLarge`
 */
export function encodeValue(value: unknown, what: string, levelsMax = depthMax): Encoded {
  if (value === undefined) return '';
  return new Encoder(what, false, levelsMax).encode(value);
}

export function decodeValue(encoded: Encoded): unknown {
  if (typeof encoded === 'string') return encoded === '' ? undefined : JSON.parse(encoded);
  const [text, bytes] = encoded;
  return JSON.parse(text, (_name, value: unknown) => {
    if (typeof value !== 'string' || value[0] !== '\0') return value;
    if (value[1] === '\0') return value.slice(1);
    const [start, end] = value.slice(1).split(',');
    return new Uint8Array(bytes.subarray(Number(start), Number(end)));
  });
}

export const encodedBytes = (encoded: Encoded): number =>
  typeof encoded === 'string' ? Buffer.byteLength(encoded) : Buffer.byteLength(encoded[0]) + encoded[1].byteLength;

/** Returns a text that is the same for equal values, in whichever order their properties are. */
export function canonicalText(encoded: Encoded): string {
  if (typeof encoded === 'string' && !encoded.includes('{')) return encoded;
  const sorted = new Encoder('value', true).encode(decodeValue(encoded));
  return typeof sorted === 'string' ? sorted : sorted[0] + Buffer.from(sorted[1]).toString('base64');
}

/** Checks and writes in one pass, so a getter cannot return a different value after the check. */
class Encoder {
  readonly #what: string;
  readonly #isSorted: boolean;
  readonly #levelsMax: number;
  readonly #parents: object[] = [];
  readonly #path: (string | number)[] = [];
  #text = '';
  #chunks: Uint8Array[] | undefined;
  #chunkBytes = 0;

  constructor(what: string, isSorted: boolean, levelsMax = depthMax) {
    this.#levelsMax = levelsMax;
    this.#what = what;
    this.#isSorted = isSorted;
  }

  encode(value: unknown): Encoded {
    this.#write(value);
    const text = this.#text;
    // One UTF-16 unit takes at most three bytes.
    if (text.length * 3 + this.#chunkBytes > valueBytesMax) this.#requireSpace(Buffer.byteLength(text) - text.length);
    return this.#chunks === undefined ? text : [text, Buffer.concat(this.#chunks)];
  }

  #write(value: unknown): void {
    if (typeof value === 'string') {
      this.#requireSpace(value.length);
      if (value[0] === '\0') this.#chunks ??= [];
      this.#text += JSON.stringify(value[0] === '\0' ? `\0${value}` : value);
    } else if (typeof value === 'number') {
      if (!Number.isFinite(value)) this.#refuse(String(value));
      this.#text += Object.is(value, -0) ? '-0' : String(value);
    } else if (value === null || typeof value === 'boolean') this.#text += String(value);
    else if (typeof value !== 'object') this.#refuse(value === undefined ? 'undefined' : `a ${typeof value}`);
    else if (isUint8Array(value)) {
      (this.#chunks ??= []).push(value);
      this.#text += `"\\u0000${this.#chunkBytes},${this.#chunkBytes + value.byteLength}"`;
      this.#chunkBytes += value.byteLength;
    } else {
      if (this.#parents.includes(value)) this.#refuse('a circular reference');
      if (this.#parents.push(value) > this.#levelsMax) this.#refuse(`nested more than ${this.#levelsMax} levels deep`);
      if (Array.isArray(value)) this.#writeArray(value);
      else this.#writeObject(value as Record<string, unknown>);
      this.#parents.pop();
    }
  }

  #writeArray(items: readonly unknown[]): void {
    this.#text += '[';
    for (let at = 0; at < items.length; at++) {
      if (at > 0) this.#text += ',';
      this.#writeChild(at, items[at]);
    }
    this.#text += ']';
  }

  #writeObject(object: Record<string, unknown>): void {
    if (!isPlainObject(object)) this.#refuse(`an instance of ${object.constructor?.name || 'a class'}`);
    const names = Object.keys(object);
    if (this.#isSorted) names.sort();
    let separator = '';
    this.#text += '{';
    for (const name of names) {
      const value = object[name];
      if (value === undefined) continue;
      this.#text += `${separator}${JSON.stringify(name)}:`;
      this.#writeChild(name, value);
      separator = ',';
    }
    this.#text += '}';
  }

  #writeChild(step: string | number, value: unknown): void {
    this.#requireSpace(0);
    this.#path.push(step);
    this.#write(value);
    this.#path.pop();
  }

  #requireSpace(moreBytes: number): void {
    // A sorted value has been checked before, and its slice positions may have more digits.
    if (this.#isSorted) return;
    if (this.#text.length + this.#chunkBytes + moreBytes > valueBytesMax) throw valueTooLarge(this.#what);
  }

  #refuse(found: string): never {
    const steps = this.#path.map((step) => (/^[a-z_]\w{0,40}$/i.test(String(step)) ? `.${step}` : `[${shown(step)}]`));
    throw badValue(this.#what + steps.join(''), found);
  }
}

/** Also accepts the objects of another realm, which test runners create. */
export function isPlainObject(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}
