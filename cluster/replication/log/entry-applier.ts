/**
 * Applies committed entries to the state, once each and in log order.
 *
 * Guarantees: an entry is applied only when it is committed and durable here. Its changes depend only on the entry, so recovery
 * can replay it. Nothing is applied while snapshot rows are arriving, or past a damaged entry.
 * Leaves to others: recording the applied index (`batch-writer.ts`), notifying the engine (`../role-notifier.ts`).
 */
import { type LogIndex, logIndex } from '../../../runtime/base/ids.ts';
import { invariant } from '../../../runtime/base/invariant.ts';
import { type BodyTracker, referenceOps } from '../../../runtime/store/bodies.ts';
import type { LayeredStore } from '../../../runtime/store/layered-store.ts';
import type { Configuration } from '../../raft/protocol.ts';
import type { BulkScheduler } from '../snapshot/bulk-scheduler.ts';
import { batchKey, dataKey, type ReplicaMark } from './batch.ts';
import type { Checkpoints } from './checkpoints.ts';
import type { EntryCache } from './entry-cache.ts';
import type { PendingBatch } from './pending-batch.ts';
import { type AppliedPosition, type HostedGroup, type KeptEntry, nextHash } from '../hosted-group.ts';
import type { Payload } from './payload.ts';
import type { StateHashes } from './state-hashes.ts';

/** The entries that have waited for a snapshot are applied this many at a time. They may be hours of writes, and on the disk. */
const backlogStepEntries = 16;

export interface EntryApplierOptions {
  readonly scheduler: BulkScheduler;
  readonly store: LayeredStore;
  readonly bodies: BodyTracker;
  readonly gathering: PendingBatch;
  readonly checkpoints: Checkpoints;
  readonly cache: EntryCache;
  readonly hashes: StateHashes;
  /** Called when a configuration change is committed and stored in the replica state. */
  readonly membersChanged: (group: HostedGroup, before: Configuration) => void;
  /** Bodies up to this size travel with their entry. Followers fetch larger ones. */
  readonly bodyInlineBytesMax: number;
  /** Called when the group is applied up to this index. */
  readonly applied: (group: HostedGroup, upTo: LogIndex) => void;
}

export class EntryApplier {
  readonly #o: EntryApplierOptions;
  /** Bytes that the engine appended and that are not applied yet. A large body counts only until it is on this disk. */
  pendingBytes = 0;
  #isLessPending = false;
  /** The groups for which a step of their backlog is scheduled. */
  readonly #backlogged = new Set<HostedGroup>();

  constructor(options: EntryApplierOptions) {
    this.#o = options;
  }

  /** Applies all entries that are ready: at once, unless they are the backlog of a snapshot. */
  apply(group: HostedGroup): void {
    const upTo = readyUpTo(group);
    const end = group.mark.installing?.end?.index ?? 0;
    if (Math.min(upTo, end) > group.applied.index + backlogStepEntries) this.#applyBacklog(group);
    else this.#applyUpTo(group, upTo);
  }

