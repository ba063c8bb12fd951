/**
 * Collects the contents of the next transaction, during one event-loop turn or while the previous one is being written.
 *
 * Guarantees: entries are written in the order of arrival. An entry that is truncated while pending is never written.
 * Leaves to others: encoding and writing the rows (`batch-writer.ts`).
 */
import type { BodyAttachment } from '../../../runtime/actor/actor.ts';
import type { LogIndex, ShardId } from '../../../runtime/base/ids.ts';
import { isBodyBytes } from '../../../runtime/store/body-rows.ts';
import { keyspace } from '../../../runtime/store/keys.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import type { Position } from '../../raft/protocol.ts';
import type { HostedGroup, KeptEntry } from '../hosted-group.ts';

export interface GatheredEntry {
  readonly group: HostedGroup;
  readonly entry: KeptEntry;
  readonly isCarried: boolean;
  /** Payload and body bytes, counted against the transaction size limit. */
  readonly bytes: number;
  readonly order: number;
}

export interface Taken {
  readonly entries: readonly GatheredEntry[];
  readonly truncations: readonly (readonly [ShardId, number])[];
  readonly marked: readonly HostedGroup[];
  readonly applied: readonly (readonly [ShardId, number])[];
  /** Shards whose state was discarded for a snapshot, with the index and term of its base. */
  readonly givenUp: readonly (readonly [ShardId, number, number])[];
  /** The host's own rows, for the layers. */
  readonly rows: readonly StoreOp[];
  /** Staged body bytes, which go directly to the store. */
  readonly direct: readonly StoreOp[];
  /** Bodies of entries that were dropped before being written. Other entries may rely on them. */
  readonly bodies: readonly BodyAttachment[];
  /** Callbacks to run once the transaction is durable. */
  readonly whenDurable: readonly (() => void)[];
  readonly bytes: number;
  /** The transaction contains everything queued up to this sequence number. */
  readonly order: number;
}

export class PendingBatch {
  #entries: GatheredEntry[] = [];
  #carried: GatheredEntry[] = [];
  #truncations = new Map<ShardId, LogIndex>();
  #marked = new Set<HostedGroup>();
  #applied = new Map<ShardId, number>();
  #givenUp = new Map<ShardId, Position>();
  #appliedRows = 0;
  #rows: StoreOp[] = [];
  #direct: StoreOp[] = [];
  #bodies: BodyAttachment[] = [];
  #then: (() => void)[] = [];
  #order = 0;

  /** The sequence number of the last queued item. */
  get order(): number {
    return this.#order;
  }

  /** True if a transaction is needed soon. Applied indexes alone can wait for the next one. */
  get hasWork(): boolean {
    return (
      this.#entries.length > 0 ||
      this.#marked.size > 0 ||
      this.#truncations.size > 0 ||
      this.#givenUp.size > 0 ||
      this.#rows.length > 0 ||
      this.#direct.length > 0 ||
      this.#then.length > 0
    );
  }

  /** True if entries were applied that no batch records yet. */
  get hasApplied(): boolean {
    return this.#applied.size > 0;
  }

  /** Returns and resets the number of applied rows, which sets the pace of the checkpoint. */
  takeAppliedRows(): number {
    const rows = this.#appliedRows;
    this.#appliedRows = 0;
    return rows;
  }

  append(group: HostedGroup, entry: KeptEntry, isCarried = false): void {
    const { payload } = entry;
    const bytes = payload === null ? entry.bytes : payload.rowBytes + payload.bodyBytes;
    this.#entries.push({ group, entry, isCarried, bytes, order: ++this.#order });
  }

  /**
   * Copies an entry from a batch that the next transaction deletes. It goes into that transaction regardless of the size limit.
   */
  carry(group: HostedGroup, entry: KeptEntry): void {
    this.#carried.push({ group, entry, isCarried: true, bytes: entry.bytes, order: 0 });
  }

  /** Removes the group's entries from index `from` on. */
  truncate(group: HostedGroup, from: LogIndex): void {
    this.#order++;
    const before = this.#truncations.get(group.shard);
    if (before === undefined || from < before) this.#truncations.set(group.shard, from);
    this.#drop(group, ({ index }) => index >= from);
  }

  /** Removes the entries up to `base`, which a snapshot replaces. */
  giveUp(group: HostedGroup, base: Position): void {
    this.#order++;
    this.#givenUp.set(group.shard, base);
    this.#drop(group, ({ index }) => index <= base.index);
  }

  /** Queues the group's replica state. Its value is read when the transaction is built. */
  marked(group: HostedGroup): void {
    this.#order++;
    this.#marked.add(group);
  }

  applied(shard: ShardId, index: LogIndex, rows: number): void {
    this.#applied.set(shard, index);
    this.#appliedRows += rows;
  }

  row(op: StoreOp): void {
    this.#order++;
    this.#rows.push(op);
  }

  direct(op: StoreOp): void {
    this.#order++;
    this.#direct.push(op);
  }

  add(ops: readonly StoreOp[]): void {
    for (const op of ops) (isDirect(op) ? this.#direct : this.#rows).push(op);
    this.#order++;
  }

  /** Calls `done` when everything queued so far is durable. */
  whenDurable(done: () => void): void {
    this.#order++;
    this.#then.push(done);
  }

  take(bytesMax: number): Taken {
    let bytes = 0;
    let count = 0;
    for (const gathered of this.#entries) {
      if (count > 0 && bytes + gathered.bytes > bytesMax) break;
      bytes += gathered.bytes;
      count++;
    }
    for (const { value } of this.#rows) bytes += value?.byteLength ?? 0;
    for (const { value } of this.#direct) bytes += value?.byteLength ?? 0;
    const isAll = count === this.#entries.length;
    const entries = isAll ? this.#entries : this.#entries.slice(0, count);
    const taken: Taken = {
      entries: this.#carried.length === 0 ? entries : [...this.#carried, ...entries],
      truncations: [...this.#truncations],
      marked: [...this.#marked],
      applied: [...this.#applied],
      givenUp: [...this.#givenUp].map(([shard, { index, term }]) => [shard, index, term] as const),
      rows: this.#rows,
      direct: this.#direct,
      bodies: this.#bodies,
      whenDurable: isAll ? this.#then : [],
      bytes,
      order: isAll ? this.#order : (entries.at(-1)?.order ?? 0),
    };
    this.#entries = isAll ? [] : this.#entries.slice(count);
    this.#carried = [];
    this.#truncations = new Map();
    this.#marked = new Set();
    this.#applied = new Map();
    this.#givenUp = new Map();
    this.#rows = [];
    this.#direct = [];
    this.#bodies = [];
    if (isAll) this.#then = [];
    return taken;
  }

  /** Keeps the bodies of the dropped entries, because an entry of another group may rely on them. */
  #drop(group: HostedGroup, isGone: (entry: KeptEntry) => boolean): void {
    this.#entries = this.#entries.filter(({ group: of, entry }) => {
      if (of !== group || !isGone(entry)) return true;
      this.#bodies.push(...(entry.payload?.bodies ?? []));
      return false;
    });
  }
}

/** True for body bytes and staged rows, which go directly to the store and bypass the layers. */
export function isDirect({ key, value }: StoreOp): boolean {
  return (isBodyBytes(key) && value !== null) || key.startsWith(`${keyspace.staged}\0`);
}
