/**
 * Searches the sections of the manual. A word matches any part of the text, so `keepdeleted` finds `mailbox.keepDeleted`.
 *
 * A search reads the text once for each word, and takes at most `wordsMax` words.
 */
import { onFirstUse } from '../on-first-use.ts';
import { contentsFile, manualFiles, plainText, readSections } from './manual.ts';

export interface Hit {
  readonly url: string;
  readonly page: string;
  readonly title: string;
  /** Text and matches in turn. */
  readonly excerpt: readonly string[];
}

export interface Results {
  readonly hits: readonly Hit[];
  /** True if no section has all words. */
  readonly isPartial: boolean;
}

interface Entry extends Omit<Hit, 'excerpt'> {
  readonly text: string;
  readonly weight: number;
}

export const queryLengthMax = 200;
const wordsMax = 8;
const hitsMax = 30;
const matchesCountedMax = 8;
const excerptLength = 240;
const typicalSectionLength = 1_000;

const fillers = new Set('an and are can do does for how in is it my of on or the to what why with'.split(' '));

export const searchIndex = onFirstUse(async (): Promise<readonly Entry[]> => {
  const entries: Entry[] = [];

  for (const [url, file] of await manualFiles()) {
    if (!file.endsWith('.md') || file === contentsFile) continue;
    const sections = (await readSections(file)).filter(({ depth }) => depth > 0);
    // Most readers want the steps of a task.
    const weight = /^(?:reference|internals|evaluate|applications)\//.test(file) ? 0.6 : 1;
    for (const { title, anchor, markdown } of sections)
      entries.push({ url: `${url}#${anchor}`, page: sections[0]!.title, title, text: plainText(markdown), weight });
  }

  return entries;
});

/** Returns a pattern for each word, without a common ending. The dot is the only special character that a word can have. */
function patternsOf(query: string): RegExp[] {
  const words = query.toLowerCase().match(/[\p{L}\p{N}]+(?:[._-][\p{L}\p{N}]+)*/gu) ?? [];
  const stems = words
    .filter((word) => word.length > 1 && !fillers.has(word))
    .map((word) => word.replace(/(?<=^[a-z]{5,})(?:ing|ed|es|s)$|(?<=^[a-z]{3}[^as])s$/, ''));

  return [...new Set(stems)].slice(0, wordsMax).map((stem) => new RegExp(stem.replaceAll('.', '\\.'), 'gi'));
}

function countIn(text: string, pattern: RegExp): number {
  let count = 0;
  pattern.lastIndex = 0;
  while (count < matchesCountedMax && pattern.test(text)) count++;

  return count;
}

/** As in BM25, repeats add less and less, and count less in a long section. A short heading with the word counts most. */
function relevance({ page, title, text }: Entry, pattern: RegExp): number {
  const count = countIn(text, pattern);
  const inTitle = countIn(title, pattern) > 0 ? 1 + pattern.source.length / title.length : 0;
  const inPage = countIn(page, pattern) > 0 ? 0.4 : 0;

  return count / (count + 0.5 + text.length / typicalSectionLength) + inTitle + inPage;
}

export function search(entries: readonly Entry[], query: string): Results {
  const patterns = patternsOf(query);
  const rated = entries.map((entry) => ({ entry, wordCount: 0, score: 0 }));

  for (const pattern of patterns) {
    const scores = entries.map((entry) => relevance(entry, pattern));
    const rarity = Math.log(1 + entries.length / scores.filter((score) => score > 0).length);
    for (const [at, each] of rated.entries()) {
      if (scores[at] === 0) continue;
      each.wordCount++;
      each.score += scores[at]! * rarity * each.entry.weight;
    }
  }

  const found = rated.filter(({ wordCount }) => wordCount > 0);
  // A heading with most of the words can be a better answer than a long table with all of them.
  found.sort((a, b) => b.score * b.wordCount ** 2 - a.score * a.wordCount ** 2);

  const anyWord = new RegExp(`((?:${patterns.map(({ source }) => source).join('|')})[a-z]*)`, 'i');
  return {
    hits: found.slice(0, hitsMax).map(({ entry }) => hitOf(entry, anyWord)),
    isPartial: found.every(({ wordCount }) => wordCount < patterns.length),
  };
}

function hitOf({ url, page, title, text }: Entry, anyWord: RegExp): Hit {
  const start = text.lastIndexOf(' ', text.search(anyWord) - excerptLength / 4) + 1;
  const end = text.indexOf(' ', start + excerptLength);
  const shown = (start > 0 ? '… ' : '') + (end < 0 ? text.slice(start) : `${text.slice(start, end)} …`);

  return { url, page, title, excerpt: shown.split(anyWord) };
}
