/**
 * Scores sections for the terms of a query. The _names_ of a section are its heading and each of its keyword phrases.
 *
 * A section gains for each term that it has, for two successive terms in one name, and for the name that the query covers best.
 * The constants were tried on the titles of questions in public issue trackers. The text is read at most twice for each term.
 */
import { anyOf, significantWordCount, type Term } from './search-terms.ts';

export interface Searchable {
  /** The title of the page. */
  readonly page: string;
  readonly title: string;
  /** The heading above the section, and the texts of the links to it. */
  readonly labels: string;
  /** The phrases of readers for its task or symptom, from `keywords.ts`. */
  readonly keywords?: string;
  readonly text: string;
  readonly weight: number;
}

export interface Rated<Entry> {
  readonly entry: Entry;
  /** The number of terms that the section has. */
  readonly termCount: number;
  readonly score: number;
}

/** How one section has one term. */
interface Match {
  readonly strength: number;
  /** The names that have the term. */
  readonly names: readonly string[];
}

interface WeightedMatch extends Match {
  readonly weight: number;
}

const matchesCountedMax = 8;
const typicalSectionLength = 400;

/** Added to the number of sections with a term, so that a rare, incidental word does not outweigh the topic. */
const sectionCountOffset = 15;

/** The share of its strength that a match keeps if the section has only a synonym of the typed word. */
const synonymFactor = 0.7;

/** The share of its bonus that a name keeps for each of its words that the query lacks. */
const missingWordFactor = 0.4;

const nameBonus = 0.6;
const pairBonus = 0.35;

const has = (text: string, pattern: RegExp): boolean => text.search(pattern) >= 0;

function countIn(text: string, pattern: RegExp): number {
  let count = 0;
  pattern.lastIndex = 0;
  while (count < matchesCountedMax && pattern.test(text)) count++;

  return count;
}

/** As in BM25, repeats add less and less, and count less in a long section. A name counts more than any number of repeats. */
function matchOf({ page, title, labels, keywords = '', text }: Searchable, term: Term): Match | undefined {
  const { typed, withSynonyms } = term;
  const phrases = has(keywords, withSynonyms) ? keywords.split(/,\s+/) : [];
  const names = [title, ...phrases].filter((name) => has(name, withSynonyms));
  const count = countIn(text, withSynonyms);

  const inNames = names.length === 0 ? 0 : 1.5 + 0.6 * Math.log(names.length);
  const inText = (1.4 * count) / (count + 0.6 + text.length / typicalSectionLength);
  const inContext = (has(page, withSynonyms) ? 0.65 : 0) + (has(labels, withSynonyms) ? 0.2 : 0);
  const sum = inNames + inText + inContext;
  if (sum === 0) return undefined;

  const isTyped = [...names, text].some((part) => has(part, typed));
  // The exponent lets a section with several of the terms win over one that is full of a single term.
  return { strength: sum ** 0.65 * (isTyped ? 1 : synonymFactor), names };
}

/** Returns the match of a term for each section, with a weight that is higher for a rarer term. */
function matchesOf(entries: readonly Searchable[], term: Term): (WeightedMatch | undefined)[] {
  const matches = entries.map((entry) => matchOf(entry, term));
  const sectionCount = matches.filter((match) => match !== undefined).length;
  const weight = term.weight * Math.log(1 + entries.length / (sectionCount + sectionCountOffset)) ** 1.3;

  return matches.map((match) => match && { ...match, weight });
}

/** Matches two terms with at most one word between them. */
const pairOf = (first: Term, second: Term): RegExp =>
  new RegExp(`(?:${first.withSynonyms.source})[a-z]*[ -](?:[a-z']+ )?(?:${second.withSynonyms.source})`, 'i');

/** Returns the weight of the successive terms that a name has in the same order. It tells "cannot send" from "send, but cannot". */
function pairWeight(matches: readonly (WeightedMatch | undefined)[], pairs: readonly RegExp[]): number {
  let weight = 0;
  for (const [at, pair] of pairs.entries()) {
    const first = matches[at];
    const second = matches[at + 1];
    if (first && second?.names.some((name) => pair.test(name))) weight += first.weight + second.weight;
  }

  return weight;
}

/** Returns the weight of the terms in the best name. One whole phrase counts more than words from several phrases. */
function bestNameWeight(matches: readonly WeightedMatch[], anyTerm: RegExp): number {
  const weights = new Map<string, number>();
  for (const { names, weight } of matches) {
    for (const name of new Set(names)) weights.set(name, (weights.get(name) ?? 0) + weight);
  }

  const coverageOf = (name: string): number => missingWordFactor ** significantWordCount(name.replace(anyTerm, ' '));
  return Math.max(0, ...weights.entries().map(([name, weight]) => weight * coverageOf(name)));
}

/** Returns the sections that have at least one term. */
export function rate<Entry extends Searchable>(entries: readonly Entry[], terms: readonly Term[]): Rated<Entry>[] {
  const matchesByTerm = terms.map((term) => matchesOf(entries, term));
  const pairs = terms.slice(1).map((term, at) => pairOf(terms[at]!, term));
  const anyTerm = anyOf(terms);

  return entries.flatMap((entry, at) => {
    const matches = matchesByTerm.map((each) => each[at]);
    const found = matches.filter((match) => match !== undefined);
    if (found.length === 0) return [];

    const ofTerms = found.reduce((sum, { strength, weight }) => sum + strength * weight, 0);
    const score = ofTerms + pairBonus * pairWeight(matches, pairs) + nameBonus * bestNameWeight(found, anyTerm);
    return { entry, termCount: found.length, score: score * entry.weight };
  });
}
