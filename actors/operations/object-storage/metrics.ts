/** Metrics of object storage. A node reports them only while object storage is configured or in use. */
import type { MetricTable } from '../../../runtime/observe/metric-table.ts';

export const objectMetrics = {
  counters: {},
  histograms: {},
  gauges: {
    ringpost_objects_stored: { help: 'Objects that hold mail, in the shards that this node leads.' },
    ringpost_objects_stored_bytes: { help: 'Size of the mail in objects, in the shards that this node leads.' },
    ringpost_objects_retired: { help: 'Objects that wait for deletion, in the shards that this node leads.' },
    ringpost_objects_damaged: { help: 'Objects that this node has found missing or corrupt.' },
    ringpost_objects_problems: { help: 'Problems of object storage that "ringpost status" shows for this node.' },
    ringpost_objects_operations_total: {
      help: 'Operations on the object store, including probes and failures: upload, read, delete or list.',
      label: 'operation',
      type: 'counter',
    },
    ringpost_objects_operation_seconds_total: {
      help: 'Time spent in operations on the object store.',
      label: 'operation',
      type: 'counter',
    },
    ringpost_objects_transferred_bytes_total: {
      help: 'Bytes of mail that were moved to the object store (upload) or fetched from it (read).',
      label: 'operation',
      type: 'counter',
    },
    ringpost_objects_failures_total: {
      help: 'Failed operations on the object store, by error code.',
      label: 'code',
      type: 'counter',
    },
    ringpost_objects_orphans_deleted_total: { help: 'Objects that the orphan sweep deleted.', type: 'counter' },
    ringpost_objects_cache_bytes: { help: 'Size of the cache of objects.' },
    ringpost_objects_cache_lookups_total: {
      help: 'Blocks that were looked up in the cache of objects: hit or miss.',
      label: 'result',
      type: 'counter',
    },
  },
} as const satisfies MetricTable;
