/** Metrics of the cluster: leadership, redundancy and the mesh. `readings.ts` reads them. */
import type { MetricTable } from '../../runtime/observe/metric-table.ts';

export const clusterMetrics = {
  counters: {},
  histograms: {},
  gauges: {
    ringpost_shards_led: { help: 'Shards that this node leads.' },
    ringpost_shards_without_spare: {
      help: 'Shards led by this node that have three or more replicas and would lose quorum if one more node failed.',
    },
    ringpost_mesh_in_bytes: { help: 'Bytes received from other nodes since the start, by mesh stream.', label: 'lane' },
    ringpost_mesh_out_bytes: { help: 'Bytes sent to other nodes since the start, by mesh stream.', label: 'lane' },
    ringpost_mesh_links: { help: 'Other nodes that this node is connected to.' },
  },
} as const satisfies MetricTable;
