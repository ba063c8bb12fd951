/** An object store in memory. Tests damage its `objects` directly, and inject faults through `before`. */
import type { ByteRange, ObjectInfo, ObjectStore } from '../../runtime/objects/object-store.ts';

type Operation = Exclude<keyof ObjectStore, 'location'>;

export class MemoryObjectStore implements ObjectStore {
  readonly location = 'memory';
  readonly objects = new Map<string, Uint8Array>();
  /** Runs before each operation, and can delay it or make it fail. */
  before: (operation: Operation, name: string) => void | Promise<void> = () => undefined;
  readonly #modifiedMs = new Map<string, number>();
  readonly #clock: { nowMs(): number };

  constructor(clock: { nowMs(): number } = { nowMs: Date.now }) {
    this.#clock = clock;
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    await this.before('put', name);
    this.#set(name, bytes);
  }

  async putIfAbsent(name: string, bytes: Uint8Array): Promise<boolean> {
    await this.before('putIfAbsent', name);
    if (this.objects.has(name)) return false;
    this.#set(name, bytes);
    return true;
  }

  async get(name: string, range?: ByteRange): Promise<Uint8Array | null> {
    await this.before('get', name);
    const bytes = this.objects.get(name);
    if (bytes === undefined) return null;
    return Buffer.from(range === undefined ? bytes : bytes.subarray(range.offset, range.offset + range.length));
  }

  async *list(prefix: string): AsyncIterable<ObjectInfo> {
    await this.before('list', prefix);
    // Newest first, so that a caller that relies on an order fails.
    for (const [name, bytes] of [...this.objects].reverse()) {
      if (name.startsWith(prefix)) yield { name, sizeBytes: bytes.length, modifiedMs: this.#modifiedMs.get(name) ?? 0 };
    }
  }

  async delete(name: string): Promise<void> {
    await this.before('delete', name);
    this.objects.delete(name);
  }

  #set(name: string, bytes: Uint8Array): void {
    this.objects.set(name, Buffer.from(bytes));
    this.#modifiedMs.set(name, this.#clock.nowMs());
  }
}
