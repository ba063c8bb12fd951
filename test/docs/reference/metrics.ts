/** The reference of metrics, from the table that `/metrics` uses. */
import { metrics } from '../../../app/metrics.ts';
import { describeMetrics } from '../../../runtime/observe/metrics.ts';
import { code, page, table } from './page.ts';

export function metricsPage(): string {
  const rows = [...describeMetrics(metrics)]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, type, labels, help, supersededBy }) => [
      code(name),
      type,
      labels.map(code).join(', '),
      supersededBy === undefined ? help : `${help} Superseded by ${code(supersededBy)}.`,
    ]);
  return page('Metrics', [
    'Each node serves its own metrics at `/metrics` on `http.listen`, and with a token on `https.listen`, in the Prometheus text format. Every series also has the label\n' +
      '`node`. Counters start at zero when the node starts. [Monitoring](../monitor/monitoring.md) says which ones to alert on.\n' +
      'A superseded metric is still served unchanged, but its name, type or labels break the conventions of Prometheus.',
    table(['metric', 'type', 'labels', 'meaning'], rows),
  ]);
}
