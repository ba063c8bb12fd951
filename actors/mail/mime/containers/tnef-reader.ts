/**
 * Reads a TNEF stream ([MS-OXTNEF]) into the MAPI properties of a message, its recipients and its attachments.
 *
 * It never throws, copies no value, and takes linear time. Damage costs only the rest of one attribute, or of a stream that is cut
 * off. It reads at most 100,000 attributes and values, and stops after 100 damaged attributes.
 */
import { codePageText } from '../../charsets.ts';

/** Property ids of [MS-OXPROPS]. */
export const ids = {
  messageClass: 0x001a,
  subject: 0x0037,
  sentAt: 0x0039,
  authorName: 0x0042,
  startsAt: 0x0060,
  endsAt: 0x0061,
  authorAddress: 0x0065,
  topic: 0x0070,
  recipientType: 0x0c15,
  senderName: 0x0c1a,
  senderAddress: 0x0c1f,
  plainBody: 0x1000,
  rtfBody: 0x1009,
  htmlBody: 0x1013,
  messageId: 0x1035,
  displayName: 0x3001,
  address: 0x3003,
  searchKey: 0x300b,
  data: 0x3701,
  encoding: 0x3702,
  shortFileName: 0x3704,
  fileName: 0x3707,
  linkedPath: 0x370d,
  mediaType: 0x370e,
  contentId: 0x3712,
  contentLocation: 0x3713,
  smtpAddress: 0x39fe,
  htmlCodePage: 0x3fde,
  senderSmtpAddress: 0x5d01,
  authorSmtpAddress: 0x5d02,
};

/** An id, or for a named property the first group of its set's GUID and its number, both in hex: `62002:8208`. */
export type PropertyKey = number | string;

/** `dateFields` is not a MAPI type: attributes give a time as year, month and so on. */
const types = { object: 0x0d, string: 0x1e, unicode: 0x1f, time: 0x40, binary: 0x102, dateFields: -1 };
const multipleValues = 0x1000;
const guidBytes = 16;
/** By type, with padding. */
const fixedBytes: Readonly<Record<number, number>> = {
  ...{ 1: 4, 2: 4, 3: 4, 4: 4, 5: 8, 6: 8, 7: 8, 10: 4, 11: 4, 20: 8, 64: 8, 72: guidBytes },
};
const variableTypes = [types.object, types.string, types.unicode, types.binary];
const msFrom1601To1970 = 11_644_473_600_000;
const labelBytesMax = 8_192;

export class Properties {
  readonly #values = new Map<PropertyKey, { readonly type: number; readonly list: readonly Buffer[] }>();
  readonly #stream: { readonly codePage: number };

  constructor(stream: { readonly codePage: number }) {
    this.#stream = stream;
  }

