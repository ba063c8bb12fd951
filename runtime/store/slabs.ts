/** A pool of large reusable buffers. The page faults of a new buffer for each write would cost more than filling it. */
import { freeBytes } from '../base/memory.ts';

const slabBytes = 2 * 1024 * 1024;
/** Free ones that are kept. */
const keptMax = 8;

export class Slabs {
  #free: Buffer[] = [];
  #current: Buffer | undefined;
  #used = 0;
  #taken: Buffer[] = [];

  /** Bytes of the caller's until what `endTurn` gave is handed back. */
  take(bytes: number): Buffer {
    if (bytes > slabBytes) {
      const large = Buffer.allocUnsafeSlow(bytes);
      this.#taken.push(large);
      return large;
    }
    if (this.#current === undefined || this.#used + bytes > slabBytes) {
      this.#current = this.#free.pop() ?? Buffer.allocUnsafeSlow(slabBytes);
      this.#taken.push(this.#current);
      this.#used = 0;
    }
    const from = this.#used;
    this.#used += bytes;
    return this.#current.subarray(from, this.#used);
  }

  /** Everything taken since the last call, to be handed back as one when nobody looks at it any more. */
  endTurn(): readonly Buffer[] {
    const taken = this.#taken;
    this.#taken = [];
    this.#current = undefined;
    return taken;
  }

  giveBack(slabs: readonly Buffer[]): void {
    for (const slab of slabs) {
      if (slab.length === slabBytes && this.#free.length < keptMax) this.#free.push(slab);
      else freeBytes(slab);
    }
  }

  /** Lets go of those that are free. */
  release(): void {
    for (const slab of this.#free.splice(0)) freeBytes(slab);
  }
}
