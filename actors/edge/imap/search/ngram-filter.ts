/**
 * An n-gram filter has one bit for each pair and triple of adjacent characters in a text. A text that contains a term has all
 * of the term's bits, so a text that lacks one need not be read.
 *
 * There are no false negatives. For English messages of 10 KiB with a 1 KiB filter, about one in a thousand is a false
 * positive for a seven-letter word. A single character matches every filter.
 */

/** A power of two. A text that sets too many of so many is read at each search. */
const bitsMax = 2 ** 17;
const bitsMin = 2 ** 9;
/** Of all bits, when they are halved no further. */
const shareMax = 0.25;

export type NgramFilter = Uint32Array;

const scratch = new Uint32Array(bitsMax / 32);

/** @param text folded */
export function ngramFilterOf(text: string): NgramFilter {
  scratch.fill(0);
  eachPlace(text, (place) => {
    scratch[place >>> 5]! |= 1 << (place & 31);
    return true;
  });
  // One that is half as long is the two halves laid upon each other.
  let length = scratch.length;
  let set = countBits(scratch);
  while (length * 32 > bitsMin && set <= length * 16 * shareMax) {
    length /= 2;
    for (let i = 0; i < length; i++) scratch[i]! |= scratch[i + length]!;
    set = countBits(scratch.subarray(0, length));
  }
  return scratch.slice(0, length);
}

/** False: the text has no such term. @param term as `placesOf` has it */
export function mayContain(marks: NgramFilter, term: readonly number[]): boolean {
  const mask = marks.length * 32 - 1;
  for (const place of term) {
    const own = place & mask;
    if ((marks[own >>> 5]! & (1 << (own & 31))) === 0) return false;
  }
  return true;
}

/** @param term folded */
export function placesOf(term: string): readonly number[] {
  const places = new Set<number>();
  eachPlace(term, (place) => places.size < termPlacesMax && places.add(place) !== undefined);
  return [...places];
}

/** More do not make it rarer. */
const termPlacesMax = 64;

function eachPlace(text: string, take: (place: number) => boolean): void {
  let before = 0;
  let last = text.charCodeAt(0);
  for (let i = 1; i < text.length; i++) {
    const code = text.charCodeAt(i);
    const pair = Math.imul(last, 0x9e3779b1) ^ Math.imul(code, 0x85ebca6b);
    const hash = Math.imul(pair ^ (pair >>> 15), 0xc2b2ae35);
    if (!take((hash >>> 13) & (bitsMax - 1))) return;
    if (i > 1 && !take(mixed(hash, before))) return;
    before = last;
    last = code;
  }
}

function mixed(hash: number, code: number): number {
  const three = Math.imul(hash ^ Math.imul(code + 1, 0x27d4eb2f), 0x165667b1);
  return (three >>> 13) & (bitsMax - 1);
}

function countBits(words: Uint32Array): number {
  let count = 0;
  for (let i = 0; i < words.length; i++) {
    let word = words[i]!;
    word -= (word >>> 1) & 0x55555555;
    word = (word & 0x33333333) + ((word >>> 2) & 0x33333333);
    count += Math.imul((word + (word >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
  }
  return count;
}
