/**
 * Unsafe recovery by several nodes: each shard goes on from the copy of one of them, its heir, and the others give theirs up.
 *
 *     heir:    all of the log that can be read is applied ─> in the tree ─> the log begins anew, with one voter
 *     others:  as if they had been taken out of the group (`replica-purger.ts`)
 *
 * Why anew, behind the end of every log that is left: those may differ from the heir's, also in what they take for committed. So none
 * of them fits anywhere, and whoever becomes a member again gets a copy of the state.
 *
 * Promises: until the node hears or serves anybody it may be cut off anywhere and done again.
 * Leaves to others: who is the heir, and that the nodes which were given up are never heard again (`../promotion/`).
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
  /** Nobody has a copy: what the heir has of one is deleted. */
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

/** What an heir would apply, in its order. */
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
