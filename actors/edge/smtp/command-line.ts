/** Splits a command line into its verb and argument (RFC 5321 §4.1.1). */
import { isUtf8 } from 'node:buffer';
import { type Reply, replies } from './replies.ts';

export interface CommandLine {
  /** Upper-case. */
  readonly name: string;
  readonly argument: string;
}

/** Nearly every line has this form, which needs no cleaning. */
const usualLine = /^[A-Z]{4}(?: [ -~]*)?$/;
const controls = /[\0-\x1f\x7f]/;
const beyondAscii = /[\x80-\xff]/;

/**
 * @param raw one line without its end, in Latin-1
 * @returns the reply, when it is no command line at all
 */
export function parseCommandLine(raw: string): CommandLine | Reply {
  if (usualLine.test(raw)) return { name: raw.slice(0, 4), argument: raw.slice(5).trim() };
  const text = withoutPadding(raw);
  const name = verbOf(text);
  // A client's name only goes into Received, which replaces what it cannot hold.
  const isGreeting = (name === 'EHLO' || name === 'HELO') && !text.includes('\r');
  if (!isGreeting && controls.test(text)) return replies.controlCharacters;
  const line = isGreeting || !beyondAscii.test(text) ? text : decodeUtf8(text);
  if (line === null) return replies.notUtf8;
  return { name, argument: line.slice(name.length + 1).trim() };
}

/** The verb alone, for a line that may have to wait. */
export function verbOf(line: string): string {
  return (/^[ \t]*([^ \t]*)/.exec(line)?.[1] ?? '').toUpperCase();
}

/** Turns tabs into spaces, and removes leading blanks and the CRs that a doubly converted line end leaves. */
function withoutPadding(raw: string): string {
  let end = raw.length;
  while (raw[end - 1] === '\r') end--;
  return raw.slice(0, end).replaceAll('\t', ' ').replace(/^ +/, '');
}

/** A web page that posts to this port must not get to a second line (cross-protocol request). */
export function isHttpRequest({ name, argument }: CommandLine): boolean {
  return /^(?:OPTIONS|GET|HEAD|POST|PUT|DELETE|TRACE|CONNECT)$/.test(name) && /HTTP\/\d/i.test(argument);
}

/** RFC 6531 §3.3 allows UTF-8 in commands. Null when it is neither that nor ASCII. */
function decodeUtf8(raw: string): string | null {
  const bytes = Buffer.from(raw, 'latin1');
  return isUtf8(bytes) ? bytes.toString('utf8') : null;
}
