/**
 * The contract between the Raft core of one group and its host: events in, effects out.
 *
 *                          +---------------- host (replication/) ----------------+
 *     proposals, reads   ->|  event -> step(group, event) -> effects             |-> one transaction per turn
 *     messages of peers  ->|  the host persists, sends what waited for that,     |-> messages to peers
 *     liveness           ->|  and reports durability with a `persisted` event    |-> commits, role changes
 *                          +-----------------------------------------------------+
 *
 * The host's obligations are stated on the fields of `Effects`.
 *
 * Leaves to others: failure detection (`../membership/liveness/`), entry payloads, disk, network, clock, randomness.
 *
 * Source: Ongaro, "Consensus: Bridging Theory and Practice" (2014), cited as [R §n] throughout this folder.
 */
import type { LogIndex, NodeId, Term } from '../../runtime/base/ids.ts';

/** A position in a log. Index 0 with term 0 is the position before the first entry. */
export interface Position {
  readonly index: LogIndex;
  readonly term: Term;
}

/** [R §4.1] Changes by one voter at a time, so that the old and new majorities always overlap. */
export interface Configuration {
  readonly voters: readonly NodeId[];
  /** [R §4.2.1] Learners receive the log and do not vote. */
  readonly learners: readonly NodeId[];
  /** The one of `voters` that stores only log positions, no payloads. */
  readonly witness: NodeId | null;
}

/** The part of an entry that the core reads. The payload belongs to the host. */
export interface EntryHead {
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: 'noop' | 'data' | 'configuration';
  /** The payload size, counted against the send window. */
  readonly bytes: number;
  /** Set only on a `configuration` entry. */
  readonly configuration: Configuration | null;
}

/** `payload` comes from the proposal or message. It is null for a no-op, a configuration, or on a witness. */
export interface Entry extends EntryHead {
  readonly payload: unknown;
}

/** Must be durable before any message that depends on it is sent [R §3.8]. */
export interface HardState {
  readonly term: Term;
  readonly votedFor: NodeId | null;
}

/** The initial state of a group, new or read from disk. */
export interface Restored {
  readonly self: NodeId;
  readonly hardState: HardState;
  /** The last compacted position; 0/0 for a new group. */
  readonly base: Position;
  /** In force at `base`. */
  readonly configuration: Configuration;
  /** The retained entries, from `base.index` + 1 on, without gaps. */
  readonly entries: readonly EntryHead[];
  /** The highest index known to be committed; at least `base.index`. */
  readonly committed: LogIndex;
  /**
   * A snapshot at `base` is being installed: this replica does not campaign, and its acknowledgements do not count. It votes by
   * `base`, so everything it acknowledged earlier must be at or before `base`. A host that discards a state on its own
   * initiative cannot guarantee that, and must withhold votes until `installed`.
   */
  readonly isInstalling: boolean;
  /**
   * The first entry whose payload is corrupt. Its position is known, so the replica votes by the true end of its log. It does
   * not campaign, and acknowledges only earlier entries until the leader has repaired it.
   */
  readonly damagedFrom: LogIndex | null;
}

export interface Settings {
  /** Unacknowledged entry bytes in flight to one follower. */
  readonly windowBytesMax: number;
  /** Entry bytes in one message. */
  readonly appendBytesMax: number;
  /** An unanswered vote request, probe or read round is repeated after this time. */
  readonly retryMs: number;
  /** A leadership transfer is aborted after this time [R §3.10]. */
  readonly transferMsMax: number;
}

