/**
 * The locations of one shard, at its leader: how they are committed and recalled, and what they add to the engine's entries.
 *
 * Decisions follow the appended entries, committed or not. That is safe because an entry commits only after all earlier ones.
 * Leaves to others: finding candidates and unreferenced locations (`planner.ts`).
 */
import { cutActors } from '../actor/cut/protocol.ts';
import { allReferences, type HashPrefixes } from '../actor/cut/reference-index.ts';
import type { BodyHold, ShardLog, WriteSet } from '../actor/log.ts';
import type { ShardState } from '../actor/shard-state.ts';
import type { LogIndex } from '../base/ids.ts';
import { originalSize } from '../store/compression/compressed-body.ts';
import { readableSize } from '../store/bodies.ts';
import { isCoveredKind, locationKey } from '../store/body-locations.ts';
import { type KeyPart, tieringKind } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import { badTieringCall } from './codes.ts';
import { type LocatedBody, type Location, pageMax } from './protocol.ts';
import { Change, type Policy, TieringRows } from './tiering-rows.ts';

export interface ShardTieringOptions {
  readonly store: ReadableStore;
  /** The log itself, which adds nothing to entries. */
  readonly log: ShardLog;
  readonly hasBody: (hash: string) => boolean;
}

/** True for the references that make a body a candidate. A backup holds a body only briefly. */
export const isTieredKind = (kind: KeyPart | undefined): boolean => isCoveredKind(kind) && kind !== cutActors.kind;

export class ShardTiering {
  readonly shard: ShardState;
  readonly rows: TieringRows;
  /** Set by `ReferenceIndex` for the scan of existing bodies. */
  references: HashPrefixes | undefined;
  readonly #o: ShardTieringOptions;
  /** The entry with which this leader last restarted the scan. */
  #scanIndex = 0;

  constructor(shard: ShardState, options: ShardTieringOptions) {
    this.shard = shard;
    this.rows = new TieringRows(shard.shard, options.store, options.log);
    this.#o = options;
  }

  /** True if the scan is incomplete, and every reference that was not queued by `append` is visible in the store. */
  get mayScan(): boolean {
    return this.#scanIndex <= this.#o.log.committedIndex(this.shard.shard) && this.begin().policy?.scanFrom != null;
  }

  isLocated(hash: string): boolean {
    return this.rows.read(locationKey(this.shard.shard, hash)) !== null;
  }

  begin(): Change {
    return new Change(this.rows, this.shard.time());
  }

  /** Appends a change as an entry of its own, unless it is empty. */
  write(change: Change, { holds = [], bodies = [] }: Partial<Pick<WriteSet, 'holds' | 'bodies'>> = {}): void {
    const rows = change.ops;
    if (rows.length === 0) return;
    this.rows.appended(
      rows,
      this.#o.log.append(this.shard.shard, { timeMs: change.time.entryMs, rows, holds, bodies }),
    );
  }

  /** Appends an entry of the engine, with the tiering rows that its references call for. */
  append(writeSet: WriteSet): LogIndex {
    const { log } = this.#o;
    const { shard } = this.shard;
    if (writeSet.holds.length === 0) return log.append(shard, writeSet);
    const change = this.begin();
    // New mail must not depend on an old object, which may be lost. This also lets a restored message repair such a loss.
    for (const { hash } of writeSet.bodies) if (change.has(['location', hash])) takeBack(change, hash);
    const holds = writeSet.holds.map((hold) => this.#note(change, hold, writeSet));
    const { ops } = change;
    const index = log.append(shard, { ...writeSet, rows: [...writeSet.rows, ...ops], holds });
    this.rows.appended(ops, index);
    return index;
  }

  configure(minBytes: number | null): void {
    const change = this.begin();
    const { policy } = change;
    if (minBytes === (policy?.minBytes ?? null)) return;
    const isWider = minBytes !== null && (policy === undefined || minBytes < policy.minBytes);
    const scanFrom = isWider ? allReferences.start : (policy?.scanFrom ?? null);
    if (minBytes === null) change.delete(['policy']);
    else change.put(['policy'], { minBytes, scanFrom } satisfies Policy);
    this.write(change);
    if (!isWider) return;
    this.references = undefined;
    this.#scanIndex = this.#o.log.lastIndex(this.shard.shard);
  }

  beginUpload(name: string): void {
    const change = this.begin();
    if (change.has(['upload', name])) return;
    if (change.has(['object', name])) throw badTieringCall('name');
    change.put(['object', name]);
    change.put(['upload', name], change.nowMs);
    this.write(change);
  }

  commitUpload({ hash, location }: LocatedBody): boolean {
    const { store, hasBody } = this.#o;
    const { name, sizeBytes } = location;
    const change = this.begin();
    if (!change.has(['upload', name])) return change.get<Location>(['location', hash])?.name === name;
    const isStored = hasBody(hash) && readableSize(store, hash) === sizeBytes;
    if (!isStored || !change.has(['policy']) || change.has(['location', hash])) {
      this.abandonUpload(name);
      return false;
    }
    change.delete(['upload', name]);
    change.put(['location', hash], location);
    // The last reference may have been released during the upload.
    change.put(['check', hash]);
    change.count({ objects: 1, bytes: sizeBytes });
    this.write(change, { holds: this.#pin(hash) });
    return true;
  }

  abandonUpload(name: string): void {
    const change = this.begin();
    change.retireUpload(name);
    this.write(change);
  }

  /** The names came from the front of the deletion queue, which only grows at its end. */
  deleted(names: readonly string[]): void {
    const change = this.begin();
    for (const [sinceMs, name] of this.rows.page<[number, string]>('retired', pageMax)) {
      if (!names.includes(name) || !change.has(['retired', sinceMs, name])) continue;
      change.delete(['retired', sinceMs, name]);
      change.delete(['object', name]);
      change.count({ retired: -1 });
    }
    this.write(change);
  }

  recall(hash: string, bytes: Uint8Array): void {
    const change = this.begin();
    if (!change.has(['location', hash])) return;
    takeBack(change, hash);
    this.write(change, { bodies: [{ hash, bytes }] });
  }

  #note(change: Change, hold: BodyHold, { bodies }: WriteSet): BodyHold {
    const { hash, owner, held } = hold;
    if (!isCoveredKind(owner[1])) return hold;
    if (change.has(['location', hash])) {
      // Also for a new reference: while this row is uncommitted, the planner does not retire the location.
      change.put(['check', hash]);
      return held ? { ...hold, isCovered: true } : hold;
    }
    const policy = held && isTieredKind(owner[1]) ? change.policy : undefined;
    if (policy === undefined) return hold;
    const brought = bodies.find((body) => body.hash === hash);
    const sizeBytes = brought === undefined ? readableSize(this.#o.store, hash) : originalSize(brought);
    // The size is 0 while the entry of another shard is still bringing the body. The planner checks it again.
    if (sizeBytes === 0 || sizeBytes >= policy.minBytes) change.put(['queue', change.nowMs, hash]);
    return hold;
  }

  /**
   * Returns a reference that is added and removed at once. The entry then keeps the bytes until it is compacted, so a snapshot
   * that has passed the location's key still finds them. And the removal makes every replica check whether it can free them.
   */
  #pin(hash: string): BodyHold[] {
    const owner = [this.shard.shard, tieringKind, 'shard', 'pin'];
    return [true, false].map((held) => ({ hash, owner, held }));
  }
}

/** Retires a location in an entry that brings the bytes. The body can become a candidate again. */
function takeBack(change: Change, hash: string): void {
  change.retireLocation(hash);
  if (change.has(['policy'])) change.put(['queue', change.nowMs, hash]);
}
