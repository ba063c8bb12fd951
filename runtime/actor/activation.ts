/**
 * An actor in memory: its backlog, its volatile state, and its most recently used rows.
 *
 * `rows` is the overlay of uncommitted writes, and also a small cache of committed rows. The cache cannot be stale, because
 * only the turns of this activation change these rows.
 */
import type { LogIndex, ShardId } from '../base/ids.ts';
import type { RowKey } from '../store/keys.ts';
import type { ActorKind } from './actor.ts';

/** Committed rows that an activation keeps for its next turn. More would only cost memory. */
const cachedRowsMax = 12;
/** More rows than this come from bulk work. */
const bulkRowsMin = 256;
/** Stretches without rows that it remembers: as many as one actor reads from the front. */
const gapsMax = 8;

export interface CachedRow {
  /** undefined: there is no such row. */
  value: unknown;
  /** The entry that wrote it; 0 when it was only read. */
  index: LogIndex;
  /** Written once and not read before, as the rows of a new mail are: the next turn will hardly want it. */
  readonly isNew: boolean;
}

export class Activation {
  readonly kind: ActorKind;
  readonly key: string;
  readonly shard: ShardId;
  readonly prefix: RowKey;
  rows = new Map<RowKey, CachedRow>();
  /** The size of `rows` when it was last replaced. */
  #keptRows = 0;
  readonly backlog: (() => void)[] = [];
  /** In the dispatcher's ready list. */
  isReady = false;
  /** The first command of the backlog waits for rows from the disk. */
  awaitsDisk = false;
  /** Entries of this activation that are not committed yet. */
  uncommittedEntries = 0;
  lastUsedMs: number;
  #volatile: unknown;
  /**
   * Where a range was read from, and the first row that was there. Who clears rows from the front begins at the same place each
   * time, and the store would step again over all that it has deleted since its last checkpoints.
   */
  readonly #gaps = new Map<RowKey, RowKey>();

  constructor(kind: ActorKind, key: string, shard: ShardId, prefix: RowKey, nowMs: number) {
    this.kind = kind;
    this.key = key;
    this.shard = shard;
    this.prefix = prefix;
    this.lastUsedMs = nowMs;
  }

  /** Created by the first handler that needs it, so that `activate` runs under the guard of that turn. */
  get volatile(): unknown {
    return (this.#volatile ??= this.kind.activate?.());
  }

  get isIdle(): boolean {
    return this.backlog.length === 0 && this.uncommittedEntries === 0;
  }

  remember(key: RowKey, value: unknown, index: LogIndex): void {
    const before = this.rows.get(key);
    // In a large turn, a row that was only read is near the end already.
    if (before?.index === 0 && this.rows.size > 2 * cachedRowsMax) {
      before.value = value;
      before.index = index;
      return;
    }

    // Taken out first, so that the map's order is the order of use and the oldest is forgotten first.
    if (before !== undefined) this.#forget(key, before);
    this.rows.set(key, { value, index, isNew: before === undefined && index > 0 });
  }

  #forget(key: RowKey, row: CachedRow): void {
    this.rows.delete(key);
    // A dead table of the Map may still hold it (`../base/passing-map.ts`).
    row.value = undefined;
  }

  /** The first place from `start` on where a row may be stored. */
  behindGap(start: RowKey): RowKey {
    return this.#gaps.get(start) ?? start;
  }

  /** No row is stored from `start` up to `next` (exclusive), as of `committed`. */
  rememberGap(start: RowKey, next: RowKey, committed: LogIndex): void {
    let end = next;
    for (const [key, { value, index }] of this.rows) {
      if (index > committed && value !== undefined && key >= start && key < end) end = key;
    }
    this.#gaps.delete(start);
    this.#gaps.set(start, end);
    const [oldest] = this.#gaps.size > gapsMax ? this.#gaps.keys() : [];
    if (oldest !== undefined) this.#gaps.delete(oldest);
  }

  /** What a turn has written. */
  wrote(key: RowKey, value: unknown, index: LogIndex): void {
    this.remember(key, value, index);
    if (value === undefined) return;
    for (const [start, end] of this.#gaps) if (key >= start && key < end) this.#gaps.set(start, key);
  }

  /** Everything up to `committed` is in the store: the cache may forget it. */
  trim(committed: LogIndex): void {
    if (this.rows.size > bulkRowsMin) return this.#replaceRows(committed);

    for (const [key, row] of this.rows) {
      // The commit of this one will trim the rest.
      if (row.index > committed) return;
      if (row.isNew || this.rows.size > cachedRowsMax || this.kind.isLargeRow?.(row.value) === true)
        this.#forget(key, row);
    }
  }

  /**
   * Deleting many rows would make the Map replace its table again and again, and one dead table in the old generation keeps all
   * later ones alive. A new Map ends that chain. It is made only once most rows are new, so few are copied twice.
   */
  #replaceRows(committed: LogIndex): void {
    if (this.uncommittedEntries > 0 && this.rows.size < 3 * this.#keptRows) return;

    const kept = new Map<RowKey, CachedRow>();
    this.rows.forEach((row, key) => {
      if (row.index > committed) kept.set(key, row);
      else row.value = undefined;
    });
    this.rows = kept;
    this.#keptRows = kept.size;
  }

  /** After a handler failed in a way that it did not choose, nothing that it kept in memory is believed. */
  resetVolatile(): void {
    this.#volatile = undefined;
  }
}
