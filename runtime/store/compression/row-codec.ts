/**
 * Compresses small rows. They are read synchronously and by the thousand, so a call into zstd would cost more than it saves.
 *
 * The method is LZ77 with a fixed prefix code. Matches refer to a window of the built-in dictionary, the row's key and the
 * row itself, which removes field names, boilerplate and repeated IDs and addresses.
 *
 *     stream:  symbol ... end symbol, padded with zero bits            most significant bit first
 *     symbol:  a literal byte, or a match length followed by its position in the window
 *
 * A position has as many bits as the window's length at that point needs. This format is stored on disk and must not change.
 */
import type { RowKey } from '../keys.ts';
import { codeLengths, dictionary } from './row-tables.ts';

/** Larger rows are left to other codecs, so that one row never blocks the event loop for long. */
export const compressedRowBytesMax = 16 * 1024;

const keyBytesMax = 2_048;
const matchMin = 4;
const matchMax = 66;
const endSymbol = 256;
/** The symbol of a match is its length plus this. */
const matchSymbolBase = endSymbol + 1 - matchMin;
const codeBitsMax = 12;
const hashBits = 12;
/** Earlier occurrences that the search for a match compares. */
const candidatesMax = 4;

const window = new Uint8Array(dictionary.length + keyBytesMax + compressedRowBytesMax + matchMin);
window.set(dictionary);
const output = new Uint8Array(2 * compressedRowBytesMax);

/** The canonical prefix code for `codeLengths`, and its inverse for each value of the next `codeBitsMax` bits. */
const codes = new Uint16Array(codeLengths.length);
const symbols = new Uint16Array(1 << codeBitsMax).fill(endSymbol);
for (let bits = 1, next = 0; bits <= codeBitsMax; bits++) {
  const span = 1 << (codeBitsMax - bits);
  for (const [symbol, length] of codeLengths.entries()) {
    if (length !== bits) continue;
    codes[symbol] = next / span;
    symbols.fill(symbol, next, next + span);
    next += span;
  }
}

/** Hash chains over the window. An entry is a position plus 1, and 0 ends a chain. */
const heads = new Uint16Array(1 << hashBits);
const earlier = new Uint16Array(window.length);
for (let at = 0; at + matchMin <= dictionary.length; at++) remember(at);
const dictionaryHeads = heads.slice();

/** Adds a position to its hash chain, and returns the previous head of the chain. */
function remember(at: number): number {
  const word = window[at]! | (window[at + 1]! << 8) | (window[at + 2]! << 16) | (window[at + 3]! << 24);
  const slot = Math.imul(word, 0x9e3779b1) >>> (32 - hashBits);
  const previous = heads[slot]!;
  earlier[at] = previous;
  heads[slot] = at + 1;
  return previous;
}

/** Returns the position in the window at which the row starts. */
function placeKey(key: RowKey): number {
  const length = Math.min(key.length, keyBytesMax);
  for (let at = 0; at < length; at++) window[dictionary.length + at] = key.charCodeAt(at);
  return dictionary.length + length;
}

const positionBits = (windowLength: number): number => 32 - Math.clz32(windowLength);

/** Returns undefined if the row is too large or would not shrink. */
export function compressRow(key: RowKey, row: Uint8Array): Uint8Array | undefined {
  if (row.length > compressedRowBytesMax) return undefined;
  const start = placeKey(key);
  const end = start + row.length;
  window.set(row, start);
  heads.set(dictionaryHeads);
  for (let at = dictionary.length; at < start; at++) remember(at);
  let written = 0;
  let pending = 0;
  let pendingBits = 0;
  const put = (value: number, bits: number): void => {
    pending = (pending << bits) | value;
    for (pendingBits += bits; pendingBits >= 8; pendingBits -= 8) output[written++] = pending >>> (pendingBits - 8);
  };
  for (let at = start; at < end; ) {
    const lengthMax = Math.min(matchMax, end - at);
    let best = 0;
    let bestFrom = 0;
    for (
      let entry = remember(at), tries = candidatesMax;
      entry > 0 && tries > 0;
      entry = earlier[entry - 1]!, tries--
    ) {
      let length = 0;
      while (length < lengthMax && window[entry - 1 + length] === window[at + length]) length++;
      if (length <= best) continue;
      best = length;
      bestFrom = entry - 1;
    }
    const symbol = best < matchMin ? window[at]! : matchSymbolBase + best;
    put(codes[symbol]!, codeLengths[symbol]!);
    if (best < matchMin) {
      at++;
      continue;
    }
    put(bestFrom, positionBits(at));
    for (const next = at + best; ++at < next; ) remember(at);
  }
  put(codes[endSymbol]!, codeLengths[endSymbol]!);
  put(0, 7);
  return written < row.length ? copyOf(output, 0, written) : undefined;
}

/** Returns undefined if the bytes are corrupt. Damage that still decodes is found by the row's own checksum. */
export function decompressRow(key: RowKey, packed: Uint8Array): Uint8Array | undefined {
  const start = placeKey(key);
  const endMax = start + compressedRowBytesMax;
  const bitsMax = packed.length * 8;
  let at = start;
  for (let bit = 0; bit < bitsMax; ) {
    const symbol = symbols[bitsAt(packed, bit, codeBitsMax)]!;
    bit += codeLengths[symbol]!;
    if (symbol === endSymbol) {
      if ((bit + 7) >> 3 === packed.length) return copyOf(window, start, at);
      break;
    }
    if (symbol < endSymbol) {
      if (at === endMax) break;
      window[at++] = symbol;
      continue;
    }
    const bits = positionBits(at);
    let from = bitsAt(packed, bit, bits);
    bit += bits;
    const next = at + symbol - matchSymbolBase;
    if (from >= at || next > endMax) break;
    while (at < next) window[at++] = window[from++]!;
  }
  return undefined;
}

/** Reads up to 17 bits. Bits past the end are 0. */
function bitsAt(bytes: Uint8Array, bit: number, count: number): number {
  const at = bit >> 3;
  const left = bytes.length - at;
  const word =
    ((left > 0 ? bytes[at]! : 0) << 16) | ((left > 1 ? bytes[at + 1]! : 0) << 8) | (left > 2 ? bytes[at + 2]! : 0);
  return (word >>> (24 - (bit & 7) - count)) & ((1 << count) - 1);
}

function copyOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const copy = Buffer.allocUnsafe(end - start);
  copy.set(bytes.subarray(start, end));
  return copy;
}
