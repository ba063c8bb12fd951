/** Defines each KPI by the metrics that it is read from, so that `ringpost stats` and Prometheus show the same numbers. */
import type { KpisOf } from '../actors/operations/kpis/node-kpis.ts';
import { latencyOf, levelsOf, type LevelName } from '../actors/base/kpi-sample.ts';
import type { metrics } from './metrics.ts';

type Metrics = typeof metrics;
type MetricName = keyof Metrics['counters'] | keyof Metrics['gauges'] | keyof Metrics['derived'];

const endToEnd: keyof Metrics['histograms'] = 'ringpost_end_to_end_seconds';

export const kpisOf: KpisOf = (values, counts) => {
  const numbers = (name: MetricName, labels: readonly string[]): number[] =>
    values(name).flatMap(([label, value]) => (labels.length === 0 || labels.includes(label) ? [value] : []));
  const total = (name: MetricName, ...labels: string[]): number => numbers(name, labels).reduce((a, b) => a + b, 0);
  const level = (name: MetricName, ...labels: string[]): number | undefined =>
    values(name).length === 0 ? undefined : total(name, ...labels);
  // Held and dropped messages wait for an operator, so their age says nothing about delivery.
  const ages = numbers('ringpost_queue_oldest_seconds', ['queued', 'attempting', 'inDoubt']);
  const { user, system } = process.cpuUsage();
  const levels: Record<LevelName, number | undefined> = {
    queued: level('ringpost_queue_mails', 'queued', 'attempting', 'inDoubt', 'held'),
    queueOldestSeconds: ages.length === 0 ? undefined : Math.max(...ages),
    inDoubt: level('ringpost_queue_mails', 'inDoubt'),
    deadLetters: level('ringpost_dead_letters_stored'),
    sessions: total('ringpost_sessions'),
    shardsLed: level('ringpost_shards_led'),
    shardsWithoutQuorum: level('ringpost_shards_without_quorum'),
    shardsWithoutSpare: level('ringpost_shards_without_spare'),
    memoryBytes: process.memoryUsage.rss(),
    hostMemoryUsedBytes: total('ringpost_host_memory_size_bytes') - total('ringpost_host_memory_available_bytes'),
    hostMemorySizeBytes: level('ringpost_host_memory_size_bytes'),
    storeBytes: level('ringpost_store_size_bytes'),
    diskFreeBytes: level('ringpost_store_free_bytes'),
    diskSizeBytes: level('ringpost_disk_size_bytes'),
  };
  return {
    counts: {
      accepted: total('ringpost_mails_accepted_total'),
      refused: total('ringpost_mails_refused_total'),
      delivered: total('ringpost_outbound_recipients_total', 'delivered'),
      bounced: total('ringpost_outbound_recipients_total', 'failed', 'expired'),
      deferred: total('ringpost_attempts_total', 'deferred'),
      inDoubt: total('ringpost_in_doubt_total'),
      requests: total('ringpost_requests_total'),
      errors: total('ringpost_request_errors_total') + total('ringpost_bugs_total'),
      cpuSeconds: (user + system) / 1_000_000,
      hostBusySeconds: total('ringpost_host_cpu_seconds_total', 'busy'),
      hostIdleSeconds: total('ringpost_host_cpu_seconds_total', 'idle'),
      networkInBytes: total('ringpost_host_network_received_bytes_total'),
      networkOutBytes: total('ringpost_host_network_sent_bytes_total'),
    },
    levels: levelsOf((name) => levels[name]),
    latency: latencyOf((destination, bucket) => counts.histogram(endToEnd, destination).counts[bucket]!),
  };
};
