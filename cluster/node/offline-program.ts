/** The parts of a program that `restore`, `backup verify`, `backup salvage` and `cluster fork` need to work without a running node. */
import type { ActorKind } from '../../runtime/actor/actor.ts';
import type { RestoredStore, StoreRestore } from '../../runtime/backup/restore/restore-store.ts';
import type { ConfigSchema, ConfigSources } from '../../runtime/config/load.ts';
import type { ClusterConfig } from '../membership/config.ts';

export interface OfflineProgram {
  readonly configSchema: ConfigSchema<ClusterConfig>;
  /** The cluster feature flags that the program supports. */
  readonly features: readonly string[];
  /** Returns the sources for the configuration of a new node. @throws {OperationError} if they hold a cluster-wide setting */
  nodeSources(sources: ConfigSources): ConfigSources;
  /** Only the data of a server needs these. @throws {OperationError} in a program without the server */
  server(): ServerParts;
}

export interface ServerParts {
  readonly kinds: readonly ActorKind[];
  readonly restoreStore: (restore: StoreRestore) => Promise<RestoredStore>;
}
