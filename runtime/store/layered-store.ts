/**
 * The store as the engine reads it: the tree on disk, and over it what is committed in the log only.
 *
 *     commit:      entries -> rows of the log, into the journal, and one fsync;  their rows -> active layer
 *     checkpoint:  active layer -> (sealed) -> in slices, in the order of keys, into the tree
 *
 * Why: a row of a B-tree dirties a page at a random place, and a mail has a dozen rows. Writing 160 scattered pages took
 * 5.4 ms where the same bytes in one piece took 0.9 ms (both with their fdatasync). Applied behind, a thousand mails
 * share their pages; and slices are written beside the group commits, so nobody waits for a checkpoint.
 *
 * Promises: what entries have put into a layer is durable in the log; a read sees the newest committed value of each
 * row. A crash in between is healed by applying the log again: entries are absolute puts and deletes.
 * Leaves to others: the log, and when a checkpoint goes on (`cluster/replication/`).
 */
import type { Random } from '../base/random.ts';
import { after, type RowKey } from './keys.ts';
import { Layer, type LayerRow } from './layer.ts';
import type { RangeOptions, Store, StoredRow, StoreOp, StoreStats } from './store.ts';

/** What reads rows, and nothing more. */
export type ReadableStore = Pick<Store, 'get' | 'has' | 'range' | 'warm' | 'stats'>;

const lowest = '' as RowKey;
/**
 * Rows that a merge takes from a source on top of what it was asked for, since some may be hidden by deletions. Few, for most
 * reads want one row and find it. Where more are hidden, further pieces follow, each twice as long as the one before.
 */
const spareRows = 2;
const furtherRows = { min: 16, max: 1_024 } as const;

export class LayeredStore implements ReadableStore {
  readonly #tree: ReadableStore;
  readonly #seed: number;
  #active: Layer;
  #sealed: Layer | undefined;
  /** The last sealed one, empty: new memory for each would be faulted in page by page. */
  #spare: Layer | undefined;
  /** Rows of the sealed layer below this one are in the tree, or in the slice that is on its way. */
  #from: RowKey = lowest;

  /** @param random needed where strangers choose parts of keys (`key-table.ts`) */
  constructor(tree: ReadableStore, random?: Random) {
    this.#tree = tree;
    this.#seed = random === undefined ? 0 : Buffer.from(random.bytes(4)).readInt32LE();
    this.#active = new Layer(this.#seed);
  }

  get(key: RowKey): Uint8Array | undefined {
    const layered = this.inLayers(key);
    return layered === undefined ? this.#tree.get(key) : (layered ?? undefined);
  }

  /** null: deleted; undefined: the tree knows. */
  inLayers(key: RowKey): Uint8Array | null | undefined {
    const active = this.#active.get(key);
    return active === undefined ? this.#sealed?.get(key) : active;
  }

  /** What is in the layers is there anyway. */
  warm(keys: readonly RowKey[], done: () => void): void {
    this.#tree.warm(keys, done);
  }

  has(key: RowKey): boolean {
    return this.#active.has(key) ?? this.#sealed?.has(key) ?? this.#tree.has(key);
  }

  range(options: RangeOptions): StoredRow[] {
    return this.rangeOf(options).rows;
  }

  /** `areOwn`: all of them are the tree's, which hands out bytes of the caller's own. */
  rangeOf(options: RangeOptions): { readonly rows: StoredRow[]; readonly areOwn: boolean } {
    const { start, end, limit, reverse = false } = options;
    if (start >= end) return { rows: [], areOwn: true };
    const layers = this.#sealed === undefined ? [this.#active] : [this.#active, this.#sealed];
    if (!layers.some((layer) => layer.hasAny(start, end))) {
      return { rows: this.#tree.range(options), areOwn: true };
    }
    const sources = layers.map(
      (layer) => new Source((from, to, count) => layer.range(from, to, count, reverse), options),
    );
    sources.push(
      new Source((from, to, count) => this.#tree.range({ start: from, end: to, limit: count, reverse }), options),
    );
    return { rows: withValues(merge(sources, limit, reverse, false)), areOwn: false };
  }

  /**
   * Keys that the tree or a layer knows, also those that are deleted and still in the tree: whoever takes all of a range
   * away writes their deletion once more, and need not know how much of what is deleted recovery will see.
   */
  knownKeys({ start, end, limit }: RangeOptions): RowKey[] {
    const options = { start, end, limit };
    const layers = this.#sealed === undefined ? [this.#active] : [this.#active, this.#sealed];
    const sources = layers.map(
      (layer) => new Source((from, to, count) => layer.range(from, to, count, false), options),
    );
    sources.push(new Source((from, to, count) => this.#tree.range({ start: from, end: to, limit: count }), options));
    return merge(sources, limit, false, true).map(({ key }) => key);
  }

  stats(): StoreStats {
    return this.#tree.stats();
  }

  /** Rows of entries that have just become durable in the log. */
  apply(ops: readonly StoreOp[]): void {
    this.#active.apply(ops);
  }

  /** Rows that are in no checkpoint yet. */
  get activeRows(): number {
    return this.#active.size;
  }

  get isCheckpointing(): boolean {
    return this.#sealed !== undefined;
  }

  /** Begins a checkpoint with all rows applied so far. The one before must have ended. */
  seal(): void {
    this.#sealed = this.#active;
    this.#active = this.#spare ?? new Layer(this.#seed);
    this.#spare = undefined;
    this.#from = lowest;
  }

  /** The next rows of the checkpoint, whose bytes are good until it ends; `isLast` when no more follow. */
  nextSlice(rowsMax: number): { readonly ops: readonly StoreOp[]; readonly isLast: boolean } {
    const ops = this.#sealed?.lend(this.#from, rowsMax) ?? [];
    const last = ops.at(-1);
    if (last !== undefined) this.#from = after(last.key);
    return { ops, isLast: ops.length < rowsMax };
  }

  /** The last slice is durable in the tree. */
  endCheckpoint(): void {
    if (this.#active.size === 0) {
      // At rest: the memory of both goes.
      this.#active = new Layer(this.#seed);
    } else {
      this.#sealed?.clear();
      this.#spare = this.#sealed;
    }
    this.#sealed = undefined;
  }
}

/** One of several ordered runs of rows that are merged. Read in pieces: nobody knows beforehand how far a merge goes. */
class Source {
  readonly #read: (start: RowKey, end: RowKey, limit: number) => readonly LayerRow[];
  readonly #reverse: boolean;
  #pieceRows: number;
  #furtherRows: number = furtherRows.min;
  #start: RowKey;
  #end: RowKey;
  #piece: readonly LayerRow[] = [];
  #next = 0;
  #isWhole = false;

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
    if (this.#isWhole || this.#start >= this.#end) return undefined;
    this.#piece = this.#read(this.#start, this.#end, this.#pieceRows);
    this.#next = 0;
    this.#isWhole = this.#piece.length < this.#pieceRows;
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

/** @param sources newest first: of rows with one key the first source's holds */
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
