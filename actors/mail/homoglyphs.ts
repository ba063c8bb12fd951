/** Replaces the characters with which a name or a domain can imitate another. */

/** Cyrillic and Greek letters, and digits, that look like a Latin letter (Unicode TS #39). `I`, `l` and `1` count as one. */
const imitations: Readonly<Record<string, string>> = {
  a: 'аАαΑɑ',
  b: 'ВΒЬ',
  c: 'сСϲϹ',
  d: 'ԁ',
  e: 'еЕΕ',
  g: 'ɡ',
  h: 'һНΗ',
  i: 'іІιΙӏ1',
  j: 'јЈ',
  k: 'кКκΚ',
  m: 'МΜ',
  n: 'Ν',
  o: 'оОοΟ0',
  p: 'рРρΡ',
  s: 'ѕЅ',
  t: 'ТΤ',
  u: 'υ',
  v: 'ν',
  w: 'ԝԜ',
  x: 'хХΧ',
  y: 'уУΥ',
  z: 'Ζ',
};
const latinOf: ReadonlyMap<string, string> = new Map(
  Object.entries(imitations).flatMap(([latin, others]) => Array.from(others, (other) => [other, latin] as const)),
);
const imitation = new RegExp(`[${Object.values(imitations).join('')}]`, 'g');

export const toLatin = (text: string): string => text.replace(imitation, (letter) => latinOf.get(letter)!);
