/**
 * Creates a node's replicas from what recovery read.
 *
 * Guarantees: a damaged entry keeps its position in the log. A replica whose log end is unknown does not vote until it has
 * installed a snapshot. For a sole voter, either case stops the node with an error.
 */
import type { NodeId, ShardId } from '../../../runtime/base/ids.ts';
import { restoreGroup } from '../../raft/group.ts';
import type { Settings } from '../../raft/protocol.ts';
import { hardStateOf } from '../log/batch.ts';
import { entryDamaged, logDamaged } from '../codes.ts';
import type { EntryCache } from '../log/entry-cache.ts';
import { baseOf, headOf, HostedGroup, type KeptEntry } from '../hosted-group.ts';
import type { GivenUp } from './recovered-damage.ts';
import type { Recovered, RecoveredReplica } from './recovery.ts';

export interface RestoringOptions {
  readonly self: NodeId;
  readonly cache: EntryCache;
  readonly settings: Settings;
  readonly keepsPositions: (shard: ShardId) => boolean;
  /** Of entries that are given up with their log: somebody else may need them, or nobody. */
  readonly dropped: (hashes: readonly string[]) => void;
}

/** @throws {OperationError} `entryDamaged`, `logDamaged` */
export function restoreReplicas({ replicas, givenUp }: Recovered, o: RestoringOptions): readonly HostedGroup[] {
  for (const replica of replicas) {
    const why = givenUp.get(replica.shard);
    if (why !== undefined) giveUp(replica, o, why);
  }
  const damaged = damagedOf(replicas, o.cache);
  return replicas.map((replica) => {
    const group = restoreReplica(replica, o, damaged);
    const { damagedFrom } = group.raft;
    if (damagedFrom !== null && group.isAlone) throw entryDamaged(group.shard, damagedFrom);
    return group;
  });
}

/** Entries that wait and cannot be read. Hundreds of shards have some in each batch, so all are looked at in the order of batches. */
function damagedOf(replicas: readonly RecoveredReplica[], cache: EntryCache): ReadonlySet<KeptEntry> {
  const waiting = replicas.flatMap((replica) =>
    replica.log.entries
      .filter(({ index, kind, payload }) => index > replica.applied.index && kind === 'data' && payload === null)
      .map((entry) => ({ replica, entry })),
  );
  waiting.sort((a, b) => a.entry.batch - b.entry.batch);
  return new Set(waiting.flatMap(({ replica, entry }) => (cache.readBack(replica, entry) === null ? [entry] : [])));
}

function restoreReplica(
  replica: RecoveredReplica,
  { self, settings, keepsPositions }: RestoringOptions,
  unreadable: ReadonlySet<KeptEntry>,
): HostedGroup {
  const { shard, mark, applied, log, treeApplied } = replica;
  const { entries } = log;
  const base = baseOf(entries, applied);
  const raftOf = (damagedFrom: KeptEntry | undefined) =>
    restoreGroup(
      {
        self,
        hardState: hardStateOf(mark),
        base,
        configuration: mark.configuration,
        entries: entries.map(headOf),
        committed: applied.index,
        isInstalling: mark.installing !== null,
        damagedFrom: damagedFrom?.index ?? null,
      },
      settings,
    );
  const from = { shard, self, keepsPositions: keepsPositions(shard), mark, entries, applied, treeApplied };
  const group = new HostedGroup({ ...from, raft: raftOf(undefined) });
  const damaged = group.isWitness ? [] : group.notApplied.filter((entry) => unreadable.has(entry));
  if (damaged.length === 0) return group;
  for (const entry of damaged) {
    entry.batch = 0;
    entry.hashes = [];
  }
  return new HostedGroup({ ...from, raft: raftOf(damaged[0]) });
}

/** @throws {OperationError} `logDamaged` */
function giveUp(replica: RecoveredReplica, { self, dropped }: RestoringOptions, { batch, isMute }: GivenUp): void {
  const { mark, applied, log } = replica;
  for (const { hashes } of log.entries) dropped(hashes);
  const { voters, learners } = mark.configuration;
  if (voters.length === 1 && learners.length === 0 && voters[0] === self) throw logDamaged(batch);
  const base = { index: applied.index, term: applied.term };
  log.truncate(0);
  // Who gives a copy already takes it for under way, and does not offer it again.
  const from = mark.installing?.from ?? null;
  const installing = { base, from, isCleared: false, copiedTo: null, end: null };
  // Of a whole one nobody knows what it acked; one that was being copied votes by its base, and acked nothing that counts.
  replica.mark = { ...mark, installing: { ...installing, isMute: isMute || (mark.installing?.isMute ?? true) } };
  replica.applied = { ...applied, hash: 0 };
}
