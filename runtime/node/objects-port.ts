/** What the admin endpoints ask about object storage. `cluster/rpc/` takes the calls that name shards to their leaders. */
import { coreMethod } from '../threads/core-method.ts';
import type { NodeProblem } from './cluster-port.ts';
import type { Owner } from '../store/scrub/damage.ts';

export interface ShardTotals {
  readonly shard: number;
  readonly objects: number;
  readonly bytes: number;
  /** Objects that wait for deletion. */
  readonly retired: number;
}

/** Object storage as one node sees it. */
export interface ObjectsHere {
  /** Null if `objects.url` is not set. */
  readonly url: string | null;
  readonly endpoint: string | null;
  readonly minBytes: number;
  readonly afterMs: number;
  readonly graceMs: number;
  readonly cache: { readonly bytes: number; readonly bytesMax: number; readonly hits: number; readonly misses: number };
  readonly problems: readonly NodeProblem[];
}

export interface ObjectStepRequest {
  /** Identifies one run of the command. */
  readonly run: string;
  readonly job: 'verify' | 'recall';
  readonly shard: number;
  /** The `next` of the previous step, or null for the first. */
  readonly after: string | null;
  /** Limits the step to the objects that this actor references. A leader of version 0.1.0 ignores it. */
  readonly actor?: { readonly kind: string; readonly key: string };
}

export interface ObjectFailure {
  readonly shard: number;
  readonly name: string;
  readonly hash: string;
  readonly sizeBytes: number;
  /** `objectMissing` or `objectCorrupt`. */
  readonly code: string;
  /** The first references to the body in this shard. A leader of version 0.1.0 does not report them. */
  readonly owners?: readonly Owner[];
}

export interface ObjectStep {
  /** The objects that were intact, and the size of their bodies. */
  readonly objects: number;
  readonly bytes: number;
  readonly failures: readonly ObjectFailure[];
  /** Null when the shard is finished. */
  readonly next: string | null;
}

export const objectsPort = {
  /** Answers null while object storage is not configured and not in use. */
  here: coreMethod<void, ObjectsHere | null>('objectsHere'),
  /** Answers false if nothing kept the cluster from deleting its objects. */
  claim: coreMethod<void, boolean>('objectsClaim'),
  /** The shards that have objects. The cluster supplies `shards`, and fails with `listIncomplete` unless all have answered. */
  totals: coreMethod<{ readonly shards?: readonly number[] }, readonly ShardTotals[]>('objectTotals'),
  /** Answers null while the step is still running. */
  step: coreMethod<ObjectStepRequest, ObjectStep | null>('objectStep'),
};
