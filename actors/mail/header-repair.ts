/**
 * Repairs the header mistakes of scripts and devices at submission, where their meaning is clear (RFC 6409 §8).
 *
 * Repairs come before the checks, which therefore judge the bytes that are sent. Each function returns its argument if
 * there is nothing to repair, and reads no further than `headerBytesMax`. Line ends must be CRLF.
 */
import { addressesIn } from './authors.ts';
import { joined } from './complete-header.ts';
import { endOfField, endOfLine, endOfName, headerBytesMax, headerFields, isEmptyLine } from './header-fields.ts';
import { repairedMailbox } from './mailbox-repair.ts';
import { toEncodedWords } from './transfer-encoding.ts';

type Bytes = Uint8Array<ArrayBuffer>;

/** A byte order mark, and the separator line of an mbox file. `From :` is a field (RFC 5322 §4.5). */
const filePrefix = /^(?:\xef\xbb\xbf)?(?:From (?![ \t]*:)[^\r\n]*\r\n)?/;
/** Fields that must not slip into the body unnoticed. */
const importantField = /^[ \t]*(?:from|sender|to|cc|(?:resent-)?bcc|subject|mime-version|content-[\w-]+)[ \t]*:/im;
const authorFields = ['from', 'sender', 'resent-from', 'resent-sender'];

/** Removes what a file has in front of the message. */
export function withoutFilePrefix(bytes: Bytes): Bytes {
  // A byte order mark starts with 0xEF, and `From ` ends with a space.
  if (bytes[0] !== 0xef && bytes[4] !== 0x20) return bytes;
  const prefixBytes = filePrefix.exec(headerOf(bytes).toString('latin1', 0, 1_000))?.[0].length ?? 0;
  return prefixBytes === 0 ? bytes : joined([bytes.subarray(prefixBytes)]);
}

/** Adds the missing empty line before the first line that is not a field, unless important fields follow that line. */
export function withHeaderEnd(bytes: Bytes): Bytes {
  const header = headerOf(bytes);
  let at = 0;
  while (at < header.length) {
    const lineEnd = endOfLine(header, at);
    if (isEmptyLine(header, at, lineEnd) || lineEnd >= headerBytesMax) return bytes;
    if (endOfName(header, at, lineEnd) < 0) break;
    at = endOfField(header, lineEnd);
  }
  if (at === header.length) return bytes;
  const emptyLine = header.indexOf('\r\n\r\n', at);
  if (importantField.test(header.toString('latin1', at, emptyLine < 0 ? header.length : emptyLine))) return bytes;
  return joined([bytes.subarray(0, at), Buffer.from('\r\n'), bytes.subarray(at)]);
}

/**
 * Rewrites malformed From, Sender, Resent-From and Resent-Sender fields, and removes an empty Sender.
 * @param bytes a message that passed `checkSubmittedHeader`, which bounds the number of fields
 * @param defaultAuthor the address for a From that is missing or has none; null to leave that to the caller's checks
 * @param defaultName the display name for a From that is missing
 * @param mayUseAnyAuthor true for a client without sender rules, whose display names may then contain an address
 */
export function withRepairedAuthors(
  bytes: Bytes,
  defaultAuthor: string | null,
  defaultName = '',
  mayUseAnyAuthor = false,
): Bytes {
  const { fields, end } = headerFields(bytes);
  const header = headerOf(bytes);
  const fallback = defaultAuthor === null ? null : Buffer.from(defaultAuthor).toString('latin1');
  const parts: Uint8Array[] = [];
  let at = 0;
  // The first of each name only: that bounds the work, and older Resent- fields are not the submitter's.
  const unseen = new Set(authorFields);
  for (const { name, from, valueFrom, to } of fields) {
    if (!unseen.delete(name) || addressesIn(bytes.subarray(valueFrom, to)) !== null) continue;
    const value = header.toString('latin1', valueFrom, to);
    if (name === 'sender' && value.trim() === '') {
      parts.push(bytes.subarray(at, from));
    } else {
      // A repair would break the signature of a message that is only passed on.
      const allowsAddressInName = mayUseAnyAuthor && !fields.some((field) => field.name === 'dkim-signature');
      const repaired = repairedMailbox(value, name === 'from' ? fallback : null, allowsAddressInName);
      if (repaired === null) continue;
      parts.push(bytes.subarray(at, valueFrom), Buffer.from(` ${repaired}\r\n`, 'latin1'));
    }
    at = to;
  }
  if (defaultAuthor !== null && !fields.some(({ name }) => name === 'from')) {
    parts.push(bytes.subarray(at, end), Buffer.from(`From: ${phraseOf(defaultName)}<${defaultAuthor}>\r\n`));
    at = end;
  }
  return parts.length === 0 ? bytes : joined([...parts, bytes.subarray(at)]);
}

/** Returns a display name with the space that follows it. Quotes need no escapes, because such names are encoded. */
function phraseOf(name: string): string {
  if (name === '') return '';
  return /[^ -~]|["\\]/.test(name) ? `${toEncodedWords(name).replaceAll(' ', '\r\n ')} ` : `"${name}" `;
}

function headerOf(bytes: Bytes): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, Math.min(bytes.byteLength, headerBytesMax));
}
