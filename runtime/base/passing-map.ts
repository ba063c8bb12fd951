/**
 * A Map for what comes and goes all the time, and holds much while it is there: calls with their mails.
 *
 * Why: V8 gives such a Map a new table every few deletions, in the old generation once it lives there, and leaves the entries in the
 * table of before. To a scavenge that dead table is a root. So many calls were copied twice and kept until the whole heap was marked,
 * bodies and all. Here a table holds boxes, and a box is emptied when its value goes.
 */
export class PassingMap<Key, Value> {
  readonly #boxes = new Map<Key, { value: Value | undefined }>();

  get size(): number {
    return this.#boxes.size;
  }

  has(key: Key): boolean {
    return this.#boxes.has(key);
  }

  get(key: Key): Value | undefined {
    return this.#boxes.get(key)?.value;
  }

  /** @param key one that is not there */
  add(key: Key, value: Value): void {
    this.#boxes.set(key, { value });
  }

  /** Deletes it. @returns what it had */
  take(key: Key): Value | undefined {
    const box = this.#boxes.get(key);
    if (box === undefined) return undefined;
    this.#boxes.delete(key);
    const { value } = box;
    box.value = undefined;
    return value;
  }

  /** As they are now, in the order in which they came. */
  entries(): [Key, Value][] {
    return Array.from(this.#boxes, ([key, { value }]) => [key, value as Value]);
  }
}
