/** What the metrics show of a node's part in the cluster. */
import type { NodeId } from '../../runtime/base/ids.ts';
import type { LabelledNumbers, ReadingsOf } from '../../runtime/observe/metric-table.ts';
import type { clusterMetrics } from './metrics.ts';
import type { Cluster } from '../cluster.ts';
import type { WebSocketTransport } from '../mesh/websocket-transport.ts';
import type { SpareReplicaMonitor } from '../admin/status/spare-replica-monitor.ts';

export function readingsOf(
  transport: WebSocketTransport,
  { host, liveness }: Pick<Cluster, 'host' | 'liveness'>,
  spares: SpareReplicaMonitor,
): ReadingsOf<typeof clusterMetrics> {
  const { lanes, links } = transport.stats();
  const all = Object.entries(lanes);
  const byPeer = (read: (peer: NodeId) => number | null, unit = 1): LabelledNumbers =>
    liveness.peers().flatMap(({ node }) => {
      const value = read(node);
      return value === null ? [] : [[node, value / unit] as const];
    });
  return {
    ringpost_mesh_in_bytes: all.map(([lane, { bytesIn }]) => [lane, bytesIn]),
    ringpost_mesh_out_bytes: all.map(([lane, { bytesOut }]) => [lane, bytesOut]),
    ringpost_mesh_links: links,
    ringpost_peer_round_trip_seconds: byPeer((peer) => liveness.roundTripMs(peer), 1_000),
    ringpost_peer_timeout_seconds: byPeer((peer) => liveness.timeoutMs(peer), 1_000),
    ringpost_peer_false_suspicions: byPeer((peer) => liveness.falseSuspicions(peer)),
    ringpost_shards_led: host.claims().length,
    ringpost_shards_without_spare: spares.shardsWithout,
  };
}