export type RaftEvent =
  /** Leader only: others get `refused`. */
  | { readonly kind: 'propose'; readonly entries: readonly { readonly bytes: number; readonly payload: unknown }[] }
  | { readonly kind: 'changeConfiguration'; readonly change: ConfigurationChange }
  /** ReadIndex [R §6.4]: answered in `reads` once a majority has confirmed that this node still leads. */
  | { readonly kind: 'read'; readonly token: number }
  /** `hearsLeader`: a live peer claims to lead the group, so a vote request is rejected [R §4.2.3]. */
  | { readonly kind: 'message'; readonly from: NodeId; readonly message: RaftMessage; readonly hearsLeader: boolean }
  /** All entries appended up to this one are durable here. */
  | { readonly kind: 'persisted'; readonly upTo: Position }
  /** Liveness sees no leader, and it is this replica's turn to campaign. The host delays candidates by rank. */
  | { readonly kind: 'campaign' }
  /** A live peer claims to lead in `term`. A restarted follower learns its leader this way, without a Raft message. */
  | { readonly kind: 'claimed'; readonly leader: NodeId; readonly term: Term }
  /** The node is suspect or is not any more. A leader without a majority of living voters steps down [R §6.2]. */
  | { readonly kind: 'alive'; readonly node: NodeId; readonly isAlive: boolean }
  /** There is a new connection to the peer. Messages in flight may have been lost. */
  | { readonly kind: 'linkReset'; readonly node: NodeId }
  /** The host held back messages to the node and is now ready to send them. */
  | { readonly kind: 'heldBack'; readonly node: NodeId }
  /** [R §3.10] Transfer leadership to this voter. */
  | { readonly kind: 'transfer'; readonly to: NodeId }
  /** Leader: the follower has installed the snapshot, or the snapshot failed. */
  | { readonly kind: 'snapshotSent'; readonly to: NodeId; readonly isInstalled: boolean }
  /** Follower: the snapshot started by an `installing` effect is complete and durable. */
  | { readonly kind: 'installed' }
  /** The host has dropped the log up to this index, all of which is applied. */
  | { readonly kind: 'compacted'; readonly upTo: LogIndex }
  /** The entries before `damagedFrom` are repaired; null: all are. It never decreases. */
  | { readonly kind: 'repaired'; readonly damagedFrom: LogIndex | null }
  /** Unsafe quorum recovery: all other members are permanently lost (`alone.ts`). */
  | { readonly kind: 'standAlone' }
  | { readonly kind: 'commitAll' }
  /** `wakeAtMs` has come. */
  | { readonly kind: 'time' };

export type ConfigurationChange =
  | { readonly kind: 'addLearner'; readonly node: NodeId }
  /** Refused unless it has caught up and is not installing. */
  | { readonly kind: 'promote'; readonly node: NodeId; readonly isWitness: boolean }
  | { readonly kind: 'remove'; readonly node: NodeId };

/** Every message carries its sender's term [R §3.3]. A `preVote` and its grant carry the proposed term [R §9.6]. */
export type RaftMessage =
  | {
      readonly kind: 'append';
      readonly term: Term;
      readonly previous: Position;
      /** The host adds the payloads when it sends, and the receiving host passes them to `step`. */
      readonly entries: readonly Entry[];
      readonly committed: LogIndex;
    }
  | {
      readonly kind: 'appendAnswer';
      readonly term: Term;
      /** True for a match: the log up to `at` is durable here and equals the leader's. False for a rejection. */
      readonly isTaken: boolean;
      /** On a match, the match position. On a rejection, the conflict hint: where the leader should probe next. */
      readonly at: Position;
      /** The rejected `append.previous.index`, so that the leader can ignore a stale rejection. */
      readonly refused: LogIndex | null;
      /** True while the state is incomplete: the leader counts the follower neither for a commit nor as caught up. */
      readonly isInstalling: boolean;
    }
  | { readonly kind: 'preVote'; readonly term: Term; readonly last: Position }
  | {
      readonly kind: 'preVoteAnswer';
      readonly term: Term;
      readonly isGranted: boolean;
      /** The end of the voter's log. A candidate with a shorter log wakes the voter with the longer one. */
      readonly last: Position;
    }
  /** `isTransfer`: the leader requested this election, so hearing that leader is no reason to reject the vote. */
  | { readonly kind: 'vote'; readonly term: Term; readonly last: Position; readonly isTransfer: boolean }
  | { readonly kind: 'voteAnswer'; readonly term: Term; readonly isGranted: boolean; readonly last: Position }
  /** Asks a replica with a longer log to campaign now, if it hears no leader. */
  | { readonly kind: 'wake'; readonly term: Term }
  | { readonly kind: 'timeoutNow'; readonly term: Term }
  | { readonly kind: 'readProbe'; readonly term: Term; readonly round: number }
  | { readonly kind: 'readAnswer'; readonly term: Term; readonly round: number }
  /** Offers a snapshot, because the entries that the follower needs are compacted. Entries after `base` follow immediately. */
  | {
      readonly kind: 'install';
      readonly term: Term;
      readonly base: Position;
      readonly configuration: Configuration;
      readonly committed: LogIndex;
    };

