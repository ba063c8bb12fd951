/** What a running node's cluster is made of, and what of it can be set while it runs. */
import type { ActorKind } from '../../runtime/actor/actor.ts';
import type { ClusterConfig } from '../membership/config.ts';
import type { Logger } from '../../runtime/observe/logger.ts';

export interface NodeClusterOptions {
  readonly config: Pick<ClusterConfig, 'mesh' | 'node' | 'dns' | 'smtp' | 'hostname'>;
  /** Nobody chose `mesh.listen`: a port that is taken is no reason to stop. */
  readonly isDefaultListen: boolean;
  readonly version: string;
  /** What this program can do (`cluster/membership/metadata/features.ts`). */
  readonly features: readonly string[];
  readonly kinds: readonly ActorKind[];
  /** Kinds of actors whose changes other nodes are told of. */
  readonly hintedKinds: readonly string[];
  readonly log: Logger;
  /** Edges take no new sessions until null is said. */
  readonly closeFor: (reason: string | null) => void;
  /** This node leaves, and the others have all that it held: it is to stop. */
  readonly movedOff: () => void;
  /** Stops the node and begins it anew, with the same words. */
  readonly restart: () => void;
}

/** Settings of the whole cluster that are about its copies. */
export interface CopySettings {
  /** A node that is dead for so long is not waited for; 0: always. */
  readonly repairAfterMs: number;
  /** That each node takes of copies; 0: what mail leaves room for. */
  readonly copyBytesPerSecond: number;
}
