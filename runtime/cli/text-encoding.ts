/** Recognises how an editor or a shell encoded a text file: UTF-8 with or without a byte order mark (BOM), or UTF-16. */
import { isUtf8 } from 'node:buffer';
import { badFile } from './codes.ts';

export interface TextEncoding {
  /** `utf-8` stands for every encoding that has ASCII as a subset. */
  readonly name: 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32';
  readonly bomBytes: number;
}

/** Each pattern matches the first bytes in hex: a BOM, or two Latin-1 characters with their zero bytes. */
const encodings: readonly (readonly [RegExp, TextEncoding])[] = [
  [/^efbbbf/, { name: 'utf-8', bomBytes: 3 }],
  [/^(fffe0000|0000feff)/, { name: 'utf-32', bomBytes: 4 }],
  [/^fffe/, { name: 'utf-16le', bomBytes: 2 }],
  [/^feff/, { name: 'utf-16be', bomBytes: 2 }],
  [/^((?!00)..00){2}/, { name: 'utf-16le', bomBytes: 0 }],
  [/^(00(?!00)..){2}/, { name: 'utf-16be', bomBytes: 0 }],
];

export function detectEncoding(head: Buffer): TextEncoding {
  const hex = head.toString('hex', 0, 4);
  return encodings.find(([pattern]) => pattern.test(hex))?.[1] ?? { name: 'utf-8', bomBytes: 0 };
}

export const saveAsUtf8 = 'Fix: save it as UTF-8';

/**
 * Removes a BOM and converts UTF-16 to UTF-8. Other bytes are returned unchanged.
 * @param source the file name, for errors
 * @throws {OperationError} `badFile`
 */
export function toUtf8(bytes: Buffer, source: string): Buffer {
  const { name, bomBytes } = detectEncoding(bytes);
  if (name === 'utf-8') return bytes.subarray(bomBytes);
  if (name === 'utf-32') throw badFile(source, `it is encoded as UTF-32. ${saveAsUtf8}`);
  try {
    return Buffer.from(new TextDecoder(name, { fatal: true }).decode(bytes));
  } catch {
    throw badFile(source, `it begins as UTF-16 but is not valid UTF-16. ${saveAsUtf8}`);
  }
}

/** Decodes UTF-8 or UTF-16 and never guesses another encoding. @throws {OperationError} `badFile` */
export function decodeText(bytes: Buffer, source: string): string {
  const utf8 = toUtf8(bytes, source);
  if (isUtf8(utf8)) return utf8.toString('utf8');
  const lines = utf8.toString('latin1').split(/\r\n?|\n/);
  const number = lines.findIndex((line) => !isUtf8(Buffer.from(line, 'latin1'))) + 1;
  throw badFile(source, `line ${number} is not valid UTF-8; it may be Latin-1 or Windows-1252. ${saveAsUtf8}`);
}
