/** Compact tables for millions of bodies. Objects and strings would take several times the memory. */

const pageEntries = 4096;

/** A growing array of unsigned 32-bit numbers that start as 0. It grows by pages, so nothing is copied. */
export class Column {
  readonly #pages: Uint32Array[] = [];

  get(index: number): number {
    return this.#pages[Math.floor(index / pageEntries)]?.[index % pageEntries] ?? 0;
  }

  set(index: number, value: number): void {
    const page = (this.#pages[Math.floor(index / pageEntries)] ??= new Uint32Array(pageEntries));
    page[index % pageEntries] = value;
  }
}

export const digestBytes = 32;

/** Returns null for text that is not a body hash. */
export function digestOf(hash: string): Buffer | null {
  const digest = Buffer.from(hash, 'base64url');
  return digest.length === digestBytes ? digest : null;
}

/** Numbers SHA-256 digests from 1, in the order of their first appearance. It is a hash table with linear probing. */
export class DigestTable {
  readonly #pages: Buffer[] = [];
  #slots = new Uint32Array(1024);
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** Returns 0 for an unknown digest. */
  find(digest: Buffer): number {
    return this.#slots[this.#slotOf(digest)]!;
  }

  add(digest: Buffer): number {
    const slot = this.#slotOf(digest);
    if (this.#slots[slot] !== 0) return this.#slots[slot]!;
    const number = ++this.#count;
    this.#pages[Math.floor(number / pageEntries)] ??= Buffer.alloc(pageEntries * digestBytes);
    this.#digest(number).set(digest);
    this.#slots[slot] = number;
    if (2 * number > this.#slots.length) this.#grow();
    return number;
  }

  hash(number: number): string {
    return this.#digest(number).toString('base64url');
  }

  #digest(number: number): Buffer {
    const start = (number % pageEntries) * digestBytes;
    return this.#pages[Math.floor(number / pageEntries)]!.subarray(start, start + digestBytes);
  }

  #firstWord(number: number): number {
    return this.#pages[Math.floor(number / pageEntries)]!.readUInt32LE((number % pageEntries) * digestBytes);
  }

  #slotOf(digest: Buffer): number {
    const mask = this.#slots.length - 1;
    const word = digest.readUInt32LE(0);
    for (let slot = word & mask; ; slot = (slot + 1) & mask) {
      const number = this.#slots[slot]!;
      if (number === 0 || (this.#firstWord(number) === word && this.#digest(number).equals(digest))) return slot;
    }
  }

  #grow(): void {
    this.#slots = new Uint32Array(2 * this.#slots.length);
    const mask = this.#slots.length - 1;
    for (let number = 1; number <= this.#count; number++) {
      let slot = this.#firstWord(number) & mask;
      while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
      this.#slots[slot] = number;
    }
  }
}
