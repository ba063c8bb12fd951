/** The forecast for a membership change. `../admin/operations/forecast.ts` computes it; the join protocol and the CLI carry it. */
import type { NodeRecord, NodeRole } from './metadata/protocol.ts';

export interface MemberPlan {
  /** Number of replicas that will be created. */
  readonly copies: number;
  /** Their current size, estimated from the mean size of the shards on the node that was asked. */
  readonly bytes: number;
  /** An estimate, from the snapshot throttle or the speed of a typical disk. */
  readonly tookMs: number;
  /** Number of shards whose leader will change. */
  readonly leaders: number;
  /** Risks that the operator should read before the change. */
  readonly warnings: readonly string[];
}

/** The properties of a joining node that decide which replicas it receives. */
export interface Newcomer extends Pick<NodeRecord, 'id' | 'isStandby' | 'region' | 'zone' | 'host'> {
  readonly role: NodeRole;
  readonly keepsMail: boolean;
}