export interface Outgoing {
  readonly to: NodeId;
  readonly message: RaftMessage;
  /** True if the message depends on durable state of this or an earlier step. It must wait for the transaction. */
  readonly waits: boolean;
  /** True for a commit notice or its answer. The host may delay it until another message goes to that node. */
  readonly isNotice: boolean;
}

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export interface Refusal {
  readonly event: 'propose' | 'changeConfiguration' | 'read' | 'transfer';
  readonly reason:
    | 'notLeader'
    | 'transferring'
    /** Also returned until the leader has committed an entry of its own term (Ongaro, raft-dev, 2015). */
    | 'changePending'
    | 'notCaughtUp'
    | 'noSuchNode'
    /** The node was already added or promoted, or there already is a witness. */
    | 'alreadyThere'
    /** The node is the last voter or the last that stores mail, or the remaining voters have no live majority. */
    | 'lastVoter';
}

/**
 * What the host must do after a step, in field order. Unused fields are null or empty.
 *
 * `hardState`, `truncateFrom`, `append` and `installing` must become durable in the order of the steps, and before any message
 * with `waits` from this or a later step is sent.
 */
export interface Effects {
  /**
   * The new term and vote. Must be durable before a message with `waits` is sent. Otherwise a restarted replica could vote
   * twice in one term, and two leaders could be elected [R §3.8].
   */
  readonly hardState: HardState | null;
  /**
   * Delete the entries from this index on, before `append` and in the same transaction as its first entry. Otherwise a crash
   * could leave entries of an old leader after those of a new one. A committed entry is never truncated [R §3.6.3].
   */
  readonly truncateFrom: LogIndex | null;
  /**
   * Entries to append to the log. Report them with `persisted` only once they are durable: the core counts this replica
   * towards a commit from then on. A leader may send them to followers while it writes them [R §10.2.1].
   */
  readonly append: readonly Entry[];
  /**
   * Follower: discard the state and install a snapshot from `base`. The replica must be durably marked as incomplete before any
   * row is deleted, and stay so until `installed`. Otherwise it could lead with a partial state after a crash.
   */
  readonly installing: { readonly from: NodeId; readonly base: Position; readonly configuration: Configuration } | null;
  /**
   * Messages to send, in order for each peer. One with `waits` is a promise about the disk, such as a vote or an acknowledgement,
   * and must not be sent before the writes above are durable. Messages may be lost; report a new connection with `linkReset`.
   */
  readonly messages: readonly Outgoing[];
  /**
   * All entries up to this index are committed. Apply each once, in order, and only when it is also durable here. Otherwise the
   * state could be ahead of the log after a crash.
   */
  readonly committed: LogIndex | null;
  /**
   * Set when the role, term or leader changed. Serve only while `serves` is true: the leader's no-op is then committed, so it
   * has every earlier committed entry [R §6.4]. A sole voter stays a candidate until its term is durable, so the host may
   * announce any leadership reported here immediately.
   */
  readonly role: RoleChange | null;
  /** Confirmed reads. Answer one only after the state is applied up to its `index`, or the answer may be stale [R §6.4]. */
  readonly reads: readonly { readonly token: number; readonly index: LogIndex }[];
  /** Reads that can no longer be confirmed here. They must not be answered from local state; retry them at the new leader. */
  readonly readsLost: readonly number[];
  /**
   * Leader: this follower needs a snapshot. Read the state only when `base` is applied, and retain the log after `base` until
   * `snapshotSent`.
   */
  readonly snapshotFor: { readonly to: NodeId; readonly base: Position } | null;
  /** Why the event was refused. A refused proposal or change is not in the log, so it is safe to retry. */
  readonly refused: Refusal | null;
}

export interface RoleChange {
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | null;
  readonly serves: boolean;
}
