/** Converts between the number of a list item and its mark, for each `type` of an ol element. */

/** `list-style-type` -> `type` */
export const listTypes: ReadonlyMap<string, string> = new Map(
  Object.entries({ decimal: '1', 'lower-alpha': 'a', 'upper-alpha': 'A', 'lower-roman': 'i', 'upper-roman': 'I' }),
);

const romanOnes = ['', 'i', 'ii', 'iii', 'iv', 'v', 'vi', 'vii', 'viii', 'ix'];
const romanTens = ['', 'x', 'xx', 'xxx', 'xl', 'l', 'lx', 'lxx', 'lxxx', 'xc'];
const romans = romanTens.flatMap((tens) => romanOnes.map((ones) => tens + ones));

const letters = (number: number): string =>
  number < 1 ? '' : letters(Math.floor((number - 1) / 26)) + String.fromCharCode(97 + ((number - 1) % 26));

export function markOf(number: number, type: string): string {
  const mark = (/^a$/i.test(type) && letters(number)) || (/^i$/i.test(type) && romans[number]) || `${number}`;
  return /[AI]/.test(type) ? mark.toUpperCase() : mark;
}

export interface Numbering {
  readonly type: string;
  readonly number: number;
}

/**
 * Returns null for a mark that HTML cannot count, such as "2.1" or "Article 3".
 *
 * @param previous tells the letter i from the numeral
 */
export function numberingOf(mark: string, previous?: Numbering): Numbering | null {
  const bare = /^\(?(\d{1,6}|[a-z]{1,8})[.)]?$/i.exec(mark)?.[1];
  if (bare === undefined) return null;

  const lower = bare.toLowerCase();
  const roman = { type: bare === lower ? 'i' : 'I', number: romans.indexOf(lower) };
  const letter = { type: bare === lower ? 'a' : 'A', number: lower.charCodeAt(0) - 96 };
  const candidates = [
    ...(previous ? [{ type: previous.type, number: previous.number + 1 }] : []),
    { type: '1', number: Number(bare) || 0 },
    ...(lower === 'i' ? [roman] : [letter, roman]),
  ];
  return candidates.find(({ type, number }) => markOf(number, type) === bare) ?? null;
}
