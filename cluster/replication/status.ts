/** The state of a replica as plain data, for `status` and placement. */
import type { LogIndex, NodeId, ShardId, Term } from '../../runtime/base/ids.ts';
import type { Configuration, Role } from '../raft/protocol.ts';
import type { HostedGroup } from './hosted-group.ts';

export interface GroupStatus {
  readonly shard: ShardId;
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | null;
  readonly isServed: boolean;
  readonly first: LogIndex;
  readonly last: LogIndex;
  readonly lastTerm: Term;
  readonly committed: LogIndex;
  readonly applied: LogIndex;
  readonly hash: number;
  /** No command has ever written to the shard. Only commands and restores set the time of a log. */
  readonly isEmpty: boolean;
  readonly configuration: Configuration;
  /** This node led the newest term that it knows of, so it has all that was committed in it. */
  readonly ledHere: boolean;
  /** Of a leader: a change of the members is in its log and not committed yet. */
  readonly isChanging: boolean;
  /** Of a leader that hands over: to whom. */
  readonly transferTo: NodeId | null;
  readonly isInstalling: boolean;
  /** This node was taken out of the group and holds nothing of it any more. */
  readonly isPurged: boolean;
  readonly damagedFrom: LogIndex | null;
  /** Of a leader. */
  readonly followers: readonly {
    readonly node: NodeId;
    readonly match: number;
    readonly state: 'probe' | 'replicate' | 'snapshot';
    readonly isAlive: boolean;
    readonly isInstalling: boolean;
  }[];
}

export function statusOf(group: HostedGroup): GroupStatus {
  const { shard, raft, isServed, firstIndex, last, committed, applied } = group;
  const { role, term, leader, configuration, isInstalling, damagedFrom } = raft;
  const followers = role === 'leader' ? [...raft.followers.values()] : [];
  return {
    shard,
    role,
    term,
    leader,
    isServed,
    first: firstIndex,
    last,
    lastTerm: raft.lastPosition.term,
    committed,
    applied: applied.index,
    hash: applied.hash,
    isEmpty: group.lastTimeMs === 0,
    configuration,
    ledHere: raft.ledBy === raft.self,
    isChanging: role === 'leader' && raft.isChanging,
    transferTo: raft.transfer?.to ?? null,
    isInstalling: isInstalling && !group.isPurged,
    isPurged: group.isPurged,
    damagedFrom,
    followers: followers.map(({ node, match, state, isAlive, isInstalling: isCopied }) => ({
      node,
      match,
      state,
      isAlive,
      isInstalling: isCopied,
    })),
  };
}
