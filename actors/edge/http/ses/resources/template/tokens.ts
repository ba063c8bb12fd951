/** Splits a Handlebars template into text and tags in linear time, and removes the white space that Handlebars removes. */
import { TemplateSyntaxError } from './syntax.ts';

export interface Tag {
  readonly kind: 'value' | 'raw' | 'open' | 'openInverse' | 'inline' | 'else' | 'close' | 'partial' | 'comment';
  /** Without braces, `~` and the mark of its kind. */
  readonly content: string;
  readonly offset: number;
  readonly trimsBefore: boolean;
  readonly trimsAfter: boolean;
}

/** `texts[i]` precedes `tags[i]`, and the last text follows the last tag. */
export interface Tokens {
  readonly texts: readonly string[];
  readonly tags: readonly Tag[];
}

const marks: readonly (readonly [RegExp, Tag['kind']])[] = [
  [/^#\*\s*inline\s/, 'inline'],
  [/^#/, 'open'],
  [/^\//, 'close'],
  [/^>/, 'partial'],
  [/^&/, 'raw'],
  [/^(?:\^\s*$|\s*else(?:\s|$))/, 'else'],
  [/^\^/, 'openInverse'],
];

export function tokenize(source: string): Tokens {
  const texts: string[] = [];
  const tags: Tag[] = [];
  let text = '';
  let at = 0;
  for (let start = source.indexOf('{{'); start >= 0; start = source.indexOf('{{', at)) {
    const before = source.slice(at, start);
    text += before.endsWith('\\') ? before.slice(0, -1) : before;
    if (before.endsWith('\\') && !before.endsWith('\\\\')) {
      text += '{{';
      at = start + 2;
      continue;
    }
    const { tag, end } = readTag(source, start);
    texts.push(text);
    tags.push(tag);
    text = '';
    at = end;
  }
  texts.push(text + source.slice(at));
  return { texts: trimmed(texts, tags), tags };
}

function readTag(source: string, offset: number): { tag: Tag; end: number } {
  const trimsBefore = source[offset + 2] === '~';
  const from = offset + (trimsBefore ? 3 : 2);
  const isTriple = source[from] === '{';
  const closer = isTriple ? /\}(~?)\}\}/g : source.startsWith('!--', from) ? /--(~?)\}\}/g : /(~?)\}\}/g;
  closer.lastIndex = from;
  const closed = closer.exec(source);
  if (closed === null) throw new TemplateSyntaxError('a tag is not closed', offset);
  const inside = source.slice(from, closed.index);
  const common = { offset, trimsBefore, trimsAfter: closed[1] === '~' };
  return { tag: { ...common, ...classify(inside, isTriple) }, end: closer.lastIndex };
}

function classify(inside: string, isTriple: boolean): Pick<Tag, 'kind' | 'content'> {
  if (isTriple) return { kind: 'raw', content: inside.slice(1).trim() };
  if (inside.startsWith('!')) return { kind: 'comment', content: '' };
  for (const [pattern, kind] of marks) {
    const mark = pattern.exec(inside);
    if (mark !== null) return { kind, content: inside.slice(mark[0].length).trim() };
  }
  return { kind: 'value', content: inside.trim() };
}

/** Applies `~`, and removes each line that holds nothing but a block tag, a partial or a comment. */
function trimmed(texts: readonly string[], tags: readonly Tag[]): string[] {
  const ranges = texts.map(({ length }) => ({ start: 0, end: length }));
  for (const [index, { kind, trimsBefore, trimsAfter }] of tags.entries()) {
    const [before, after] = [texts[index]!, texts[index + 1]!];
    const lineStart = before.lastIndexOf('\n') + 1;
    const lineEnd = after.includes('\n') ? after.indexOf('\n') + 1 : after.length;
    const startsLine = (lineStart > 0 || index === 0) && before.slice(lineStart).trim() === '';
    const endsLine = (after.includes('\n') || index === tags.length - 1) && after.slice(0, lineEnd).trim() === '';
    if (kind !== 'value' && kind !== 'raw' && startsLine && endsLine) {
      ranges[index]!.end = lineStart;
      ranges[index + 1]!.start = lineEnd;
    }
    if (trimsBefore) ranges[index]!.end = before.trimEnd().length;
    if (trimsAfter) ranges[index + 1]!.start = after.length - after.trimStart().length;
  }
  return ranges.map(({ start, end }, index) => texts[index]!.slice(start, end));
}
