/** Maps the words of a query to those of the manual: other forms, typing errors, and compounds that are written another way. */

export interface Vocabulary {
  /** The stems of all words, which are never corrected. */
  readonly stems: ReadonlySet<string>;
  /** The words that name a topic, by their stems. A correction yields only these. */
  readonly topics: ReadonlyMap<string, string>;
}

/** Shorter words differ from too many others in one letter, so only swapped letters are corrected in them. */
const correctedLengthMin = 6;
const swappedLengthMin = 4;
const partLengthMin = 4;

/** Removes common endings. Keys and codes with other characters than letters stay as they are. */
function stemOfWord(word: string): string {
  const singular = word.replace(/(?<=^[a-z]{2,}[^su])(?<!alia|^new)s$/, '');
  const stem = singular.replace(
    /(?<=^[a-z]{3,})(?:ing|ied?|(?<!e)ed|e|y)$|(?<=^[a-z]{4,}[pt])ion$|(?<=^[a-z]{4,}[vw])al$|(?<=^[a-z]{5,})(?:al)?ly$/,
    '',
  );

  // "stopped" has the stem of "stop", and "added" that of "add".
  return stem === singular ? stem : stem.replace(/(?<=^[a-z]{2,}([bgmnp]))\1$/, '');
}

/** A hyphen counts as a space. */
export const stemOf = (phrase: string): string => phrase.split(/[ -]/).map(stemOfWord).join(' ');

const distinctWords = (text: string, word: RegExp): string[] => [...new Set(text.toLowerCase().match(word))];

export function vocabularyOf(text: string, topicText: string): Vocabulary {
  const topics = new Map(distinctWords(topicText, /[a-z_]+/g).map((word) => [stemOf(word), word]));
  const words = distinctWords(text, /[a-z\d]+(?:[_-][a-z\d]+)*/g).flatMap((word) => [word, ...word.split(/[_-]/)]);

  return { stems: new Set([...topics.keys(), ...words.map(stemOf)]), topics };
}

/** True if one letter after the first is added, missing, wrong, or swapped with the next. */
function isTypoOf(typed: string, word: string): boolean {
  let at = 0;
  while (at < typed.length && typed[at] === word[at]) at++;
  if (at === 0 || typed.length < swappedLengthMin) return false;

  const rest = typed.slice(at);
  const wanted = word.slice(at);
  if (rest.charAt(1) + rest.charAt(0) + rest.slice(2) === wanted) return true;
  if (typed.length < correctedLengthMin) return false;

  return rest.slice(1) === wanted || rest === wanted.slice(1) || rest.slice(1) === wanted.slice(1);
}

/** Corrects or splits a word that the manual lacks: `pasword` becomes `password`, and `mailinglist` two words. */
export function respell(word: string, vocabulary: Vocabulary): string[] {
  const { stems, topics } = vocabulary;
  const stem = stemOf(word);
  if (stems.has(stem)) return [word];

  // The version in the name of a program, as in `getmail6`.
  const name = word.replace(/(?<=^[a-z]{4,})\d$/, '');
  if (topics.has(stemOf(name))) return [name];
  if (!/^[a-z_-]+$/.test(word)) return [word];

  const pieces = word.split(/[_-]/);
  if (pieces.length > 1) return pieces.flatMap((piece) => respell(piece, vocabulary));

  for (const [topicStem, topic] of topics) {
    if (isTypoOf(stem, topicStem) || isTypoOf(word, topic)) return [topic];
  }

  for (let at = partLengthMin; at <= word.length - partLengthMin; at++) {
    const parts = [word.slice(0, at), word.slice(at)];
    if (parts.every((part) => topics.has(stemOf(part)))) return parts;
  }

  return [word];
}
