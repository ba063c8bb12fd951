/** What all parts of the repository share, and the objects that consist of one block of JSON. */
import type { Clock } from '../../base/clock.ts';
import { OperationError } from '../../base/errors.ts';
import type { Random } from '../../base/random.ts';
import type { ObjectStore } from '../../objects/object-store.ts';
import { type BlockCodec, compress } from './blocks.ts';
import type { LocalProcesses } from './local-processes.ts';

export interface PackSizes {
  /** Larger blocks compress better, and lose more messages when one is damaged. */
  readonly bodyBlockBytes: number;
  /** Uncompressed. A body is never divided among packs, so a large one exceeds this. */
  readonly bodyPackBytes: number;
  readonly rowBlockBytes: number;
  /** Compressed. */
  readonly rowPackBytes: number;
}

export const defaultPackSizes: PackSizes = {
  bodyBlockBytes: 256 * 1024,
  bodyPackBytes: 8 * 1024 * 1024,
  rowBlockBytes: 128 * 1024,
  rowPackBytes: 4 * 1024 * 1024,
};

export interface Target {
  readonly store: ObjectStore;
  readonly codec: BlockCodec;
  readonly clock: Clock;
  readonly random: Random;
  readonly processes: LocalProcesses;
  readonly sizes: PackSizes;
}

export const missing = 'The object is missing.';
export const damagedAt = (offset: number): string =>
  `The block at byte ${offset} is damaged, incomplete or unreadable.`;
export const wrongSize = (actual: number, expected: number): string =>
  `The object has ${actual} bytes instead of ${expected}.`;

export type Loaded<T> = { readonly value: T } | { readonly value: null; readonly problem: string };

export async function encodeJson({ codec }: Target, name: string, value: unknown): Promise<Buffer> {
  return codec.seal(name, [await compress(Buffer.from(JSON.stringify(value)))]);
}

export async function putJson(target: Target, name: string, value: unknown): Promise<void> {
  await target.store.put(name, await encodeJson(target, name, value));
}

export async function getJson<T extends object>({ store, codec }: Target, name: string): Promise<Loaded<T>> {
  const bytes = await store.get(name);
  if (bytes === null) return { value: null, problem: missing };
  const content = await codec.open(name, 0, bytes);
  return content === null ? { value: null, problem: damagedAt(0) } : { value: JSON.parse(content.toString()) as T };
}

/** Runs a write that a read-only, full or unreachable target may refuse. Returns false if it did. */
export async function tryWrite(write: () => Promise<unknown>): Promise<boolean> {
  try {
    await write();
    return true;
  } catch (error) {
    if (error instanceof OperationError) return false;
    throw error;
  }
}
