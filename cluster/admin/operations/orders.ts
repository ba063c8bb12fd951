/**
 * What an operator orders of the cluster's members through a node, and what he is told: the contract between the node that is
 * asked and the subcommands (`cluster/admin/cli/member-rows.ts`).
 *
 * Promises: plain data. An order that is repeated changes nothing more; one with `isPlan` changes nothing at all.
 */
import type { NodeId, ShardId } from '../../../runtime/base/ids.ts';
import type { MemberPlan } from '../../membership/member-plan.ts';

export type MemberOrder =
  /** Of the node that is asked: it gives its shards away, then it goes for ever. */
  | { readonly kind: 'leave' }
  /** It stays after all. */
  | { readonly kind: 'stay' }
  /** Of the node that is asked, until it is undone or the node starts anew: it leads nothing and takes no new sessions. */
  | { readonly kind: 'drain' }
  | { readonly kind: 'undrain' }
  /** `isForced`: also where it loses something; the answer names it. */
  | { readonly kind: 'remove'; readonly node: NodeId; readonly isForced: boolean }
  | { readonly kind: 'replace'; readonly node: NodeId; readonly by: NodeId; readonly isForced: boolean }
  | { readonly kind: 'move'; readonly shard: ShardId; readonly from: NodeId; readonly to: NodeId }
  | { readonly kind: 'rebalance' };

export interface MemberAnswer {
  readonly node: NodeId;
  readonly plan: MemberPlan;
  /** False: it was a plan. */
  readonly isOrdered: boolean;
  /** Of the map that says so; null: it is no matter of the map. */
  readonly mapVersion: number | null;
}
