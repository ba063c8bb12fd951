/**
 * Which batches of the log go, and what of theirs goes on living in a new one.
 *
 * Promises: a batch goes only when the tree has all that it says; entries that are not applied yet, or that a living
 * follower still needs within a bound, are said again in the batch that takes the old one away. So the oldest batch
 * can always go, and one slow shard never pins the batches of all others. For a member that is away it waits, within bounds.
 */
import { logIndex, type LogIndex } from '../../../runtime/base/ids.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import { batchDeletes } from './batch.ts';
import { isFarBehind } from '../../raft/witness.ts';
import type { Checkpoints } from './checkpoints.ts';
import type { EntryCache } from './entry-cache.ts';
import type { PendingBatch } from './pending-batch.ts';
import type { HostedGroup, KeptEntry } from '../hosted-group.ts';

/** Group commits kept behind the newest: what a follower that lags a little reads on from. */
export const batchesKept = 256;
/**
 * And while a member is away, or back and behind: else it needs a copy of every shard. Under load 256 are gone in a second or
 * two, which is less than a restart takes. They cost disk, some 500 bytes of memory an entry, and a look at each at the next start.
 */
const awayBatchesKept = 16_384;
const awayEntriesMax = 32_768;
const awayBytesMax = 128 * 1024 * 1024;
/** Beyond that only shards with no more entries than this have them kept: they are most, and a few large ones are copied. */
const awayTailBytesMax = 16 * 1024;
/**
 * Every so many batches some of the oldest go: half as many again as came, so that those which a checkpoint lets go of
 * are gone before the next one is through. Few at a time, since LMDB looks over all free pages that it has in hand in
 * every transaction: with all of a checkpoint's at once (900 runs of pages) each commit took 0.13 ms more, and a mail at
 * 10 sessions 504 us of CPU where it takes 442. Not with every batch, since each time the first page of the log is written.
 */
export const compactedEvery = 8;
const compactedAtOnce = 12;
/** Bytes of entries that are kept for one lagging follower; a copy of the state costs less than more of them. */
const wantedBytesMax = 16 * 1024 * 1024;
/** And for one that takes a copy: what it needs behind it must be there when the copy ends. */
const copyTailBytesMax = 256 * 1024 * 1024;

export interface KeptBatch {
  readonly batch: number;
  readonly entries: readonly { readonly group: HostedGroup; readonly entry: KeptEntry }[];
}

export interface CompactionOptions {
  readonly groups: readonly HostedGroup[];
  readonly checkpoints: Checkpoints;
  readonly gathering: PendingBatch;
  readonly cache: EntryCache;
  readonly batchesKept: number | undefined;
  /** Left out where `batchesKept` is said: as many, so that nobody is waited for. */
  readonly awayBatchesKept: number | undefined;
}

export class Compaction {
  readonly #o: CompactionOptions;
  readonly #batchesKept: number;
  readonly #awayBatchesKept: number;
  /** Batches on disk, oldest first. */
  readonly #batches: KeptBatch[];
  /** Of them. */
  #entries = 0;
  #bytes = 0;

  constructor(batches: KeptBatch[], options: CompactionOptions) {
    this.#o = options;
    this.#batches = batches;
    for (const { entries } of batches) this.#count(entries, 1);
    this.#batchesKept = options.batchesKept ?? batchesKept;
    this.#awayBatchesKept = options.awayBatchesKept ?? options.batchesKept ?? awayBatchesKept;
  }

  get kept(): number {
    return this.#batches.length;
  }

  written(batch: KeptBatch): void {
    this.#batches.push(batch);
    this.#count(batch.entries, 1);
  }

