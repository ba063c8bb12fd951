/**
 * The typed API for administering the cluster. `endpoints.ts` offers it on the admin socket, and `cluster/node/node-cluster.ts`
 * implements it on the core thread.
 */
import type { NodeId } from '../../runtime/base/ids.ts';
import { coreMethod } from '../../runtime/threads/core-method.ts';
import type { AskedOrder } from './operations/member-operations.ts';
import type { DrainOrder, MemberAnswer } from './operations/orders.ts';
import type { PromotionPlan, PromotionUnderWay } from './quorum-recovery/plan.ts';
import type {
  ClusterReport,
  GroupReport,
  JoinTokenOrder,
  MadeToken,
  NodeHealth,
  PromotionWish,
} from './status/report.ts';

export const clusterApi = {
  /** Returns this node's view of the cluster, completed by the leaders of all shards. */
  report: coreMethod<void, ClusterReport>('cluster'),
  /** Returns the groups that a node leads. With `lacking`, only those with a replica that is behind or missing; older nodes return all. */
  ledGroups: coreMethod<'lacking' | null, readonly GroupReport[]>('clusterLed'),
  /** Returns what a node knows about itself. Nodes of the first release reject it with `unknownTopic`. */
  nodeHealth: coreMethod<null, NodeHealth>('nodeHealth'),
  createJoinToken: coreMethod<JoinTokenOrder, MadeToken>('createJoinToken'),
  /** Plans or starts a membership operation. The node adds the `report` that its safety checks need. */
  orderMembers: coreMethod<Omit<AskedOrder, 'report'>, MemberAnswer>('memberOrder'),
  /** Plans, starts or ends the drain of any node that is up. */
  drainNode: coreMethod<DrainOrder & { readonly node: NodeId }, MemberAnswer>('drainNode'),
  /** What `drainNode` sends to that node. Older nodes reject it with `unknownTopic`. */
  drainHere: coreMethod<DrainOrder, MemberAnswer>('drainHere'),
  /** Plans or starts recovery from a permanent loss of quorum. */
  promote: coreMethod<PromotionWish, PromotionPlan | PromotionUnderWay>('promote'),
  /** Starts a rotation of the certificate authority. The report shows its progress. */
  rotateAuthority: coreMethod<void, null>('changeAuthority'),
};
