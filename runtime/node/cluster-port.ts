/** The facts that `actors/` may ask about the cluster. `cluster/` answers them, and neither folder imports the other. */
import type { ClusterFacts } from '../backup/source.ts';
import type { Listener } from '../config/listeners.ts';
import { coreMethod } from '../threads/core-method.ts';
import type { FeatureFlag } from './feature-flags.ts';

/** The part of `ringpost status` that describes the cluster. */
export interface ClusterSummary {
  readonly lines: readonly string[];
  readonly problems: readonly ClusterProblem[];
  /** Findings that do not make the cluster unhealthy. */
  readonly warnings?: readonly ClusterProblem[];
  /** Absent where no cluster answers. */
  readonly health?: ClusterHealth;
}

/** A problem of one node. The text does not name the node. */
export interface NodeProblem {
  /** Stable. The codes are listed in `docs/monitor/health.md`. */
  readonly code: string;
  readonly what: string;
  /** The fix. `cure` is its public name in JSON. */
  readonly cure: string;
}

export interface ClusterProblem extends NodeProblem {
  readonly nodes: readonly string[];
  readonly shards: readonly number[];
  /** For `standbyLagging`: the age of the recovery point. */
  readonly lagMs?: number;
}

/** The state of the cluster in numbers, shared by `cluster status --json` and `status --json`. */
export interface ClusterHealth {
  /** True if there are no problems. */
  readonly isHealthy: boolean;
  /** Further node failures that every shard survives. */
  readonly faultTolerance: number;
  readonly nodeCounts: { readonly total: number; readonly alive: number };
  /** Desired replicas per shard. Null until the cluster map is known. */
  readonly goal: number | null;
  /** The nodes that are receiving snapshots. */
  readonly transfers: readonly SnapshotTransfer[];
  readonly shards: {
    readonly total: number;
    readonly served: number;
    /** Shards whose voters are exactly the desired ones, whether up or down. */
    readonly atGoal: number;
    /** Shards with at least `goal` replicas that are up and up to date. */
    readonly fullyReplicated: number;
    /** Shards whose newest mail may be on the leader's disk only. */
    readonly onOneDisk: number;
    /** Number of replicas that are up and up to date (`?` if unknown) -> number of shards. */
    readonly copies: Readonly<Record<string, number>>;
    /** The same as `copies`. */
    readonly byReplicas: Readonly<Record<string, number>>;
    /** Shard state -> number of shards. */
    readonly byState: Readonly<Record<string, number>>;
  };
}

export interface SnapshotTransfer {
  readonly node: string;
  readonly shardsLeft: number;
  readonly bytesPerSecond: number;
  /** An estimate. Null while there is no basis for one. */
  readonly secondsLeft: number | null;
  /** Why nothing arrives. Null while the transfer advances. */
  readonly stalledBy: 'lowSpace' | 'linkDown' | 'noLeader' | 'unknown' | null;
}

/** A node as other servers see it. */
export interface PublicHost {
  readonly hostname: string;
  readonly takesMail: boolean;
}

export interface PublicNode<Offer = unknown> extends PublicHost {
  readonly id?: string;
  readonly isStandby?: boolean;
  /** The application's description of the node, from its last start. An older version does not report it. */
  readonly offer?: Offer;
}

/** By configuration key, such as `smtp.listen`. It is sent between nodes. */
export type ListenersByKey = Readonly<Record<string, readonly Listener[]>>;

export interface NodeListeners {
  readonly node: string;
  /** `host:port`, or empty if the mesh is off. */
  readonly meshAddress: string;
  readonly isStandby: boolean;
  /** `unsupported`: the node runs a release that does not report its listeners. */
  readonly listeners: ListenersByKey | 'unreachable' | 'unsupported';
}

/** The settings that the cluster map stores: `copies.leaderRegion` ('' for none) and `copies.durability`. */
export interface RegionSettings {
  readonly leaderRegion: string;
  readonly durability: 'majority' | 'regions';
}

/** `replicas` is `copies.count`. */
export type MapSettings = RegionSettings & { readonly replicas: number };

export const clusterPort = {
  summary: coreMethod<void, ClusterSummary>('clusterSummary'),
  /** The other direction: the runtime answers, and the cluster passes the problems on to other nodes. */
  nodeProblems: coreMethod<void, readonly NodeProblem[]>('nodeProblems'),
  publicHosts: coreMethod<void, readonly PublicHost[]>('publicHosts'),
  /** The same nodes, oldest first. It reads the map from its leader, so all nodes get the same answer. */
  publicNodes: coreMethod<void, readonly PublicNode[]>('publicNodes'),
  /** Fails with `featureOff` until all nodes support backups. */
  backupFacts: coreMethod<void, ClusterFacts>('backupFacts'),
  /** Fails with `featureOff` until all nodes support the feature. */
  requireFeature: coreMethod<FeatureFlag, void>('requireFeature'),
  /** Answers a process that asks whether it is a copy of this node. Null if the question is not signed with the node's key. */
  answerTwin: coreMethod<string, string | null>('answerTwin'),
  regionSettings: coreMethod<void, MapSettings>('regionSettings'),
  /** Fails if the nodes of the cluster cannot satisfy the new value. */
  setRegionSettings: coreMethod<Partial<RegionSettings>, Record<'before' | 'after', MapSettings>>('setRegionSettings'),
  /** Plans or starts a change of `copies.count`, which is a membership operation. The warnings say what it copies and drops. */
  orderReplicas: coreMethod<
    { readonly order: { readonly kind: 'replicas'; readonly count: number }; readonly isPlan: boolean },
    { readonly plan: { readonly warnings: readonly string[] } }
  >('memberOrder'),
};
