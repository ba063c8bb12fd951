/** The text form of a 256-bit key: a prefix that says what it is for, the key in hex, and eight check digits. */
import { hash } from 'node:crypto';
import { decodeTextFile } from './text-file.ts';

export const keyBytes = 32;

/** The check digits tell a mistyped key from another key. */
const checkDigits = (key: Uint8Array): string => hash('sha256', key, 'hex').slice(0, 8);

export const formatKeyText = (prefix: string, key: Uint8Array): string =>
  `${prefix}${Buffer.from(key).toString('hex')}${checkDigits(key)}`;

/** Returns the content of a key file without its encoding, comments, white space and the quotes around the key. */
export function keyTextOf(bytes: Uint8Array): string {
  return decodeTextFile(bytes)
    .text.replaceAll(/#.*/g, '')
    .replaceAll(/[\s\u200b\x1a]/g, '')
    .replace(/^(["'])(.*)\1$/, '$2');
}

/**
 * Ignores letter case.
 * @param text starts with `prefix`
 * @returns the key, or a problem that completes "The key file …" and does not quote the text
 */
export function parseKeyText(prefix: string, text: string): Uint8Array | string {
  const [, digits = '', ...more] = text.toLowerCase().split(prefix);
  if (more.length > 0) return 'contains more than one key';
  const key = Uint8Array.from(Buffer.from(digits.slice(0, 2 * keyBytes), 'hex'));
  const isIntact = key.length === keyBytes && digits.slice(2 * keyBytes) === checkDigits(key);
  return isIntact ? key : 'contains a key that is incomplete, mistyped or followed by other text';
}