  #applyBacklog(group: HostedGroup): void {
    if (this.#backlogged.has(group)) return;
    this.#backlogged.add(group);
    const next = (): KeptEntry[] => {
      const at = group.applied.index + 1 - group.firstIndex;
      return group.entries.slice(at, at + backlogStepEntries);
    };
    this.#o.scheduler.read({
      rows: () => next().flatMap(({ payload, batch }) => (payload === null ? [batchKey(batch), dataKey(batch)] : [])),
      read: () => Math.min(readyUpTo(group), group.applied.index + backlogStepEntries),
      done: (upTo) => {
        this.#backlogged.delete(group);
        this.#applyUpTo(group, upTo);
        this.apply(group);
      },
    });
  }

  #applyUpTo(group: HostedGroup, upTo: number): void {
    if (upTo <= group.applied.index) return;
    let rows = 0;
    while (group.applied.index < upTo) {
      const entry = group.entry(group.applied.index + 1);
      invariant(entry !== undefined, 'an entry is retained until it is applied');
      rows += this.#applyEntry(group, entry);
    }
    this.moved(group, rows);
    this.#o.applied(group, logIndex(upTo));
  }

  /** Queues the group's new applied position for the next batch and the next checkpoint. */
  moved({ shard, applied }: HostedGroup, rows: number): void {
    this.#o.gathering.applied(shard, applied.index, rows);
    this.#o.checkpoints.changed(shard);
  }

  /** Stops counting an entry as pending: it is applied, was dropped, or has no local caller waiting. */
  notPending(entry: KeptEntry): void {
    this.#pendingUpTo(entry, 0);
  }

  /**
   * Releases the large bodies of an entry that is durable here but not committed. Followers fetch them from disk, which may
   * take minutes on a slow link. They must not count as pending for that long, because the engine pauses when too much is
   * pending.
   */
  waitsForOthers(entry: KeptEntry): void {
    const { payload } = entry;
    const { bodyInlineBytesMax } = this.#o;
    if (payload === null || !payload.bodies.some(({ bytes }) => bytes.byteLength > bodyInlineBytesMax)) return;
    payload.bodies = payload.bodies.filter(({ bytes }) => bytes.byteLength <= bodyInlineBytesMax);
    this.#pendingUpTo(entry, payload.rowBytes + payload.bodyBytes);
  }

  #pendingUpTo(entry: KeptEntry, bytes: number): void {
    if (entry.pendingBytes <= bytes) return;
    this.#isLessPending = true;
    this.pendingBytes -= entry.pendingBytes - bytes;
    entry.pendingBytes = bytes;
  }

  /** Returns true if `pendingBytes` has decreased since the last call. */
  takeLessPending(): boolean {
    const isLess = this.#isLessPending;
    this.#isLessPending = false;
    return isLess;
  }

  #applyEntry(group: HostedGroup, entry: KeptEntry): number {
    const { store, bodies, cache, gathering, hashes } = this.#o;
    let rows = 0;
    if (entry.kind === 'data' && !group.isWitness) {
      const payload = entry.payload ?? cache.readBack(group, entry);
      invariant(payload !== null, 'a committed entry has its payload');
      rows = applyPayload(payload, store, bodies);
    }
    const before = group.mark.configuration;
    if (entry.configuration !== null) {
      group.mark = { ...group.mark, configuration: entry.configuration };
      gathering.marked(group);
    }
    group.applied = appliedWith(group.applied, entry, group.mark);
    this.notPending(entry);
    cache.applied(group, entry);
    hashes.applied(group);
    if (entry.configuration !== null) this.#o.membersChanged(group, before);
    return rows;
  }
}

function readyUpTo({ isCopying, committed, durable, raft: { damagedFrom } }: HostedGroup): number {
  return isCopying ? 0 : Math.min(committed, durable, damagedFrom === null ? durable : damagedFrom - 1);
}

/** Replays an entry during recovery. Like `applyPayload`, but without the body tracker, whose state is not known then. */
export function replayPayload({ rows, holds }: Payload, store: LayeredStore): void {
  store.apply(rows);
  for (const { hash, owner, held } of holds) store.apply(referenceOps(hash, owner, held));
}

/** Applies the rows and body references of an entry. Returns the number of rows. */
function applyPayload({ rows, holds }: Payload, store: LayeredStore, bodies: BodyTracker): number {
  store.apply(rows);
  let count = rows.length;
  for (const { hash, owner, held, isCovered } of holds) {
    const ops = held ? bodies.hold(hash, owner, isCovered) : bodies.release(hash, owner);
    store.apply(ops);
    count += ops.length;
  }
  return count;
}

export function appliedWith(before: AppliedPosition, entry: KeptEntry, { installing }: ReplicaMark): AppliedPosition {
  const { index, term, kind, sum } = entry;
  // A configuration change restarts the hash, because a new member has not seen the earlier entries.
  const hash = nextHash(kind === 'configuration' ? 0 : before.hash, sum ^ term);
  // An entry without its own time that arrived during a snapshot took its time from an incomplete state, hence the maximum.
  return atEnd({ index, term, timeMs: Math.max(before.timeMs, entry.timeMs), hash }, installing);
}

/** At the end position of a snapshot, the replica adopts the leader's state hash and entry time. */
export function atEnd(applied: AppliedPosition, installing: ReplicaMark['installing']): AppliedPosition {
  const end = installing?.end;
  if (end == null || end.index !== applied.index) return applied;
  return { ...applied, hash: end.hash, timeMs: Math.max(end.timeMs, applied.timeMs) };
}
