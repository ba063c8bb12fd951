/**
 * Names of mailboxes as clients of IMAP4rev1 write them (RFC 3501 §5.1.3): printable ASCII as it is, `&` as `&-`, the rest
 * as UTF-16 in base64 with `,` for `/`, between `&` and `-`.
 */
import { BadMailboxName, shown } from './bad-syntax.ts';

/** What is between never holds another `&`: a scan for `-` from each of thousands would take seconds. */
const run = /&([^&-]*)-/g;
const beyondAscii = /&|[^\x20-\x7e]+/g;

/** @throws {BadMailboxName} */
export function decodeModifiedUtf7(text: string): string {
  if (!text.includes('&')) return text;
  const decoded = text.replace(run, (_, code: string) => (code === '' ? '&' : decodeRun(code)));
  // One spelling for each name, so that two names never lead to one folder, nor a name to none of what LIST says.
  if (encodeModifiedUtf7(decoded) !== text) throw notUtf7(text);
  return decoded;
}

export function encodeModifiedUtf7(text: string): string {
  return text.replace(beyondAscii, (part) => (part === '&' ? '&-' : `&${encodeRun(part)}-`));
}

function decodeRun(code: string): string {
  const bytes = Buffer.from(code.replaceAll(',', '/'), 'base64');
  if (bytes.length % 2 !== 0) throw notUtf7(code);
  const text = bytes.swap16().toString('utf16le');
  if (!text.isWellFormed()) throw notUtf7(code);
  return text;
}

function encodeRun(text: string): string {
  return Buffer.from(text, 'utf16le').swap16().toString('base64').replace(/=+$/, '').replaceAll('/', ',');
}

function notUtf7(text: string): BadMailboxName {
  return new BadMailboxName(
    `${shown(text)} is not valid modified UTF-7 (RFC 3501 section 5.1.3); write a literal & as &-`,
  );
}
