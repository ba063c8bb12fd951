/**
 * One node's view of the cluster: filled by `status-reporter.ts` and read by the CLI, possibly of another version.
 *
 * It is plain data, because it crosses a thread and travels as JSON, and its size is bounded by the numbers of nodes and shards. Times
 * are this node's wall clock in milliseconds.
 */
import type { NodeId, ShardId } from '../../../runtime/base/ids.ts';
import type { BackupStatus } from '../../../runtime/node/backup-port.ts';
import type { AcmeStatus } from '../../../runtime/node/certificates-port.ts';
import type { NodeProblem } from '../../../runtime/node/cluster-port.ts';
import type { PeerStatus } from '../../membership/liveness/peer-state.ts';
import type { ClusterMap } from '../../membership/metadata/protocol.ts';
import type { ContactView } from '../../mesh/contact.ts';
import type { Role } from '../../raft/protocol.ts';
import type { StandbyReport } from '../../standby/standby-report.ts';

export interface ClusterReport {
  readonly space?: SpaceReport;
  readonly nowMs: number;
  /** Known from the directory's header, also while there is no map. */
  readonly clusterId: string;
  readonly generation: number;
  /** Shards of actors: 0 … shardCount - 1. The metadata group's shard comes behind them. */
  readonly shardCount: number;
  readonly self: SelfReport;
  /** The newest one committed that this node has applied; null: none yet. */
  readonly map: ClusterMap | null;
  /** Every other node of the map that is not removed, and who else is linked. */
  readonly peers: readonly PeerReport[];
  /** The live nodes whose disks are slow. Absent if there are none. */
  readonly slowNodes?: readonly NodeId[];
  /**
   * Replicas as the nodes see them that have them. Those of this node are always there; where a cluster has shards that should
   * have none here, those that other nodes lead are there too, as far as they answer (`merged-report.ts`).
   */
  readonly groups: readonly GroupReport[];
  /** What living peers claim to lead: for shards without a replica here. */
  readonly claims: readonly ClaimReport[];
  /** As gossip has them (`cluster/membership/gossip/load.ts`). Older nodes do not say it. */
  readonly loads?: readonly { readonly node: NodeId; readonly load: number }[];
  /** The desired placement for `map`; null as long as `map` is. */
  readonly placement: PlacementReport | null;
  /** Newest first, at most some dozens. */
  readonly takeovers: readonly TakeoverReport[];
  /** Rejected frames, then rejected mesh connections; newest first, at most some dozens; repeats are counted. */
  readonly refusals: readonly RefusalReport[];
  /** One entry per node that is up, including this one (`node-survey.ts`). Nodes of the first release omit it. */
  readonly surveys?: readonly NodeSurvey[];
  /** Null while the node is starting. Nodes of the first release omit it. */
  readonly backup?: BackupStatus | null;
  /** Null while ACME is off. Nodes of the first release omit it. */
  readonly acme?: AcmeStatus | null;
  /** Absent unless this node is a standby. */
  readonly standby?: StandbyReport;
  readonly transfer?: TransferReport;
}

/** The snapshots that one node receives, and those that it has yet to send (`transfers.ts`). */
export interface TransferReport {
  readonly bytesPerSecond: number;
  readonly referencesPerSecond: number;
  /** With the part of the shard's references that has arrived, from 0 to 1. */
  readonly installing: readonly (readonly [shard: number, share: number])[];
  /** `references` is null until they are counted. */
  readonly owed: readonly (readonly [shard: number, to: NodeId, references: number | null])[];
  /** The mean in this node's store. */
  readonly bytesPerReference: number;
  /** The time since any snapshot has advanced. Absent from nodes before version 0.4.0. */
  readonly idleMs?: number;
}

export interface NodeSurvey {
  readonly node: NodeId;
  /** False if any of its answers was late or malformed. */
  readonly hasAnswered: boolean;
  /** Null if it did not answer, or if its release does not report its health. */
  readonly health: NodeHealth | null;
  /** In the shards that it leads. */
  readonly deadLetters: number;
  readonly deadLetterShards: readonly number[];
}

/** What a node reports about itself. It is sent between nodes, so a new field must be optional. */
export interface NodeHealth {
  /** Those of its disk, workers and certificate. */
  readonly problems: readonly NodeProblem[];
  /** Why it must not lead shards. */
  readonly unfit: Pick<RefusalReport, 'text' | 'fix'> | null;
  /** Why its mesh listener is not open. */
  readonly mesh: Pick<RefusalReport, 'text' | 'fix'> | null;
  readonly damagedShards: readonly number[];
  /** Peers that it does not hear from. */
  readonly unreachable: readonly NodeId[];
  /** Absent from nodes before version 0.4.0. */
  readonly links?: NodeLinks;
  /** Absent unless the node is a standby. */
  readonly standby?: StandbyReport;
  readonly transfer?: TransferReport;
  /** Absent from nodes before version 0.3.0. */
  readonly space?: SpaceReport;
}

export interface NodeLinks {
  /** Peers that answer its pings. */
  readonly reached: readonly NodeId[];
  /** What it knows about the others. */
  readonly contacts: readonly (ContactView & { readonly node: NodeId })[];
}

