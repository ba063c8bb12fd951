/** Reduces display names to keys, so that names which a reader takes for the same person have a key in common. */
import { toLatin } from '../../mail/homoglyphs.ts';
import { folded } from '../../user-data/search/fold.ts';

const nameCharactersMax = 500;
const titles = /\b(?:dr|prof|mrs?|ms|jr|sr|phd|ceo|cfo)\b/gi;

/** Returns two readings: by the shape of each letter as written, and regardless of case, which a name in Cyrillic needs. */
function wordListsOf(name: string): string[][] {
  const readings = /^[ -~]*$/.test(name) ? [name] : [toLatin(name.normalize('NFKD')), name];
  return readings.map(
    (text) =>
      toLatin(folded(text))
        .replaceAll('l', 'i')
        .match(/[\p{L}\p{M}\p{N}]+/gu) ?? [],
  );
}

const keyOf = (words: readonly string[]): string => words.join('').replaceAll('rn', 'm');
const visible = (name: string): string =>
  name
    .replace(/\p{Default_Ignorable_Code_Point}/gu, '')
    .replace(/\s+/g, ' ')
    .slice(0, nameCharactersMax);
const withoutRemarks = (name: string): string =>
  name.replace(/\([^()]*\)|\[[^[\]]*\]|<[^<>]*>/g, ' ').replace(titles, ' ');

/** Names in these scripts have no spaces. */
const isUnspaced = /^[\p{sc=Han}\p{sc=Hangul}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}]{2}/u;

export const keysOfAccount = (displayName: string, address: string): string[] => [
  ...wordListsOf(address).map(keyOf),
  ...keysOfName(displayName),
];

/** Returns the keys of an account's name. A name of one word, such as "Support", has none, because many senders have it too. */
export function keysOfName(displayName: string): string[] {
  const keys: string[] = [];
  for (const words of wordListsOf(withoutRemarks(visible(displayName)))) {
    const [first = '', last = ''] = [words[0], words.at(-1)];
    if (words.length < 2 && !isUnspaced.test(first)) continue;
    const rotations = words.map((_, at) => [...words.slice(at), ...words.slice(0, at)]);
    keys.push(
      ...[
        ...rotations.slice(0, 8),
        ...(words.length > 2
          ? [
              [first, last],
              [last, first],
            ]
          : []),
      ].map(keyOf),
    );
  }
  return keys;
}

/** Returns the keys of a name in From: as written, without remarks and initials, and of each address in it. */
export function keysOfAuthor(displayName: string): string[] {
  const name = visible(displayName);
  const bare = withoutRemarks(name);
  const addresses = name.includes('@') ? name.split(/[\s<>()[\]"']/).filter((word) => word.includes('@')) : [];
  const forms = new Set([name, bare, bare.split(/ [-–—|/] /)[0]!, ...addresses]);
  return [...forms]
    .flatMap(wordListsOf)
    .flatMap((words) => [keyOf(words), keyOf(words.filter((word) => word.length > 1))]);
}
