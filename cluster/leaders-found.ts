/**
 * A node that starts opens its doors when it knows whom to ask. A client that came sooner would wait for the links, some tenths of a
 * second, where any other node takes its mail at once.
 */
import type { Clock } from '../runtime/base/clock.ts';
import type { NodeId, ShardId } from '../runtime/base/ids.ts';

export interface LeaderView {
  readonly host: { serves(shard: ShardId): boolean; status(): readonly { readonly shard: ShardId }[] };
  readonly liveness: { peers(): readonly { readonly node: NodeId; readonly status: string }[] };
  leaderOf(shard: ShardId): NodeId | null;
}

/** The others may be down, and an operator needs the node's admin API to find that out. */
const waitMsMax = 1_000;
const lookMs = 20;

/** Settles when each shard is served here or led by a node that answers, or after a second. At once for a lone node. */
export async function leadersFound(cluster: LeaderView, clock: Clock): Promise<void> {
  const shards = cluster.host.status().map(({ shard }) => shard);
  const endMs = clock.monotonicMs() + waitMsMax;
  while (!areFound(cluster, shards) && clock.monotonicMs() < endMs) {
    await new Promise<void>((resolve) => void clock.after(lookMs, resolve));
  }
}

function areFound(cluster: LeaderView, shards: readonly ShardId[]): boolean {
  const peers = cluster.liveness.peers();
  const answers = (leader: NodeId | null): boolean =>
    peers.some(({ node, status }) => node === leader && status === 'alive');
  return peers.length === 0 || shards.every((shard) => cluster.host.serves(shard) || answers(cluster.leaderOf(shard)));
}
