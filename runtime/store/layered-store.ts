/**
 * The store as the engine reads it: the tree on disk, overlaid with in-memory layers of rows that are durable only in the log.
 *
 *     commit:      entries -> log rows -> journal, one fsync;  the entries' rows -> active layer
 *     checkpoint:  active layer -> sealed layer -> the tree, in slices in key order
 *
 * A message changes about a dozen rows, and each dirties a B-tree page at a random position. Scattered pages are several times
 * slower to write than one sequential record. Deferred to a checkpoint, many messages share their pages, and the slices are
 * written alongside the group commits.
 *
 * Every row in a layer is durable in the log, and a read returns the latest committed value. After a crash the log is
 * replayed, which is safe because entries contain only absolute puts and deletes. `cluster/replication/` owns the log and
 * schedules checkpoints.
 */
import type { Random } from '../base/random.ts';
import { after, type RowKey } from './keys.ts';
import { Layer, type LayerRow } from './layer.ts';
import {
  peekAt,
  type RangeOptions,
  type Store,
  type StoredRow,
  type StoreOp,
  type StoreRead,
  type StoreStats,
} from './store.ts';

/** The read-only part of a store. */
export type ReadableStore = Pick<Store, 'get' | 'peek' | 'has' | 'range' | 'warm' | 'stats'>;

const lowest = '' as RowKey;
/**
 * Extra rows that a merge reads from each source, because deletions may hide some. The number is small because most reads want
 * one row. If more are hidden, further pieces follow, each twice as long as the previous one.
 */
const spareRows = 2;
const furtherRows = { min: 16, max: 1_024 } as const;

export class LayeredStore implements ReadableStore {
  readonly #tree: ReadableStore;
  readonly #seed: number;
  #active: Layer;
  #sealed: Layer | undefined;
  /** The previous sealed layer, emptied for reuse, which avoids page faults on new memory. */
  #spare: Layer | undefined;
  /** Rows of the sealed layer below this key are in the tree or in the slice being written. */
  #from: RowKey = lowest;

  /** @param random seeds the key hash; required if clients can choose parts of keys (`key-table.ts`) */
  constructor(tree: ReadableStore, random?: Random) {
    this.#tree = tree;
    this.#seed = random === undefined ? 0 : Buffer.from(random.bytes(4)).readInt32LE();
    this.#active = new Layer(this.#seed);
  }

  get(key: RowKey): Uint8Array | undefined {
    const layered = this.inLayers(key);
    return layered === undefined ? this.#tree.get(key) : (layered ?? undefined);
  }

  /** Returns null for a deleted row, and undefined if no layer has the key. */
  inLayers(key: RowKey): Uint8Array | null | undefined {
    const active = this.#active.get(key);
    return active === undefined ? this.#sealed?.get(key) : active;
  }

