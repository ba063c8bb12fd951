/**
 * A Map for short-lived entries with large values, such as calls that carry messages.
 *
 * V8 replaces a Map's table every few deletions and leaves the entries in the old table. In the old generation, that dead
 * table is a root for scavenges, so it keeps deleted values alive until the next full collection. Here the table holds boxes,
 * and a box is emptied when its entry is removed.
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
