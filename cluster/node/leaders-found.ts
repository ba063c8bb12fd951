/**
 * Tracks whether this node can reach shard leaders.
 *
 * A starting node opens its listeners only once it knows the leaders: an earlier client would wait for the mesh links, while another
 * node could accept its mail at once. A node that loses most leaders reports it, so that a load balancer sends clients elsewhere.
 */
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import { sleep } from '../../runtime/base/waiting.ts';

export interface LeaderView {
  readonly host: { serves(shard: ShardId): boolean; status(): readonly { readonly shard: ShardId }[] };
  readonly liveness: {
    peers(): readonly { readonly node: NodeId; readonly status: string }[];
    isLeading(node: NodeId, shard: ShardId): boolean;
  };
  leaderOf(shard: ShardId): NodeId | null;
}

/** The others may be down, and an operator needs the node's admin API to find that out. */
const waitMsMax = 1_000;
const lookMs = 20;

/** Settles when each shard is served here or led by a node that answers, or after a second. At once for a single node. */
export async function leadersFound(cluster: LeaderView, clock: Clock): Promise<void> {
  const shards = cluster.host.status().map(({ shard }) => shard);
  const endMs = clock.monotonicMs() + waitMsMax;
  while (!areFound(cluster, shards) && clock.monotonicMs() < endMs) {
    await sleep(clock, lookMs);
  }
}

function areFound(cluster: LeaderView, shards: readonly ShardId[]): boolean {
  return cluster.liveness.peers().length === 0 || shards.every(reachabilityIn(cluster));
}

const watchMs = 1_000;
/** An election takes less, and so does a stall of this node's own. */
const cutOffLooks = 3;
const cutOffText =
  'this node cannot reach the leaders of most shards, so most of its requests fail; run "ringpost cluster status"';

/**
 * Tells why this node is of no use once it has lacked the leaders of most shards for some seconds, and null when that ends. A node
 * that lacks only some stays in use, because those shards may have no quorum anywhere.
 * It reports nothing before the node has served once, because a rolling start of a stopped cluster waits for each node to be ready.
 * @param isFromStart true to report it then too
 * @returns what ends it
 */
export function watchCutOff(
  cluster: LeaderView,
  clock: Clock,
  tell: (why: string | null) => void,
  isFromStart: boolean = false,
): () => void {
  const shards = cluster.host.status().map(({ shard }) => shard);
  let looksWithout: number | null = isFromStart ? 0 : null;
  let cancel: () => void;
  const look = (): void => {
    cancel = clock.after(watchMs, look);
    if (2 * shards.filter(reachabilityIn(cluster)).length >= shards.length) {
      if (looksWithout !== null && looksWithout >= cutOffLooks) tell(null);
      looksWithout = 0;
    } else if (looksWithout !== null && ++looksWithout === cutOffLooks) tell(cutOffText);
  };
  look();
  return () => cancel();
}

/** Whether a shard is served here, or led by a node that answers. */
function reachabilityIn(cluster: LeaderView): (shard: ShardId) => boolean {
  const peers = cluster.liveness.peers();
  const answering = new Set(peers.filter(({ status }) => status === 'alive').map(({ node }) => node));
  return (shard) => {
    if (cluster.host.serves(shard)) return true;
    // The last known leader may have stepped down, on this side of a partition.
    const leader = cluster.leaderOf(shard);
    return leader !== null && answering.has(leader) && cluster.liveness.isLeading(leader, shard);
  };
}
