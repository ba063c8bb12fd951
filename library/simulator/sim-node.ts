/** One life of a node, as the simulator holds it, and what it gets from the world. */
import type { HostOptions } from '../../cluster/replication/host-options.ts';
import type { Engine, EngineStats } from '../../runtime/actor/engine.ts';
import type { CommandRequest, QueryRequest, Settle } from '../../runtime/actor/request.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { GroupHost } from '../../cluster/replication/host.ts';
import type { ActorKind } from '../../runtime/actor/actor.ts';
import type { Marks } from '../../cluster/identity/boot-records.ts';
import type { DesiredPlacement } from '../../cluster/placement/desired-placement.ts';
import type { ClusterMap } from '../../cluster/membership/metadata/protocol.ts';
import type { AboutNode } from '../../cluster/membership/node-description.ts';
import type { Transport } from '../../cluster/mesh/transport.ts';
import type { MetadataClient } from '../../cluster/membership/metadata-client.ts';
import type { Configuration } from '../../cluster/raft/protocol.ts';
import type { GroupCommit, ShardLog } from '../../runtime/actor/log.ts';
import type { Watchdog } from '../../runtime/actor/turn-guard.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import type { Limits } from '../../runtime/base/limits.ts';
import type { Random } from '../../runtime/base/random.ts';
import type { Core } from '../../runtime/node/core.ts';
import type { CoreTargetOptions } from '../../runtime/node/core-target.ts';
import type { ReadableStore } from '../../runtime/store/layered-store.ts';
import type { Store } from '../../runtime/store/store.ts';
import type { CoreTarget } from '../../runtime/threads/core-target.ts';
import type { Tiering } from '../../runtime/tiering/tiering.ts';
import type { Greeter } from './greeter.ts';
import type { LogEvents } from './watched-log.ts';

export interface SimNode {
  readonly store: ReadableStore;
  readonly log: ShardLog;
  readonly engine: Pick<Engine, 'watchAnnounced' | 'watchServed' | 'isPaused'>;
  readonly host: GroupHost;
  readonly cluster: Cluster;
  readonly tiering: Tiering;
  readonly greeter: Greeter;
  readonly marks: Marks;
  /** The interface that the node's worker threads call. */
  readonly target: CoreTarget;
  /** As an edge of this node asks: wherever the shard is led. */
  ask(request: CommandRequest, settle: Settle): void;
  query(request: QueryRequest, settle: Settle): void;
  /** From wherever it is. @throws {OperationError} */
  readBody(hash: string): Promise<Uint8Array>;
  inspect(topic: string, argument: unknown): Promise<unknown>;
  /** Commands, gates and notices that are still under way. */
  readonly isQuiet: boolean;
  work(): EngineStats;
}

/** What a life gets from the world. */
export interface NodePlace {
  readonly id: NodeId;
  readonly kinds: ReadonlyMap<string, ActorKind>;
  readonly hintedKinds: readonly string[];
  readonly tree: Store;
  readonly marks: Marks;
  readonly clock: Clock;
  readonly hardware: { savedMs: number };
  readonly random: Random;
  readonly shardCount: number;
  readonly limits: Limits;
  /** Less room than this on the disk: no more mail is taken. */
  readonly freeBytesMin: number;
  readonly events: LogEvents & NodeEvents;
  readonly cluster: ClusterPlace;
  readonly watchdog?: Watchdog;
  readonly observe?: (commit: GroupCommit) => void;
  /** Connects the services of an application before the engine starts. The core has no data directory and no LMDB. */
  readonly attach?: (core: Core) => Pick<CoreTargetOptions, 'topics' | 'inspections' | 'counts'>;
}

export interface NodeEvents {
  /** The node must stop. */
  fatal(error: unknown): void;
  /** A handler threw what it should not, or a notice was given up. */
  bug(what: string, error: unknown): void;
}

export interface ClusterPlace {
  readonly transport: Transport;
  readonly about: AboutNode;
  /** Whom its disk names, for as long as it has no map. */
  readonly known: readonly NodeId[];
  readonly found: ((commands: MetadataClient) => Promise<void>) | undefined;
  /** Of groups that are not on disk yet; undefined: as the cluster says by itself. */
  readonly configurationOf: ((shard: ShardId) => Configuration) | undefined;
  /** There will never be a map, so nobody moves leaders but this. */
  readonly isMapless: boolean;
  readonly isWitness: boolean;
  readonly host: Pick<HostOptions, 'batchesKept' | 'awayBatchesKept' | 'checkpointRows'>;
  readonly repairAfterMs: number;
  /** As in a hello. Default: the disk has not moved. */
  readonly movedMs?: () => number | null;
  /** It leaves, and others have all that it held. */
  readonly movedOff?: () => void;
  /** It has stopped to lead, and said that it has gone, or could not. */
  readonly gone?: (isKnown: boolean) => void;
  readonly mapChanged: (map: ClusterMap, desired: DesiredPlacement) => void;
  /** Called when the logs have been read, before the node runs. */
  readonly opened?: (host: GroupHost) => void;
  readonly counted?: (what: string, by: number) => void;
}
