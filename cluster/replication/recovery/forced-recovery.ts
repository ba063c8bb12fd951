/**
 * Unsafe quorum recovery by several nodes: each shard continues from one node's replica, its recovery source.
 *
 *     source:  applies all readable entries ─> checkpoint ─> the log restarts, with one voter
 *     others:  discard their replicas, as if removed (`replica-purger.ts`)
 *
 * The log restarts beyond the end of every surviving log. Those logs may conflict with the source's, even in committed entries,
 * so none may match it. A node that becomes a member again gets a snapshot.
 *
 * Guarantees: until the node connects or serves, it may be interrupted at any point and repeated.
 * Leaves to others: choosing the source, and rejecting the lost nodes (`cluster/admin/quorum-recovery/`).
 */
import { logIndex, type NodeId, term } from '../../../runtime/base/ids.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import { readableEnd } from '../../raft/alone.ts';
import type { Configuration, Position } from '../../raft/protocol.ts';
import type { HostParts } from '../assembly.ts';
import type { HostedGroup } from '../hosted-group.ts';

export interface RecoverySource {
  readonly node: NodeId;
  /** No log of a node that goes on is longer, and none of them knows a later term. */
  readonly behind: Position;
  /** No node has a replica, so any partial state on the recovery source is deleted. */
  readonly isEmpty: boolean;
}

export interface Inheriting {
  readonly parts: HostParts;
  /** Runs it as one event of the host. */
  readonly event: (act: () => void) => void;
  /** Settles when all that is applied is in the tree. */
  readonly drained: () => Promise<void>;
}

const nobody: Configuration = { voters: [], learners: [], witness: null };

/** Settles when it is durable. @param sources by shard */
export async function inherit(
  { parts, event, drained }: Inheriting,
  sources: readonly RecoverySource[],
): Promise<void> {
  const { groups, stepping, gathering, checkpoints } = parts;
  const durable = (): Promise<void> => new Promise((resolve) => event(() => gathering.whenDurable(resolve)));
  const own = groups.filter(({ shard, self }) => sources[shard]!.node === self);
  const empty = own.filter(({ shard }) => sources[shard]!.isEmpty);
  // Where an earlier start came further, lone voters have elected themselves.
  await durable();
  event(() => {
    for (const group of empty) giveUp(parts, group);
    for (const group of own) stepping.step(group, { kind: 'commitAll' });
  });
  while (empty.some(({ mark }) => mark.installing?.isCleared === false)) await durable();
  // Recovery repeats no entry from before a new beginning.
  await drained();
  checkpoints.calm();
  event(() => {
    for (const group of groups) {
      if (own.includes(group)) beginAlone(parts, group, sources[group.shard]!.behind);
      else giveUp(parts, group);
    }
  });
  await durable();
}

/** Returns the rows that a recovery source would apply, in order. */
export function waitingRows({ cache }: HostParts, group: HostedGroup): readonly StoreOp[] {
  const end = readableEnd(group.raft).index;
  return group.notApplied
    .filter(({ index, kind }) => index <= end && kind === 'data')
    .flatMap((entry) => (entry.payload ?? cache.readBack(group, entry))?.rows ?? []);
}

function giveUp({ quarantine, purging }: HostParts, group: HostedGroup): void {
  if (group.isPurged) return;
  quarantine.release(group, nobody);
  purging.begin(group);
}

function beginAlone({ quarantine, stepping }: HostParts, group: HostedGroup, behind: Position): void {
  quarantine.beginAlone(group, {
    index: logIndex(Math.max(behind.index, group.last) + 1),
    term: term(Math.max(behind.term, group.raft.term) + 1),
  });
  stepping.step(group, { kind: 'campaign' });
}