  /**
   * For the transaction of batch `next`, before its entries are taken.
   * @returns deletes of batches, and how far each group's log may go
   */
  compact(next: number): { readonly ops: StoreOp[]; readonly upTo: ReadonlyMap<HostedGroup, LogIndex> } {
    const ops: StoreOp[] = [];
    const upTo = new Map<HostedGroup, LogIndex>();
    if (next % compactedEvery !== 0 || this.#batches.length <= this.#batchesKept) return { ops, upTo };
    // Before the look at all groups: most of the time the oldest waits for a checkpoint.
    if (this.#batches[0]!.batch > this.#o.checkpoints.appliedBatch) return { ops, upTo };
    const isAnyAway = this.#awayBatchesKept > this.#batchesKept && this.#o.groups.some(hasAway);
    if (this.#waitsForCopies) return { ops, upTo };
    const wanted = new Map<HostedGroup, number>();
    for (let count = 0; count < compactedAtOnce && this.#batches.length > this.#batchesKept; count++) {
      const { batch, entries } = this.#batches[0]!;
      if (batch > this.#o.checkpoints.appliedBatch || (isAnyAway && !this.#isFull)) break;
      this.#batches.shift();
      this.#count(entries, -1);
      ops.push(...batchDeletes(batch));
      for (const { group, entry } of entries) {
        // It was truncated, or is said in a later batch already.
        if (entry.batch !== batch || group.entry(entry.index) !== entry) continue;
        let from = wanted.get(group);
        if (from === undefined) {
          from = neededFrom(group, isAnyAway);
          wanted.set(group, from);
        }
        if (entry.index >= from) this.#carry(group, entry);
        else if (entry.index > (upTo.get(group) ?? 0)) upTo.set(group, entry.index);
      }
    }
    return { ops, upTo };
  }

  /**
   * What is written while a state is copied waits for the end, which may take many minutes: it would be said again every few seconds.
   * So as much may be written behind it as there is, and each entry is said again once for one that comes.
   */
  get #waitsForCopies(): boolean {
    let bytes = 0;
    for (const { isCopying, isPurged, raft } of this.#o.groups) {
      if (isCopying && !isPurged) bytes += raft.log.bytesBetween(raft.log.base.index, raft.log.lastIndex);
    }
    return this.#bytes < 2 * bytes && this.#batches.length <= this.#awayBatchesKept;
  }

  get #isFull(): boolean {
    const isLong = this.#batches.length > this.#awayBatchesKept || this.#entries > awayEntriesMax;
    return isLong || this.#bytes > awayBytesMax;
  }

  #count(entries: KeptBatch['entries'], by: 1 | -1): void {
    this.#entries += by * entries.length;
    for (const { entry } of entries) this.#bytes += by * entry.bytes;
  }

  #carry(group: HostedGroup, entry: KeptEntry): void {
    // Damaged ones go on as heads: the leader brings the rest.
    this.#o.cache.sayAgain(group, entry);
    this.#o.gathering.carry(group, entry);
  }
}

/**
 * Some member is away, or back and far behind, or it is not known yet how far its log is: it may need any entry. Not only the
 * leader keeps them, since another may lead by then.
 */
function hasAway(group: HostedGroup): boolean {
  const { raft } = group;
  const { role, others, suspects, configuration } = raft;
  if (role === 'leader') {
    return others.some((other) => !other.isAlive || other.state === 'probe' || isFarBehind(raft, other));
  }
  if (suspects.size === 0 || group.isPurged) return false;
  return [...configuration.voters, ...configuration.learners].some((node) => suspects.has(node));
}

/** The first entry that must stay. */
function neededFrom(group: HostedGroup, isAnyAway: boolean): number {
  let from = logIndex(group.treeApplied + 1);
  if (isAnyAway && hasAway(group)) {
    const { log } = group.raft;
    if (log.bytesBetween(log.base.index, group.treeApplied) <= awayTailBytesMax) return group.firstIndex;
  }
  if (group.raft.role !== 'leader') return from;
  const { log } = group.raft;
  for (const { isAlive, match, snapshotBase } of group.raft.followers.values()) {
    // Who takes a copy keeps what it has acked, and needs from its base on what it has not.
    const needs = Math.max(match, snapshotBase?.index ?? 0) + 1;
    if (!isAlive || needs >= from || needs < group.firstIndex) continue;
    const bytesMax = snapshotBase === null ? wantedBytesMax : copyTailBytesMax;
    if (log.bytesBetween(needs - 1, group.treeApplied) <= bytesMax) from = logIndex(needs);
  }
  return from;
}