export interface SpaceReport {
  readonly usedBytes: number;
  /** The bytes that the node can still store before it is low on space. */
  readonly roomBytes: number;
}

export interface SelfReport {
  readonly id: NodeId;
  readonly version: string;
  /** Counts the starts of this node. */
  readonly incarnation: number;
  readonly startedMs: number;
  /** Where others are told to dial; null: the mesh is off. */
  readonly meshAddress: string | null;
  /** Null: it listens where it should. Else why it does not, e.g. that the port is taken. */
  readonly meshProblem: string | null;
  /** The remedy for `meshProblem`. Nodes of the first release omit it. */
  readonly meshFix?: string;
  /** Why this node must not lead shards, such as a stalled disk. Null if it may lead. */
  readonly unfitReason: string | null;
  /** The remedy for `unfitReason`. Nodes of the first release omit it. */
  readonly unfitFix?: string;
}

export interface PeerReport {
  readonly id: NodeId;
  /** Liveness: `unknown` is neither heard nor silent for long enough. */
  readonly status: PeerStatus;
  /** Since when it is so; null: since this node started. */
  readonly sinceMs: number | null;
  readonly incarnation: number | null;
  readonly version: string | null;
  /** False: it says, or shows, that it should lead nothing. */
  readonly isFit: boolean;
  /** Its wall clock less this node's; null: not measured. */
  readonly wallAheadMs: number | null;
  /** The median of recent pings. Null before the first answer. Nodes of the first release omit it. */
  readonly roundTripMs?: number | null;
  readonly isLinked: boolean;
  /** Where it is dialled, or dials from. */
  readonly address: string | null;
  /** Of a dead one: when its copies are made on others; null: it lives, or is waited for. 0: they are. Left out: not known. */
  readonly repairInMs?: number | null;
  /** The last time a link with it was refused, by either side; gone once a link is up. */
  readonly refusal: Pick<RefusalReport, 'atMs' | 'code' | 'text' | 'fix'> | null;
  /** Absent while it is linked, and from nodes before version 0.4.0. */
  readonly contact?: ContactView;
}

export interface GroupReport {
  /** Whose replica it is. */
  readonly node: NodeId;
  readonly shard: ShardId;
  readonly role: Role;
  readonly term: number;
  /** As this replica knows it. */
  readonly leader: NodeId | null;
  /** Of a leader: whether it answers already. */
  readonly isServed: boolean;
  readonly committed: number;
  readonly applied: number;
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly witness: NodeId | null;
  /** Its state is being copied and is not whole. */
  readonly isInstalling: boolean;
  readonly damagedFrom: number | null;
  /** Of a leader: nodes that lack anything of what is committed, as the last entry that is on its way. */
  readonly behind: readonly NodeId[];
  /**
   * Of a leader: living voters that do not keep up: a copy is on its way, or more entries than always are. Never the witness. Older
   * nodes do not say it.
   */
  readonly catchingUp?: readonly NodeId[];
  /** Of a leader beside a witness: its newest entries may be on no other disk. Nodes of before there were witnesses say nothing. */
  readonly isOnOneDisk?: boolean;
}

export interface ClaimReport {
  readonly node: NodeId;
  readonly shard: ShardId;
  readonly term: number;
}

export interface PlacementReport {
  /** By shard, the metadata's last: nodes that should vote. */
  readonly voters: readonly (readonly NodeId[])[];
  /** By shard: who should lead; null: no matter. */
  readonly assigned: readonly (NodeId | null)[];
}

/** A peer died, or fell silent, that led shards. */
export interface TakeoverReport {
  readonly node: NodeId;
  /** When it became suspect here. */
  readonly atMs: number;
  /** Shards that it led then. */
  readonly shards: number;
  /** Of them, those that have another leader by now. */
  readonly shardsBack: number;
  /** From `atMs` to the last of them; null: some are not back. */
  readonly backMs: number | null;
}

export interface RefusalReport {
  /** When it happened last. */
  readonly atMs: number;
  /** Who: the name that it gave, or its address where there is no name. */
  readonly from: string;
  /** Stable, e.g. `otherCluster`. */
  readonly code: string;
  /** The complete message, including the fix. */
  readonly text: string;
  /** The remedy alone. Absent if there is none, and in rejections by nodes of the first release. */
  readonly fix?: string;
  readonly count: number;
}

export interface JoinTokenOrder {
  readonly expiresInMs: number;
  /** Number of nodes that the token admits. Absent for one. */
  readonly uses?: number | undefined;
}

export interface MadeToken {
  readonly token: string;
  readonly expiresMs: number;
  /** Where this node's mesh is reached; null: it listens nowhere. */
  readonly address: string | null;
}

export interface PromotionWish {
  /** Only say what would be. */
  readonly isDryRun: boolean;
  /** The other nodes that go on, as the operator was shown them. Left out: none. */
  readonly fellows?: readonly string[] | undefined;
  /** The operator's word that so many shards have no whole copy left. Left out: 0. */
  readonly lacking?: number | undefined;
}
