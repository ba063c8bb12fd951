/**
 * Counts in how many samples of a set each token occurs. It takes four bytes per distinct token, and a lookup is a binary search.
 * Changes are merged in at the next lookup, so a table that no message needs costs almost nothing.
 */
import type { Sample } from '../../spam-model/protocol.ts';
import { tokenAt, tokenCount } from './samples.ts';
import { tokenSpace } from './tokens.ts';

const countBits = 32 - Math.log2(tokenSpace);
const countMax = 2 ** countBits - 1;
const noEntries = new Uint32Array(0);

export class TokenTable {
  /** Ascending. An entry has the token in its high bits and the count in its low bits. A larger count takes several entries. */
  #entries: Uint32Array = noEntries;
  #samples: readonly Sample[] = [];
  /** The samples that are in `#entries`. */
  #counted: readonly Sample[] = this.#samples;

  get sampleCount(): number {
    return this.#samples.length;
  }

  setSamples(samples: readonly Sample[]): void {
    if (samples.length === this.#samples.length && samples.every((each, i) => each === this.#samples[i])) return;
    this.#samples = samples;

    // A table that is not read again must not keep many removed samples in memory.
    if (2 * without(this.#counted, samples).length > samples.length) {
      this.#counted = [];
      this.#entries = noEntries;
    }
  }

  /** Returns the number of samples that have each of the tokens. */
  countsOf(tokens: Uint32Array): Uint16Array {
    if (this.#counted !== this.#samples) this.#update();
    const entries = this.#entries;
    const counts = new Uint16Array(tokens.length);
    if (entries.length === 0) return counts;

    for (let i = 0; i < tokens.length; i++) {
      const token = tokens[i]!;
      for (let at = lowerBound(entries, token); at < entries.length && entries[at]! >>> countBits === token; at++) {
        counts[i]! += entries[at]! & countMax;
      }
    }
    return counts;
  }

  #update(): void {
    const added = sortedTokens(without(this.#samples, this.#counted));
    const removed = sortedTokens(without(this.#counted, this.#samples));
    this.#entries = merged(this.#entries, added, removed);
    this.#counted = this.#samples;
  }
}

function without(samples: readonly Sample[], others: readonly Sample[]): Sample[] {
  const excluded = new Set(others);
  return samples.filter((sample) => !excluded.has(sample));
}

function lowerBound(entries: Uint32Array, token: number): number {
  let low = 0;
  for (let length = entries.length; length > 0; length >>= 1) {
    // All bits are set if the middle entry is too small. A branch here would be mispredicted half of the time.
    const mask = ((entries[low + (length >> 1)]! >>> countBits) - token) >> 31;
    low += mask & ((length + 1) >> 1);
  }
  return low;
}

function sortedTokens(samples: readonly Sample[]): Uint32Array {
  const all = new Uint32Array(samples.reduce((sum, { tokens }) => sum + tokenCount(tokens), 0));
  let length = 0;
  for (const { tokens } of samples) {
    for (let i = tokenCount(tokens) - 1; i >= 0; i--) all[length++] = tokenAt(tokens, i);
  }
  return all.sort();
}

function merged(entries: Uint32Array, added: Uint32Array, removed: Uint32Array): Uint32Array {
  const result = new Uint32Array(entries.length + added.length);
  let length = 0;
  let entryAt = 0;
  let addedAt = 0;
  let removedAt = 0;
  while (entryAt < entries.length || addedAt < added.length) {
    const token = Math.min(
      entryAt < entries.length ? entries[entryAt]! >>> countBits : Infinity,
      addedAt < added.length ? added[addedAt]! : Infinity,
    );
    let count = 0;
    while (entryAt < entries.length && entries[entryAt]! >>> countBits === token)
      count += entries[entryAt++]! & countMax;
    for (; addedAt < added.length && added[addedAt] === token; addedAt++) count++;
    for (; removedAt < removed.length && removed[removedAt] === token; removedAt++) count--;
    for (; count > 0; count -= countMax) result[length++] = (token << countBits) | Math.min(count, countMax);
  }
  return result.slice(0, length);
}
