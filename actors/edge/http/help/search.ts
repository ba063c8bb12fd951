/**
 * Searches the sections of the manual. A long word matches any part of the text, so `keepdeleted` finds `mailbox.keepDeleted`.
 *
 * `search-terms.ts` reads the query, and `ranking.ts` scores the sections. This file builds the index and orders the results.
 */
import { posix } from 'node:path';
import { onFirstUse } from '../on-first-use.ts';
import { keywordsByPage } from './keywords.ts';
import { contentsFile, manualFiles, plainText, readSections, type Section, urlOf } from './manual.ts';
import { rate, type Searchable } from './ranking.ts';
import { anyOf, queryVocabulary, termsOf } from './search-terms.ts';
import type { Vocabulary } from './spelling.ts';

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

interface Entry extends Searchable {
  readonly url: string;
}

interface SearchIndex {
  readonly entries: readonly Entry[];
  readonly vocabulary: Vocabulary;
}

export const queryLengthMax = 200;
const hitsMax = 30;
const excerptLength = 240;

/** The share of its score that a section keeps for each better section of the same page, so that one page does not fill the results. */
const samePageFactor = 0.95;

/** The share of its score that a heading keeps if it only groups other sections. */
const emptyFactor = 0.6;

/** Most readers want the steps of a task. Few look for the actor runtime, and an alert links to its own section. */
function weightOf(file: string, title: string, parent: string): number {
  if (file.startsWith('reference/') || file.startsWith('internals/')) return 0.5;
  if (/^applications\/(?:runtime|client|effects|workflows|schedules)|^evaluate\/(?:performance|tested)/.test(file))
    return 0.6;

  return title === 'Limits' || (parent === 'Alerts' && file === 'troubleshooting.md') ? 0.9 : 1;
}

/** The manual links most often to the sections that most readers need. */
const popularityOf = (linkCount: number): number => 1 + 0.04 * Math.log1p(linkCount);

/** Returns the texts of the links in a page, each with the URL of its target. */
function linksOf(file: string, markdown: string): { readonly target: string; readonly label: string }[] {
  const links = [...markdown.matchAll(/(?<!!)\[([^[\]]+)\]\(([\w./-]+\.md)?(#[\w-]+)?\)/g)];

  return links.map(([, label = '', path, anchor = '']) => {
    const targetFile = path === undefined ? file : posix.join(posix.dirname(file), path);
    return { target: urlOf(targetFile) + anchor, label: plainText(label) };
  });
}

export function indexOf(entries: readonly Entry[]): SearchIndex {
  const texts = entries.map(({ title, text }) => `${title} ${text}`);
  // A key or an error code names no topic, or "create accounts" would be read as the compound in `oidc.createAccounts`.
  const topics = entries.map(({ title, keywords = '' }) => `${title.replaceAll(/\b[a-z]+[A-Z]\w*/g, '')} ${keywords}`);

  return { entries, vocabulary: queryVocabulary(texts.join(' '), topics.join(' ')) };
}

export const searchIndex = onFirstUse(async (): Promise<SearchIndex> => {
  const pages: { url: string; file: string; sections: Section[] }[] = [];
  for (const [url, file] of await manualFiles()) {
    if (file.endsWith('.md'))
      pages.push({ url, file, sections: (await readSections(file)).filter(({ depth }) => depth > 0) });
  }

  const links = pages.flatMap(({ file, sections }) => sections.flatMap(({ markdown }) => linksOf(file, markdown)));
  const linksByTarget = Map.groupBy(links, ({ target }) => target);
  const entries: Entry[] = [];

  for (const { url, file, sections } of pages) {
    if (file === contentsFile) continue;
    for (const [at, { depth, title, anchor, markdown }] of sections.entries()) {
      const parent = sections.findLast((each, before) => before < at && each.depth < depth)?.title ?? '';
      const inbound = linksByTarget.get(at === 0 ? url : `${url}#${anchor}`) ?? [];
      const text = plainText(markdown);
      entries.push({
        url: `${url}#${anchor}`,
        page: sections[0]!.title,
        title,
        labels: [...new Set([parent, ...inbound.map(({ label }) => label)])].join('. '),
        keywords: keywordsByPage[file.replace(/\.md$/, '')]?.[anchor] ?? '',
        text,
        weight: weightOf(file, title, parent) * popularityOf(inbound.length) * (text === '' ? emptyFactor : 1),
      });
    }
  }

  return indexOf(entries);
});

/** A key, the last part of a key, a command or a code names its own entry. A plain word, such as `relay`, asks for a topic. */
function isNameOf({ title }: Entry, query: string): boolean {
  const lastPart = /(?<=\.)[a-z]+[A-Z]\w*$/.exec(title)?.[0];
  if (lastPart?.toLowerCase() === query.toLowerCase()) return true;

  return !/^[A-Z]?[a-z]+$/.test(query) && (title === query || title === `ringpost ${query}`);
}

export function search({ entries, vocabulary }: SearchIndex, query: string): Results {
  const terms = termsOf(query, vocabulary);
  const anyTerm = anyOf(terms);
  const rated = rate(entries, terms).sort((a, b) => b.score - a.score);
  const found = [...Map.groupBy(rated, ({ entry }) => entry.page).values()].flatMap((sections) =>
    sections.map(({ entry, score }, rank) => ({
      entry,
      isNamed: isNameOf(entry, query),
      score: score * samePageFactor ** Math.min(rank, 3),
    })),
  );

  found.sort((a, b) => Number(b.isNamed) - Number(a.isNamed) || b.score - a.score);

  return {
    hits: found.slice(0, hitsMax).map(({ entry }) => hitOf(entry, anyTerm)),
    isPartial: rated.every(({ termCount }) => termCount < terms.length),
  };
}

function hitOf({ url, page, title, text }: Entry, anyTerm: RegExp): Hit {
  const start = text.lastIndexOf(' ', text.search(anyTerm) - excerptLength / 4) + 1;
  const end = text.indexOf(' ', start + excerptLength);
  const shown = (start > 0 ? '… ' : '') + (end < 0 ? text.slice(start) : `${text.slice(start, end)} …`);

  return { url, page, title, excerpt: shown.split(anyTerm) };
}
