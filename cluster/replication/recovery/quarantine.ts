/**
 * Takes a diverged replica out of the quorum until it has installed a snapshot, or permanently if it is no longer a member.
 *
 * Guarantees: the replica keeps its term and vote, never votes by a log that it has dropped, and serves nothing meanwhile.
 * Leaves to others: finding the majority state (`../log/state-hashes.ts`), the snapshot (`../snapshot/snapshot-receiver.ts`),
 * which the leader offers after its next append.
 */
import { logIndex, type NodeId } from '../../../runtime/base/ids.ts';
import type { BodyTracker } from '../../../runtime/store/bodies.ts';
import { restoreGroup } from '../../raft/group.ts';
import type { Configuration, Position, Settings } from '../../raft/protocol.ts';
import type { EntryApplier } from '../log/entry-applier.ts';
import { hardStateOf } from '../log/batch.ts';
import type { SnapshotReceiver } from '../snapshot/snapshot-receiver.ts';
import type { PendingBatch } from '../log/pending-batch.ts';
import { headOf, type HostedGroup } from '../hosted-group.ts';
import type { MessageSender } from '../wire/message-sender.ts';
import type { ReadRounds } from '../read-rounds.ts';
import type { RoleNotifier } from '../role-notifier.ts';
import type { Verdict } from '../log/state-hashes.ts';
import type { GroupWatch } from '../raft-driver.ts';
import { encodeHost } from '../wire/wire.ts';

export interface QuarantineOptions {
  readonly settings: Settings;
  readonly gathering: PendingBatch;
  readonly outgoing: MessageSender;
  readonly applying: EntryApplier;
  readonly roles: RoleNotifier;
  readonly reads: ReadRounds;
  readonly bodies: BodyTracker;
  readonly copying: SnapshotReceiver;
  readonly watch: GroupWatch | undefined;
}

export class Quarantine {
  readonly #o: QuarantineOptions;

  constructor(options: QuarantineOptions) {
    this.#o = options;
  }

  judge(group: HostedGroup, verdict: Verdict): void {
    const { outgoing, roles } = this.#o;
    switch (verdict.kind) {
      case 'reinstall': {
        const message = encodeHost(group.shard, { kind: 'quarantine', index: verdict.index });
        for (const node of verdict.nodes) outgoing.send(node, 'control', message, 0);
        return;
      }
      case 'reinstallLeader':
        return this.reinstall(group);
      case 'stop':
        group.isStopped = true;
        roles.changed(group, { serves: false });
    }
  }

  /**
   * A leader's own state is rotten: it is given up for that of another, if there is one that lives and has all of it.
   * @returns whether it is; else it is the best that there is
   */
  rotten(group: HostedGroup): boolean {
    // Before it serves it may lack what is committed, and so may the others: without its vote there might be no leader any more.
    const isElsewhere = group.raft.serves && isWholeElsewhere(group);
    if (isElsewhere) this.reinstall(group);
    return isElsewhere;
  }

  /** What is applied here is given up; entries behind it stay. */
  reinstall(group: HostedGroup): void {
    if (group.mark.installing !== null) return;
    // Votes go by what is applied from now on. A follower may have acked more, with which its leader has committed.
    const isMute = !group.raft.serves && group.last > group.applied.index;
    this.#giveUp(group, group.mark.configuration, isMute);
    this.#o.copying.begin(group, null);
  }

  /** This node is no member any more: log and state are given up for good, and votes with them. */
  release(group: HostedGroup, configuration: Configuration): void {
    const { gathering, applying, bodies, copying, watch } = this.#o;
    copying.forget(group);
    const from = logIndex(group.applied.index + 1);
    for (const entry of group.truncate(from)) {
      applying.notPending(entry);
      for (const hash of entry.hashes) gathering.add(bodies.entryReleases(hash));
    }
    gathering.truncate(group, from);
    // It knew of more than it had applied, and knows no more what that was; appends that come late begin from here.
    group.committed = group.applied.index;
    this.#giveUp(group, configuration, true);
    watch?.membersChanged(group.shard, configuration);
  }

  /** Unsafe (`forced-recovery.ts`): the log alone is given up. The state, all of it in the tree, counts as that of `base`. */
  beginAlone(group: HostedGroup, base: Position): void {
    const configuration = { voters: [group.self], learners: [], witness: null };
    this.release(group, configuration);
    group.beginCopy(null, base, configuration);
    group.mark = { term: base.term, votedFor: null, configuration, installing: null };
    this.#restore(group, base);
  }

  #giveUp(group: HostedGroup, configuration: Configuration, isMute: boolean): void {
    const { gathering, applying, roles, reads, bodies } = this.#o;
    roles.changed(group, { serves: false });
    reads.lost(group);
    for (const entry of group.notApplied) applying.notPending(entry);
    const { index, term } = group.applied;
    for (const { hashes } of group.compact(index)) {
      for (const hash of hashes) gathering.add(bodies.entryReleases(hash));
    }
    const base = { index, term };
    group.beginCopy(null, base, configuration, isMute);
    this.#restore(group, base);
  }

  /** A new core by the group's mark, whose log begins behind `base`. */
  #restore(group: HostedGroup, base: Position): void {
    const { settings, gathering, applying, watch } = this.#o;
    const { suspects } = group.raft;
    const { configuration, installing } = group.mark;
    group.raft = restoreGroup(
      {
        self: group.self,
        hardState: hardStateOf(group.mark),
        base,
        configuration,
        entries: group.entries.map(headOf),
        committed: base.index,
        isInstalling: installing !== null,
        damagedFrom: null,
      },
      settings,
    );
    // Liveness tells what changes, and never again what it has told.
    for (const node of suspects) group.raft.suspects.add(node);
    watch?.roleChanged(group.shard, { role: 'follower', term: group.raft.term, leader: null });
    gathering.giveUp(group, base);
    applying.moved(group, 0);
    gathering.marked(group);
  }
}

/** Whether another voter is meant to have the state, too. */
export function hasOtherCopies({ raft, self }: HostedGroup): boolean {
  const { voters, witness } = raft.configuration;
  return voters.some((node) => node !== self && node !== witness);
}

/** Whether another voter lives and has the state up to where this leader has applied it. */
export function isWholeElsewhere({ raft, applied }: HostedGroup): boolean {
  return raft.others.some(
    ({ isVoter, isWitness, isAlive, counts }) => isVoter && !isWitness && isAlive && counts >= applied.index,
  );
}

/** Whether this leader has a majority, as far as it knows, while `node` still waits for its copy. */
export function hasMajorityWithout({ raft }: HostedGroup, node: NodeId): boolean {
  const ready = raft.others.filter(
    (other) => other.isVoter && other.isAlive && !other.isInstalling && other.node !== node,
  );
  return ready.length + 1 >= raft.majority;
}
