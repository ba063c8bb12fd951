/** A short piece of a message's original text around the first match of a search. It is plain text on one line, without markup. */
import { convertInPieces } from '../../mail/long-text.ts';
import { searchForm, textSeparator } from './fold.ts';

/** Offsets in UTF-16 code units. `to` is excluded. */
interface Match {
  readonly from: number;
  readonly to: number;
}

export interface Snippet {
  readonly text: string;
  /** Ascending, and without overlaps. */
  readonly matches: readonly Match[];
}

const charactersMax = 200;
const leadCharacters = 60;
/** A cut moves this far to fall between two words. */
const wordCharactersMax = 20;
/** Folded at a time, so that an early match in a long text costs little. */
const windowCharacters = 4_096;

/**
 * Uses the first field that contains a term. Without a match, it returns the start of the first field that has text.
 * @param fields of a `MessageText`
 * @param terms as the user typed them
 */
export function snippetOf(fields: readonly string[], terms: readonly string[]): Snippet {
  const sought = foldedTerms(terms);
  // Accents, stretching strokes and decomposed syllables make a match longer than its folded term.
  const overlap = 4 * Math.max(0, ...sought.map((term) => term.length));
  let first = '';
  for (const source of fields.flatMap((field) => field.split(textSeparator))) {
    const text = convertInPieces(source, /[\p{L}\p{N}\p{P}\p{S}]/gu, onOneLine).trim();
    first ||= text;
    for (let from = 0; from < text.length && sought.length > 0; from += windowCharacters) {
      const [match] = matchesIn(text.slice(from, from + windowCharacters + overlap), sought);
      if (match !== undefined) return excerpt(text, { from: from + match.from, to: from + match.to }, sought);
    }
  }
  return excerpt(first, { from: 0, to: 0 }, []);
}

/** Returns a short text in full, with all its matches. */
export const withMatches = (text: string, terms: readonly string[]): Snippet => ({
  text,
  matches: merged(matchesIn(text, foldedTerms(terms))),
});

const foldedTerms = (terms: readonly string[]): string[] =>
  [...new Set(terms.map((term) => searchForm(term).trim()))].filter((term) => term !== '');

const onOneLine = (text: string): string =>
  text.replace(/[\u00ad\u200b\ufeff]|\u034f/g, '').replace(/[\s\p{Cc}]{2,}|[^\S ]|\p{Cc}/gu, ' ');

function excerpt(source: string, first: Match, terms: readonly string[]): Snippet {
  let from = Math.max(0, first.from - leadCharacters);
  if (from > 0) from += Math.max(0, source.slice(from - 1, from + wordCharactersMax).indexOf(' '));
  let to = from + charactersMax;
  const blank = source.lastIndexOf(' ', to);
  if (to < source.length && blank >= Math.max(first.to, to - wordCharactersMax)) to = blank;
  if (splitsCharacter(source, from)) from++;
  if (splitsCharacter(source, to)) to--;
  const text = source.slice(from, to);
  // The first match may be longer than the snippet.
  const matches = first.to === 0 ? [] : [{ from: first.from - from, to: Math.min(first.to, to) - from }];
  return { text, matches: merged([...matches, ...matchesIn(text, terms)]) };
}

function merged(ascending: Iterable<Match>): Match[] {
  const matches: { from: number; to: number }[] = [];
  for (const match of ascending) {
    const last = matches.at(-1);
    if (last === undefined || match.from > last.to) matches.push({ ...match });
    else last.to = Math.max(last.to, match.to);
  }
  return matches;
}

const splitsCharacter = (text: string, at: number): boolean => (text.codePointAt(at - 1) ?? 0) > 0xffff;

/** Yields the matches in the order of their starts, as offsets in the unfolded text. */
function* matchesIn(text: string, terms: readonly string[]): Generator<Match> {
  const plain = searchForm(text);
  const present = terms.filter((term) => plain.includes(term)).sort((a, b) => b.length - a.length);
  for (let at = 0; at < plain.length && present.length > 0; at++) {
    const term = present.find((each) => plain.startsWith(each, at));
    if (term === undefined) continue;
    // A match may end within a character that folds to several, or before an accent. It then includes the rest.
    const lastFrom = longestPrefix(text, at + term.length - 1);
    const lastTo = lastFrom + (splitsCharacter(text, lastFrom + 1) ? 2 : 1);
    yield { from: longestPrefix(text, at), to: longestPrefix(text, searchForm(text.slice(0, lastTo)).length) };
  }
}

/** The length of the longest prefix that folds to at most `foldedLength` characters. */
function longestPrefix(text: string, foldedLength: number): number {
  let [low, high] = [0, text.length];
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (searchForm(text.slice(0, middle)).length <= foldedLength) low = middle;
    else high = middle - 1;
  }
  return low - Number(splitsCharacter(text, low));
}
