/**
 * Finds the shards whose newest mail may be on one disk only. With two nodes and a witness, the cluster keeps accepting mail while one
 * full node is down.
 *
 *     the other one acked less than is committed ───────────────────────────> on one disk
 *     this leader has not heard of its log (it took over, or restarted):
 *         the newest change is younger than the other's absence, or that is not known ──> maybe on one disk
 *
 * It may report a shard that is fully replicated, but never misses one that this node leads. The safety rules for this state are in
 * `cluster/raft/witness.ts`.
 */
import type { NodeId } from '../../../runtime/base/ids.ts';
import type { GroupStatus } from '../../replication/status.ts';

type Group = Pick<GroupStatus, 'role' | 'configuration' | 'committed' | 'followers'>;

export class SingleCopyTracker {
  /** Nodes that are away or have not caught up since, and from when on they may lack something. */
  readonly #lackingFromMs = new Map<NodeId, number>();

  /** @param groups replicas on this node at that moment */
  lost(node: NodeId, nowMs: number, groups: readonly Group[]): void {
    // One that goes again before it had caught up lacks what came since it went first.
    const isWhole = groups.every((group) => group.role !== 'leader' || holdsAll(group, node));
    if (isWhole || !this.#lackingFromMs.has(node)) this.#lackingFromMs.set(node, nowMs);
  }

  /** @param newestMs time of the shard's last change */
  isOnOneDisk(group: Group, newestMs: number): boolean {
    const { voters, witness } = group.configuration;
    if (group.role !== 'leader' || witness === null) return false;
    const others = group.followers.filter(({ node }) => node !== witness && voters.includes(node));
    return others.every(({ node }) => {
      if (hasMatch(group, node)) return !holdsAll(group, node);
      const lackingFromMs = this.#lackingFromMs.get(node);
      return lackingFromMs === undefined || newestMs >= lackingFromMs;
    });
  }
}

const matchOf = ({ followers }: Group, node: NodeId): number =>
  followers.find((follower) => follower.node === node)?.match ?? 0;
const hasMatch = (group: Group, node: NodeId): boolean => matchOf(group, node) > 0;
const holdsAll = (group: Group, node: NodeId): boolean => matchOf(group, node) >= group.committed;
