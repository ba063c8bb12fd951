/** What the metrics show of a node's part in the cluster. */
import type { ReadingsOf } from '../../runtime/observe/metric-table.ts';
import type { clusterMetrics } from './metrics.ts';
import type { GroupHost } from '../replication/host.ts';
import type { WebSocketTransport } from '../mesh/websocket-transport.ts';
import type { SpareReplicaMonitor } from '../admin/status/spare-replica-monitor.ts';

export function readingsOf(
  transport: WebSocketTransport,
  host: GroupHost,
  spares: SpareReplicaMonitor,
): ReadingsOf<typeof clusterMetrics> {
  const { lanes, links } = transport.stats();
  const all = Object.entries(lanes);
  return {
    ringpost_mesh_in_bytes: all.map(([lane, { bytesIn }]) => [lane, bytesIn]),
    ringpost_mesh_out_bytes: all.map(([lane, { bytesOut }]) => [lane, bytesOut]),
    ringpost_mesh_links: links,
    ringpost_shards_led: host.claims().length,
    ringpost_shards_without_spare: spares.shardsWithout,
  };
}