  set(key: PropertyKey, type: number, list: readonly Buffer[]): void {
    if (list[0]?.length || !this.#values.has(key)) this.#values.set(key, { type, list });
  }

  is(key: PropertyKey, type: keyof typeof types): boolean {
    return this.#values.get(key)?.type === types[type];
  }

  list(key: PropertyKey): readonly Buffer[] {
    return this.#values.get(key)?.list ?? [];
  }

  bytes(key: PropertyKey): Buffer | null {
    return this.list(key)[0]?.subarray(this.is(key, 'object') ? guidBytes : 0) ?? null;
  }

  /** Returns null for a blank text too. */
  text(key: PropertyKey, bytesMax = labelBytesMax): string | null {
    const bytes = this.bytes(key)?.subarray(0, bytesMax);
    if (bytes === undefined) return null;

    const text = this.is(key, 'unicode') ? bytes.toString('utf16le') : codePageText(bytes, this.#stream.codePage);
    let end = text.length;
    while (text[end - 1] === '\0') end--;
    return /[^\s\0]/.test(text) ? text.slice(0, end) : null;
  }

  number(key: PropertyKey): number | null {
    const bytes = this.bytes(key);
    return bytes?.length === 4 ? bytes.readUInt32LE() : null;
  }

  /** Outlook writes the years 1601 and 4501 for "none". */
  time(key: PropertyKey): Date | null {
    const bytes = this.bytes(key);
    let ms = NaN;
    if (bytes?.length === 8) ms = Number(bytes.readBigUInt64LE() / 10_000n) - msFrom1601To1970;
    if (bytes?.length === 14) {
      const field = (index: number): number => bytes.readUInt16LE(2 * index);
      ms = Date.UTC(field(0), field(1) - 1, field(2), field(3), field(4), field(5));
    }
    return ms > Date.UTC(1900, 0) && ms < Date.UTC(4500, 0) ? new Date(ms) : null;
  }
}

export interface TnefMessage {
  readonly properties: Properties;
  readonly recipients: readonly Properties[];
  readonly attachments: readonly Properties[];
  readonly codePage: number;
  readonly isComplete: boolean;
}

/** What a stream and those nested in it may still use. */
export interface Allowance {
  values: number;
  damaged: number;
  isExceeded: boolean;
}

export const newAllowance = (): Allowance => ({ values: 100_000, damaged: 100, isExceeded: false });

const signature = 0x22_3e_9f_78;
const streamHeaderBytes = 6;
const attributeHeaderBytes = 9;
const checksumBytes = 2;
const levels = { message: 1, attachment: 2 };
const attributes = {
  from: 0x8000,
  data: 0x800f,
  newAttachment: 0x9002,
  messageProperties: 0x9003,
  recipients: 0x9004,
  attachmentProperties: 0x9005,
  codePage: 0x9007,
};
/** Attributes that stand for one property. The property itself takes precedence. */
const simpleAttributes: ReadonlyMap<number, readonly [id: number, type: number]> = new Map([
  [0x0006, [ids.startsAt, types.dateFields]],
  [0x0007, [ids.endsAt, types.dateFields]],
  [0x8004, [ids.subject, types.string]],
  [0x8005, [ids.sentAt, types.dateFields]],
  [0x8008, [ids.messageClass, types.string]],
  [0x800c, [ids.plainBody, types.string]],
  [attributes.data, [ids.data, types.binary]],
  [0x8010, [ids.shortFileName, types.string]],
]);

/** Returns null if the bytes are not TNEF. */
export function readTnef(input: Buffer, allowance: Allowance): TnefMessage | null {
  if (input.length < streamHeaderBytes || input.readUInt32LE() !== signature) return null;
  return new TnefReader(allowance).read(input);
}

class TnefReader implements TnefMessage {
  codePage = 0;
  isComplete = true;
  readonly properties: Properties = new Properties(this);
  readonly recipients: Properties[] = [];
  readonly attachments: Properties[] = [];
  readonly #allowance: Allowance;
  /** The attribute that is being read, and the position in it. */
  #data: Buffer = Buffer.alloc(0);
  #at = 0;

  constructor(allowance: Allowance) {
    this.#allowance = allowance;
  }

  read(input: Buffer): TnefMessage {
    let at = streamHeaderBytes;
    while (at + attributeHeaderBytes <= input.length && this.#allowance.damaged > 0) {
      const level = input[at];
      if (level !== levels.message && level !== levels.attachment) break;

      const end = at + attributeHeaderBytes + input.readUInt32LE(at + 5);
      this.#data = input.subarray(at + attributeHeaderBytes, end);
      this.#at = 0;
      try {
        this.#attribute(level, input.readUInt16LE(at + 1));
      } catch (error) {
        if (!(error instanceof RangeError)) throw error;
        this.#allowance.damaged--;
        this.isComplete = false;
      }
      at = end + checksumBytes;
    }

    // Some gateways append a line end.
    const hasRest = input.subarray(at).some((byte) => byte !== 0 && byte !== 0x0a && byte !== 0x0d);
    if (at > input.length || hasRest) this.isComplete = false;
    return this;
  }

  #attribute(level: number, name: number): void {
    this.#count();
    const target = level === levels.message && name !== attributes.data ? this.properties : this.#attachmentFor(name);
    const simple = simpleAttributes.get(name);

    if (simple !== undefined && !target.bytes(simple[0])?.length) target.set(...simple, [this.#data]);
    if (name === attributes.codePage) this.codePage = this.#number();
    if (name === attributes.messageProperties || name === attributes.attachmentProperties) this.#properties(target);
    if (name === attributes.from) this.#sender();
    if (name !== attributes.recipients) return;

    for (let left = this.#number(); left > 0; left--) this.#properties(this.#added(this.recipients));
  }

  #attachmentFor(name: number): Properties {
    const last = this.attachments.at(-1);
    const isNew = name === attributes.newAttachment || (name === attributes.data && last?.is(ids.data, 'binary'));
    return last === undefined || isNew ? this.#added(this.attachments) : last;
  }

  #added(list: Properties[]): Properties {
    // A table of properties takes as much memory as several values.
    this.#count(4);
    list.push(new Properties(this));
    return list.at(-1)!;
  }

  #sender(): void {
    const nameEnd = 8 + this.#data.readUInt16LE(4);
    const address = this.#data.subarray(nameEnd, nameEnd + this.#data.readUInt16LE(6));
    this.properties.set(ids.senderName, types.string, [this.#data.subarray(8, nameEnd)]);
    this.properties.set(ids.senderAddress, types.string, [address.subarray(address.indexOf(':') + 1)]);
  }

  #properties(target: Properties): void {
    for (let left = this.#number(); left > 0; left--) {
      const tag = this.#number();
      const key = tag >>> 16 < 0x8000 ? tag >>> 16 : this.#namedKey();
      const type = tag & 0xffff & ~multipleValues;
      const size = fixedBytes[type];
      if (size === undefined && !variableTypes.includes(type)) throw new RangeError('unknown type of property');

      const count = size === undefined || tag & multipleValues ? this.#number() : 1;
      if (count > this.#data.length) throw new RangeError('more values than bytes');
      this.#count(Math.max(count, 1));
      target.set(
        key,
        type,
        Array.from({ length: count }, () => this.#take(size ?? this.#number())),
      );
    }
  }

  /** Returns '' for a property that is named by a string. None of those is shown. */
  #namedKey(): string {
    const set = this.#take(guidBytes).readUInt32LE();
    if (this.#number() === 0) return `${set.toString(16)}:${this.#number().toString(16)}`;
    this.#take(this.#number());
    return '';
  }

  #number(): number {
    this.#at += 4;
    return this.#data.readUInt32LE(this.#at - 4);
  }

  /** Returns what is left of a value that is cut off. */
  #take(length: number): Buffer {
    if (this.#at > this.#data.length && length > 0) throw new RangeError('a value is missing');
    const bytes = this.#data.subarray(this.#at, this.#at + length);
    if (bytes.length < length) this.isComplete = false;
    this.#at += 4 * Math.ceil(length / 4);
    return bytes;
  }

  #count(values = 1): void {
    if (values > this.#allowance.values) {
      this.#allowance.isExceeded = true;
      throw new RangeError('too many values');
    }
    this.#allowance.values -= values;
  }
}
