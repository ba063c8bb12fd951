/**
 * Interns sets of flags as numbers, because most messages of a mailbox share a few sets.
 *
 * Equal sets are the same array, so callers can cache their formatted text by identity.
 */
export class FlagSets {
  readonly #sets: (readonly string[])[] = [];
  readonly #known = new Map<string, number>();

  get size(): number {
    return this.#sets.length;
  }

  /** @param flags sorted, as the mailbox has them */
  indexOf(flags: readonly string[]): number {
    // No flag has a blank.
    const name = flags.join(' ');
    const known = this.#known.get(name);
    if (known !== undefined) return known;
    this.#known.set(name, this.#sets.length);
    return this.#sets.push(flags) - 1;
  }

  at(index: number): readonly string[] {
    return this.#sets[index] as readonly string[];
  }
}
