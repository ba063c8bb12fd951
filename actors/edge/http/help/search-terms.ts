/** Turns a query into at most `termsMax` patterns. Each matches a word or a known phrase, its other forms, and its synonyms. */
import { respell, stemOf, type Vocabulary, vocabularyOf } from './spelling.ts';
import { synonyms } from './synonyms.ts';

export interface Term {
  readonly typed: RegExp;
  readonly withSynonyms: RegExp;
  /** Below 1 for a word that fits any topic. */
  readonly weight: number;
}

const termsMax = 8;
const phraseWordsMax = 4;

/** Left out before phrases are matched, so that "get them back" reads as "get back". */
const pronounsAndArticles = new Set(
  'a an the my our your his her their its i me we us you he she him it they them this that these those'.split(' '),
);

/** Forms in a query that are read as other words, in this order. */
const rewrites: readonly (readonly [RegExp, string])[] = [
  [/[‘’´`]/g, "'"],
  [/'(?:s|m|ve|re|ll|d)\b/g, ''],
  // Every negation reads as "not", so that "unable to send" finds "cannot send".
  [/\b(?:ca|could|did|does|do|is|are|was|has|have|wo)n'?t\b/g, 'not'],
  [/\b(?:cannot|never|no longer|(?:unable|not able|not possible|impossible)(?: to)?|fail(?:s|ed|ing)? to)\b/g, 'not'],
  [/\bstop(?:s|ped)(?= [a-z]+ing\b)/g, 'not'],
  // The unit of a size says what the question is about, and the number does not. Neither does a sample domain.
  [/\b\d+ ?([mgt])i?b\b/g, '$1b'],
  [/@(?:[a-z\d-]+\.)+[a-z]+/g, ' address'],
  [/\b(?:example|(?:my)?domain\d?)\.(?:com|net|org|tld)\b/g, 'domain'],
  [/\b(gmail|hotmail|outlook|yahoo|icloud)\.com\b/g, '$1'],
  [/["'(]\+["')]|(?<=\ba )\+|\+(?= ?(?:address|alias|sign|tag))/g, ' plus '],
  [/\bbug report\b/g, 'bug'],
  [/\bmail[ -]in[ -]a[ -]box\b/g, 'mailinabox'],
  [/\bdocker[ -]mailserver\b/g, 'dms'],
];

/** Words that frame a question and say nothing about its topic. */
const fillers = new Set(
  `about actually already also although am and another any anybody anyone anything are as at be because been being best
  but by can could did do does doing else etc even for from get gets getting give go goes going good got had has have
  having hello help here hi how however if in instead into is just keeps know like looking lot lots many may might more
  most much must need needed needs nor now of on one onto or out per please possible put rather really regarding seem
  seems several should since so some somebody somehow someone something still such suddenly support supported sure tell
  than thanks then there though through to too trying up use used using very via want wanted wants was way were what
  when where whether which while whole why will with within work working works would yet`.split(/\s+/),
);

/** Words that frame a request in a forum or an issue tracker. */
const requestWords = new Set(
  `ability able advice approach assistance bug clarification clarify considerations docs documentation easier easily
  easy enhance enhancement explain explanation faq feat feature features fr functionality guide howto idea ideas
  implement implementation impossibility improve improvement instructions issue issues newbie possibilities possibility problem
  problems proposal provide question questions recommendation recommended req request scenario simple solution solved
  strange suggestion thoughts trouble understanding urgent weird wip wishlist`.split(/\s+/),
);

/** Words that fit any topic, though they may be rare in the manual. */
const vagueStems = new Set(
  `add after again all allow always apply automatic automatically available based before better between certain change
  company completely configuration configure correct correctly current currently custom default different directly
  document during each enable entire error every everyone everything existing extra few file fine fix handle handler
  individual inside latest make manage management manually maybe mode multiple new no nothing office old once only option optional
  other over own page particular process proper properly real right run same separate server service set setting show
  single sometimes special specific specify system time tool two ui under value various without wrong`
    .split(/\s+/)
    .map(stemOf),
);

/** Readers name the server that they know, mostly in a question about something else. */
const productStems = new Set(
  `dms dockerized dovecot exim haraka hmailserver iredmail maddy mailcow mailinabox mailu miab modoboa mox opensmtpd
  postal postfix postfixadmin rainloop ringpost roundcube snappymail sogo stalwart wildduck zimbra`
    .split(/\s+/)
    .map(stemOf),
);

/** Programs whose names mean something else as two words. */
const programNames = new Set(['anymail', 'getmail', 'sendmail']);

const synonymsByStem = new Map<string, readonly string[]>();
for (const [ours, theirs] of Object.entries(synonyms)) {
  for (const stem of theirs.split(', ').map(stemOf))
    synonymsByStem.set(stem, [...(synonymsByStem.get(stem) ?? []), ...ours.split(', ').map(stemOf)]);
}

/** Returns the words that a query can use: those of the manual, and those that this file knows. */
export function queryVocabulary(text: string, topicText: string): Vocabulary {
  const known = [text, ...fillers, ...requestWords, ...vagueStems, ...productStems];

  return vocabularyOf(known.join(' '), [topicText, ...Object.values(synonyms)].join(' '));
}

/**
 * A short stem matches only the forms of its word, so `add` does not find `address`. A longer one matches the start of a word,
 * so `count` does not find `account`. A long one matches anywhere. The dot is the only special character that a stem can have.
 */
function sourceOf(stem: string): string {
  if (/^[a-z]{1,4}$/.test(stem)) return `\\b${stem}(?:e?s|e|y|ie[sd]|${stem.at(-1)}?(?:ed|ings?))?\\b`;
  if (/^[a-z]{5,6}$/.test(stem)) return `\\b${stem}`;

  const source = stem.replaceAll('.', '\\.');
  return stem.includes(' ') ? `\\b${source.replaceAll(' ', '[a-z]{0,4}[ -]')}` : source;
}

const patternOf = (stems: readonly string[]): RegExp => new RegExp([...new Set(stems)].map(sourceOf).join('|'), 'gi');

/** Joins the words of a known phrase, and those of a compound that the manual writes as one word, such as "grey listing". */
function phrasesOf(words: readonly string[], { topics }: Vocabulary): string[] {
  const rest = [...words];
  const phrases: string[] = [];

  while (rest.length > 0) {
    let length = phraseWordsMax;
    while (length > 1 && !synonymsByStem.has(stemOf(rest.slice(0, length).join(' ')))) length--;

    const [first = '', second = ''] = rest;
    const joined = stemOf(first + second);
    const isCompound = length === 1 && second.length > 2 && topics.has(joined) && !programNames.has(joined);
    phrases.push(isCompound ? rest.splice(0, 2).join('') : rest.splice(0, length).join(' '));
  }

  return phrases.filter((phrase) => phrase.length > 1);
}

function weightOf(stem: string): number {
  if (productStems.has(stem)) return 0.3;

  return vagueStems.has(stem) ? 0.6 : 1;
}

function wordsOf(query: string): string[] {
  const text = rewrites.reduce((each, [form, words]) => each.replaceAll(form, words), query.toLowerCase());

  return text.match(/[\p{L}\p{N}]+(?:[._-][\p{L}\p{N}]+)*/gu) ?? [];
}

/** Counts the words of a heading or a keyword that a query could be expected to have. */
export function significantWordCount(text: string): number {
  const words = text.toLowerCase().match(/[a-z\d][\w.]*/g) ?? [];

  return words.filter((word) => word.length > 1 && !pronounsAndArticles.has(word) && !fillers.has(word)).length;
}

export function termsOf(query: string, vocabulary: Vocabulary): Term[] {
  const words = wordsOf(query)
    .filter((word) => !pronounsAndArticles.has(word))
    .flatMap((word) => respell(word, vocabulary));
  const phrases = phrasesOf(words, vocabulary);

  // A query of nothing but fillers, such as "help", is searched as it is.
  const topics = phrases.filter((phrase) => !fillers.has(phrase) && !requestWords.has(phrase));
  const stems = new Set((topics.length > 0 ? topics : phrases).map(stemOf));

  return [...stems].slice(0, termsMax).map((stem) => ({
    typed: patternOf([stem]),
    withSynonyms: patternOf([stem, ...(synonymsByStem.get(stem) ?? [])]),
    weight: weightOf(stem),
  }));
}

/** Matches any of the terms up to the end of its word, and captures that. */
export const anyOf = (terms: readonly Term[]): RegExp =>
  new RegExp(`((?:${terms.map(({ withSynonyms }) => withSynonyms.source).join('|')})[a-z]*)`, 'gi');
