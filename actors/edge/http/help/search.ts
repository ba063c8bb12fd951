/**
 * Searches the sections of the manual. A long word matches any part of the text, so `keepdeleted` finds `mailbox.keepDeleted`.
 *
 * A search reads the text once for each term of the query, and `termsOf` limits their number.
 */
import { onFirstUse } from '../on-first-use.ts';
import { contentsFile, manualFiles, plainText, readSections } from './manual.ts';
import { type Term, termsOf } from './search-terms.ts';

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
const hitsMax = 30;
const matchesCountedMax = 8;
const excerptLength = 240;
const typicalSectionLength = 1_000;

/** Most readers want the steps of a task, and most tasks are about mail or calendars. */
function weightOf(file: string, title: string): number {
  if (/^(?:reference|internals|evaluate|applications)\//.test(file) || title === 'Limits') return 0.5;

  return /^(?:mail|calendars)\//.test(file) ? 1 : 0.85;
}

export const searchIndex = onFirstUse(async (): Promise<readonly Entry[]> => {
  const entries: Entry[] = [];

  for (const [url, file] of await manualFiles()) {
    if (!file.endsWith('.md') || file === contentsFile) continue;
    const sections = (await readSections(file)).filter(({ depth }) => depth > 0);
    for (const { title, anchor, markdown } of sections) {
      const weight = weightOf(file, title);
      entries.push({ url: `${url}#${anchor}`, page: sections[0]!.title, title, text: plainText(markdown), weight });
    }
  }

  return entries;
});

function countIn(text: string, pattern: RegExp): number {
  let count = 0;
  pattern.lastIndex = 0;
  while (count < matchesCountedMax && pattern.test(text)) count++;

  return count;
}

/** As in BM25, repeats add less and less, and count less in a long section. A heading with the typed word counts most. */
function relevance({ page, title, text }: Entry, { typed, withSynonyms }: Term): number {
  const count = countIn(text, withSynonyms);
  const inText = count / (count + 1 + text.length / typicalSectionLength);
  const inPage = page.search(withSynonyms) < 0 ? 0 : 0.6;
  if (title.search(withSynonyms) < 0) return inText + inPage;

  return inText + inPage + (title.search(typed) < 0 ? 0.7 : 0.85);
}

/** Returns the share of a heading that the query matches, from 0 to 1. */
const coverage = (title: string, anyTerm: RegExp): number =>
  1 - title.replace(anyTerm, '').length / (title.length || 1);

export function search(entries: readonly Entry[], query: string): Results {
  const terms = termsOf(query);
  const rated = entries.map((entry) => ({ entry, termCount: 0, rarity: 0, titleRarity: 0, score: 0 }));

  for (const term of terms) {
    const scores = entries.map((entry) => relevance(entry, term));
    const rarity = Math.log(1 + entries.length / scores.filter((score) => score > 0).length);
    for (const [at, each] of rated.entries()) {
      if (scores[at] === 0) continue;
      each.termCount++;
      each.rarity += rarity;
      if (each.entry.title.search(term.withSynonyms) >= 0) each.titleRarity += rarity;
      each.score += scores[at]! * rarity;
    }
  }

  const anyTerm = new RegExp(`((?:${terms.map(({ withSynonyms }) => withSynonyms.source).join('|')})[a-z]*)`, 'gi');
  const found = rated.filter(({ termCount }) => termCount > 0);
  for (const each of found) {
    // A heading gains little from a common word alone, such as "mail".
    const titleBonus = (coverage(each.entry.title, anyTerm) * each.titleRarity) / each.rarity;
    // A section may lack a term, and loses the more the rarer that term is.
    each.score *= Math.sqrt(each.rarity) * each.entry.weight * (1 + titleBonus);
  }

  // A key, a command or a code leads to its own entry. A plain word, such as `relay`, asks for a topic.
  const names = /^[A-Z]?[a-z]+$/.test(query) ? [] : [query, `ringpost ${query}`];
  const named = ({ title }: Entry): number => Number(names.includes(title));
  found.sort((a, b) => named(b.entry) - named(a.entry) || b.score - a.score);

  return {
    hits: found.slice(0, hitsMax).map(({ entry }) => hitOf(entry, anyTerm)),
    isPartial: found.every(({ termCount }) => termCount < terms.length),
  };
}

function hitOf({ url, page, title, text }: Entry, anyTerm: RegExp): Hit {
  const start = text.lastIndexOf(' ', text.search(anyTerm) - excerptLength / 4) + 1;
  const end = text.indexOf(' ', start + excerptLength);
  const shown = (start > 0 ? '… ' : '') + (end < 0 ? text.slice(start) : `${text.slice(start, end)} …`);

  return { url, page, title, excerpt: shown.split(anyTerm) };
}
