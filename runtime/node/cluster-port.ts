/** The facts that `actors/` may ask about the cluster. `cluster/` answers them, and neither folder imports the other. */
import { coreMethod } from '../threads/core-method.ts';

/** The part of `ringpost status` that describes the cluster. */
export interface ClusterSummary {
  readonly lines: readonly string[];
  readonly problems: readonly { readonly what: string; readonly cure: string }[];
}

/** A node as other servers see it. */
export interface PublicHost {
  readonly hostname: string;
  readonly takesMail: boolean;
}

export const clusterPort = {
  summary: coreMethod<void, ClusterSummary>('clusterSummary'),
  publicHosts: coreMethod<void, readonly PublicHost[]>('mailHosts'),
};