  /** True if the row was written since the last checkpoint. */
  isRecent(key: RowKey): boolean {
    return (this.#active.has(key) ?? this.#sealed?.has(key)) !== undefined;
  }

  /** Only the tree needs prefetching, because the layers are in memory. */
  warm(reads: readonly StoreRead[], done: () => void, client?: string): void {
    this.#tree.warm(reads, done, client);
  }

  peek(key: RowKey): Uint8Array | undefined {
    const layered = this.inLayers(key);
    return layered === undefined ? peekAt(this.#tree, key) : (layered ?? undefined);
  }

  has(key: RowKey): boolean {
    return this.#active.has(key) ?? this.#sealed?.has(key) ?? this.#tree.has(key);
  }

  range(options: RangeOptions): StoredRow[] {
    return this.rangeOf(options).rows;
  }

  /** `areOwn` is true if all rows come from the tree, whose values are copies that the caller owns. */
  rangeOf(options: RangeOptions): { readonly rows: StoredRow[]; readonly areOwn: boolean } {
    const { start, end, limit, reverse = false, keysOnly = false } = options;
    if (start >= end) return { rows: [], areOwn: true };
    const layers = this.#sealed === undefined ? [this.#active] : [this.#active, this.#sealed];
    if (!layers.some((layer) => layer.hasAny(start, end))) {
      return { rows: this.#tree.range(options), areOwn: true };
    }
    const sources = layers.map(
      (layer) => new Source((from, to, count) => layer.range(from, to, count, reverse), options),
    );
    sources.push(
      new Source(
        (from, to, count) => this.#tree.range({ start: from, end: to, limit: count, reverse, keysOnly }),
        options,
      ),
    );
    return { rows: withValues(merge(sources, limit, reverse, false)), areOwn: false };
  }

  /**
   * Returns the keys in the tree or a layer, including deletions that have not reached the tree. A caller that clears a range
   * deletes those again, so that the result does not depend on which deletions recovery replays.
   */
  knownKeys({ start, end, limit }: RangeOptions): RowKey[] {
    const options = { start, end, limit };
    const layers = this.#sealed === undefined ? [this.#active] : [this.#active, this.#sealed];
    const sources = layers.map(
      (layer) => new Source((from, to, count) => layer.range(from, to, count, false), options),
    );
    sources.push(
      new Source(
        (from, to, count) => this.#tree.range({ start: from, end: to, limit: count, keysOnly: true }),
        options,
      ),
    );
    return merge(sources, limit, false, true).map(({ key }) => key);
  }

  stats(): StoreStats {
    return this.#tree.stats();
  }

  /** Applies the rows of entries that have just become durable in the log. */
  apply(ops: readonly StoreOp[]): void {
    this.#active.apply(ops);
  }

  /** The number of rows that no checkpoint covers yet. */
  get activeRows(): number {
    return this.#active.size;
  }

  get isCheckpointing(): boolean {
    return this.#sealed !== undefined;
  }

  /** Starts a checkpoint of all rows applied so far. The previous checkpoint must have ended. */
  seal(): void {
    this.#sealed = this.#active;
    this.#active = this.#spare ?? new Layer(this.#seed);
    this.#spare = undefined;
    this.#from = lowest;
  }

  /**
   * Returns the next rows of the checkpoint. Their bytes are valid until the checkpoint ends.
   * @param bytesMax the slice ends with the row that takes its values to this size
   */
  nextSlice(rowsMax: number, bytesMax = Infinity): { readonly ops: readonly StoreOp[]; readonly isLast: boolean } {
    const ops = this.#sealed?.lend(this.#from, rowsMax) ?? [];
    let count = 0;
    for (let bytes = 0; count < ops.length && bytes < bytesMax; count++) bytes += ops[count]!.value?.length ?? 0;
    const isLast = count === ops.length && count < rowsMax;
    ops.length = count;
    const last = ops.at(-1);
    if (last !== undefined) this.#from = after(last.key);
    return { ops, isLast };
  }

  /** Called when the last slice is durable in the tree. */
  endCheckpoint(): void {
    if (this.#active.size === 0) {
      // The store is idle, so release the memory of both layers.
      this.#active = new Layer(this.#seed);
    } else {
      this.#sealed?.clear();
      this.#spare = this.#sealed;
    }
    this.#sealed = undefined;
  }
}

/** One sorted input of a merge. It is read in pieces, because the merge does not know in advance how many rows it needs. */
class Source {
  readonly #read: (start: RowKey, end: RowKey, limit: number) => readonly LayerRow[];
  readonly #reverse: boolean;
  #pieceRows: number;
  #furtherRows: number = furtherRows.min;
  #start: RowKey;
  #end: RowKey;
  #piece: readonly LayerRow[] = [];
  #next = 0;
  #isExhausted = false;

  constructor(
    read: (start: RowKey, end: RowKey, limit: number) => readonly LayerRow[],
    { start, end, limit, reverse = false }: RangeOptions,
  ) {
    this.#read = read;
    this.#reverse = reverse;
    this.#pieceRows = limit + spareRows;
    this.#start = start;
    this.#end = end;
  }

  peek(): LayerRow | undefined {
    if (this.#next < this.#piece.length) return this.#piece[this.#next];
    if (this.#isExhausted || this.#start >= this.#end) return undefined;
    this.#piece = this.#read(this.#start, this.#end, this.#pieceRows);
    this.#next = 0;
    this.#isExhausted = this.#piece.length < this.#pieceRows;
    this.#pieceRows = this.#furtherRows;
    this.#furtherRows = Math.min(2 * this.#furtherRows, furtherRows.max);
    const last = this.#piece.at(-1);
    if (last === undefined) return undefined;
    if (this.#reverse) this.#end = last.key;
    else this.#start = after(last.key);
    return this.#piece[0];
  }

  skip(): void {
    this.#next++;
  }
}

/** @param sources newest first; for equal keys the first source wins */
function merge(sources: readonly Source[], limit: number, reverse: boolean, withDeleted: boolean): LayerRow[] {
  const rows: LayerRow[] = [];
  while (rows.length < limit) {
    let found: LayerRow | undefined;
    for (const source of sources) {
      const row = source.peek();
      if (row === undefined) continue;
      if (found === undefined || (reverse ? row.key > found.key : row.key < found.key)) found = row;
    }
    if (found === undefined) break;
    const { key, value } = found;
    for (const source of sources) if (source.peek()?.key === key) source.skip();
    if (value !== null || withDeleted) rows.push({ key, value });
  }
  return rows;
}

const withValues = (rows: readonly LayerRow[]): StoredRow[] => rows as StoredRow[];
