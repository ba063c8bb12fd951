/**
 * Finds the byte ranges of BODY[…] (RFC 9051 §6.4.5).
 *
 * A message is its per-recipient prefix followed by its body. Offsets count from the start of the prefix.
 */
import type { Part, Structure } from './structure.ts';

export interface Section {
  /** `[]` is the mail itself, `[4, 2]` the second part of its fourth. */
  readonly path: readonly number[];
  /** For HEADER.FIELDS take the `header`, and of it a `fieldChooser`. */
  readonly what: 'all' | 'header' | 'text' | 'mime';
}

export interface ByteRange {
  readonly from: number;
  readonly to: number;
}

/** Null where the mail has no such part: answer NIL. */
export function sectionRange(structure: Structure, prefixBytes: number, { path, what }: Section): ByteRange | null {
  if (path.length === 0) {
    const contentFrom = prefixBytes + structure.root.contentFrom;
    const end = prefixBytes + structure.root.contentTo;
    // The prefix belongs to the mail's header.
    return what === 'text' ? { from: contentFrom, to: end } : { from: 0, to: what === 'all' ? end : contentFrom };
  }
  const part = partAt(structure, path);
  const place = part === null ? null : placeOf(part, what);
  return place === null ? null : { from: prefixBytes + place.from, to: prefixBytes + place.to };
}

function placeOf(part: Part, what: Section['what']): ByteRange | null {
  if (what === 'all') return { from: part.contentFrom, to: part.contentTo };
  if (what === 'mime') return { from: part.headerFrom, to: part.contentFrom };
  // HEADER and TEXT of a part are those of the mail in it; other parts have none.
  const root = part.message?.root;
  if (root === undefined) return null;
  return what === 'header'
    ? { from: root.headerFrom, to: root.contentFrom }
    : { from: root.contentFrom, to: root.contentTo };
}

/** `<offset.count>` of a range; behind its end it is empty. */
export function partOfRange({ from, to }: ByteRange, offset: number, count: number): ByteRange {
  const start = Math.min(from + offset, to);
  return { from: start, to: Math.min(start + count, to) };
}

/**
 * The parts of a mail in a part are counted as if they were the part's own, and what has no parts has one, which is its
 * content (RFC 9051 §6.4.5.1). Null where there is none of that number.
 */
export function partAt({ root }: Structure, path: readonly number[]): Part | null {
  let within: Part | null = root;
  let part: Part | null = null;
  for (const number of path) {
    if (within === null) return null;
    const only: Part | null = number === 1 ? within : null;
    part = within.parts.length === 0 ? only : (within.parts[number - 1] ?? null);
    if (part === null) return null;
    within = part.message?.root ?? (part.parts.length > 0 ? part : null);
  }
  return part;
}

/** RFC 5322 §3.6.8 and §4.5, within the limit of `headerFields`. */
const fieldName = /[!-9;-~]{1,128}(?=[ \t]*:)/y;

/**
 * HEADER.FIELDS and HEADER.FIELDS.NOT: returns a function that gives the fields of these names, or all others, and an empty line. In
 * its texts, one character is one byte.
 * @param names in any case
 */
export function fieldChooser(names: Iterable<string>, isNot: boolean): (header: string) => string {
  const wanted = new Set(Array.from(names, (name) => name.toLowerCase()));
  return (header) => {
    // V8 has many kinds of strings, so `header.charCodeAt` would be a slow lookup.
    const codeAt = (at: number): number => (at < header.length ? String.prototype.charCodeAt.call(header, at) : -1);
    let chosen = '';
    let keptFrom = 0;
    let at = 0;
    while (at < header.length && codeAt(codeAt(at) === 0x0d ? at + 1 : at) !== 0x0a) {
      let end = at;
      do end = String.prototype.indexOf.call(header, '\n', end) + 1 || header.length;
      while (codeAt(end) === 0x20 || codeAt(end) === 0x09);

      fieldName.lastIndex = at;
      const name = fieldName.test(header) ? header.slice(at, fieldName.lastIndex).toLowerCase() : '';
      if (wanted.has(name) === isNot) {
        chosen += header.slice(keptFrom, at);
        keptFrom = end;
      }
      at = end;
    }
    return `${chosen}${header.slice(keptFrom, at)}\r\n`;
  };
}

export const latin1Of = (bytes: Uint8Array): string =>
  bytes.length === 0 ? '' : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
