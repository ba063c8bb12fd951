/** Joins the words that the end of a line has split. */
import { TextBuilder } from '../../mail/long-text.ts';
import { parameterOf } from '../../mail/mime/parameters.ts';
import type { Part } from '../../mail/mime/structure.ts';

/** Thai, Lao, Chinese and Japanese have no spaces, so a line may end anywhere. */
const unspaced = '[\\u0e00-\\u0eff\\u2e80-\\u2fff\\u3001-\\u9fff]';
const wrap = new RegExp(`${unspaced} ?\\r?\\n[> ]{0,20}(?=${unspaced})|\\u00ad\\r?\\n[> ]{0,20}`, 'g');

/** The first bytes of those letters in UTF-8. */
export const unspacedStarts: readonly Buffer[] = 'e0b8 e0b9 e0ba e381 e382 e383 e4 e5 e6 e7 e8 e9'
  .split(' ')
  .map((hex) => Buffer.from(hex, 'hex'));

/** Joins lines between two letters of a script without spaces, also in a quote, and after a soft hyphen. */
export function unwrapped(text: string): string {
  if (Buffer.byteLength(text) === text.length) return text;

  const result = new TextBuilder();
  let at = 0;
  for (const { 0: match, index } of text.matchAll(wrap)) {
    result.add(text.slice(at, index + 1));
    at = index + match.length;
  }
  return result.text() + text.slice(at);
}

const phraseCharactersMax = 200;

/** Returns the passages that `unwrapped` changes, as written. A line end there may also stand for a space, as within a name. */
export function wrappedPassages(text: string): string[] {
  if (Buffer.byteLength(text) === text.length) return [];

  const passages: { readonly from: number; to: number }[] = [];
  for (const { 0: match, index } of text.matchAll(wrap)) {
    const from = Math.max(0, index - phraseCharactersMax);
    const to = index + match.length + phraseCharactersMax;
    const last = passages.at(-1);
    if (last !== undefined && from <= last.to) last.to = to;
    else passages.push({ from, to });
  }
  return passages.map(({ from, to }) => text.slice(from, to));
}

/** Joins the soft lines of a text with DelSp=yes, which may end within a word (RFC 3676 §4.2). */
export function unflowed(text: string, { parameters }: Part): string {
  const has = (name: string, value: string): boolean => parameterOf(parameters, name)?.toLowerCase() === value;
  if (!has('delsp', 'yes') || !has('format', 'flowed')) return text;

  const result = new TextBuilder();
  /** The quote marks of the previous line, if it is soft. */
  let openMarks: string | null = null;
  for (const match of text.matchAll(/(>*)( ?)([^\r\n]*)(\r?\n?)/g)) {
    const marks = match[1]!;
    const line = match[3]!;
    const isSeparator = line === '-- ';
    if (openMarks !== marks || isSeparator) result.add(`${openMarks === null ? '' : '\n'}${marks}${match[2]}`);

    const isSoft = line.endsWith(' ') && !isSeparator;
    result.add(isSoft ? line.slice(0, -1) : line + match[4]!);
    openMarks = isSoft ? marks : null;
  }
  return result.text();
}

const hyphenation = /([\p{L}\p{M}\p{N}])[-\u2010] ?\n ?(?=([\p{L}\p{N}]))/gu;
const contextCharacters = 40;

/**
 * Joins the hyphenated words of a typeset page. Only a dictionary could tell "termi-nation" from "well-known" and "pre- and".
 * @param otherReadings receives each place with its hyphen, and a few words on both sides
 */
export function dehyphenated(page: string, otherReadings: Set<string>): string {
  return page.replace(hyphenation, (match: string, last: string, next: string, at: number) => {
    const end = at + match.length;
    const before = page.slice(Math.max(0, at - contextCharacters), at) + last;
    const after = page.slice(end, end + contextCharacters);
    const left = at > contextCharacters ? before.slice(before.indexOf(' ') + 1) : before;
    const right = after.length < contextCharacters ? after : after.replace(/ \S*$/, '');
    otherReadings.add(`${left}-${right}`).add(`${left}- ${right}`);
    return /\p{N}/u.test(last + next) ? `${last}-` : last;
  });
}
