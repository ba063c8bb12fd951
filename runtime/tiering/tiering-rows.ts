/**
 * The tiering rows of one shard, as its leader sees them. They are state rows, so they replicate and move with the shard.
 * Below `['s', shard, 'tiering', 'shard']`:
 *
 *     ['policy']                      the `Policy`
 *     ['queue', held since, hash]     a body that may become a candidate
 *     ['object', name]                an object that is being uploaded, located or retired
 *     ['upload', name]                when its upload began
 *     ['location', hash]              the `Location`
 *     ['check', hash]                 a location whose references have changed
 *     ['retired', since, name]        the deletion queue
 *     ['totals']                      the `Totals`
 *
 * A corrupt value reads as absent, while its key still counts. That can leak an object, but never deletes one that is in use.
 */
import { decodeIfIntact } from '../actor/damaged-rows.ts';
import type { ShardLog } from '../actor/log.ts';
import { runtimeRowVersion } from '../actor/turn.ts';
import type { LogIndex, ShardId } from '../base/ids.ts';
import { encodeRow } from '../codec/row.ts';
import { tieringKey } from '../store/body-locations.ts';
import { after, below, type KeyPart, keyParts, type RowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { StoreOp } from '../store/store.ts';
import type { Location, Totals } from './protocol.ts';
import type { ShardTime } from '../actor/shard-state.ts';

export interface Policy {
  readonly minBytes: number;
  /** The reference key at which the scan of existing bodies continues, or null when it is complete. */
  readonly scanFrom: RowKey | null;
}

type Table = 'policy' | 'queue' | 'object' | 'upload' | 'location' | 'check' | 'retired' | 'totals';
type Key = readonly [Table, ...KeyPart[]];

/** The committed rows, overlaid with those of the entries that this leader has appended. */
export class TieringRows {
  readonly shard: ShardId;
  readonly #store: ReadableStore;
  readonly #log: Pick<ShardLog, 'committedIndex'>;
  /** In the order of their entries. */
  readonly #uncommitted = new Map<RowKey, { readonly value: Uint8Array | null; readonly index: LogIndex }>();

  constructor(shard: ShardId, store: ReadableStore, log: Pick<ShardLog, 'committedIndex'>) {
    this.shard = shard;
    this.#store = store;
    this.#log = log;
  }

  read(key: RowKey): Uint8Array | null {
    const row = this.#uncommitted.get(key);
    return row === undefined ? (this.#store.get(key) ?? null) : row.value;
  }

  /** Returns the keys of committed rows without the table's name, in order. They may have uncommitted changes. */
  page<K extends readonly KeyPart[]>(table: Table, limit: number, afterKey: K | null = null): K[] {
    const all = below(tieringKey(this.shard, table));
    const start = afterKey === null ? all.start : after(tieringKey(this.shard, table, ...afterKey));
    const rows = this.#store.range({ start, end: all.end, limit });
    return rows.map(({ key }) => keyParts(key.slice(all.start.length) as RowKey) as readonly KeyPart[] as K);
  }

  /** False while an uncommitted entry writes the row. */
  isSettled(key: Key): boolean {
    return (this.#uncommitted.get(tieringKey(this.shard, ...key))?.index ?? 0) <= this.#log.committedIndex(this.shard);
  }

  appended(rows: readonly StoreOp[], index: LogIndex): void {
    const committed = this.#log.committedIndex(this.shard);
    for (const [key, row] of this.#uncommitted) {
      if (row.index > committed) break;
      this.#uncommitted.delete(key);
    }
    for (const { key, value } of rows) {
      this.#uncommitted.delete(key);
      this.#uncommitted.set(key, { value, index });
    }
  }
}

/** The changes of one entry. Reads include them. */
export class Change {
  readonly time: ShardTime;
  readonly nowMs: number;
  readonly #rows: TieringRows;
  readonly #writes = new Map<RowKey, Uint8Array | null>();

  constructor(rows: TieringRows, time: ShardTime) {
    this.#rows = rows;
    this.time = time;
    this.nowMs = time.nowMs;
  }

  get ops(): StoreOp[] {
    return Array.from(this.#writes, ([key, value]) => ({ key, value }));
  }

  get policy(): Policy | undefined {
    return this.get<Policy>(['policy']);
  }

  get totals(): Totals {
    return this.get<Totals>(['totals']) ?? { objects: 0, bytes: 0, retired: 0 };
  }

  has(key: Key): boolean {
    return this.#read(key) !== null;
  }

  get<T>(key: Key): T | undefined {
    const row = this.#read(key);
    return row === null ? undefined : decodeIfIntact<T>(row, () => undefined);
  }

  put(key: Key, value: unknown = null): void {
    this.#writes.set(tieringKey(this.#rows.shard, ...key), encodeRow(runtimeRowVersion, value));
  }

  delete(key: Key): void {
    this.#writes.set(tieringKey(this.#rows.shard, ...key), null);
  }

  /** Adds to the totals. They restart at 0 after corruption, so they are kept from becoming negative. */
  count({ objects = 0, bytes = 0, retired = 0 }: Partial<Totals>): void {
    const { totals } = this;
    this.put(['totals'], {
      objects: Math.max(0, totals.objects + objects),
      bytes: Math.max(0, totals.bytes + bytes),
      retired: Math.max(0, totals.retired + retired),
    } satisfies Totals);
  }

  /** Removes a location, so that no new reference can rely on it, and starts the grace period of its object. */
  retireLocation(hash: string): void {
    const location = this.get<Location>(['location', hash]);
    this.delete(['location', hash]);
    this.count({ objects: -1, bytes: -(location?.sizeBytes ?? 0) });
    if (location !== undefined) this.#retire(location.name);
  }

  /** Makes it impossible to commit an upload, and starts the grace period of its object. */
  retireUpload(name: string): void {
    if (!this.has(['upload', name])) return;
    this.delete(['upload', name]);
    this.#retire(name);
  }

  #retire(name: string): void {
    this.put(['retired', this.time.latestMs, name]);
    this.count({ retired: 1 });
  }

  #read(key: Key): Uint8Array | null {
    const full = tieringKey(this.#rows.shard, ...key);
    const written = this.#writes.get(full);
    return written === undefined ? this.#rows.read(full) : written;
  }
}
