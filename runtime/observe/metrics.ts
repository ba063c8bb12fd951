/**
 * A snapshot of all metrics of a node, as plain values. The core reads them and the HTTP worker formats them (`metrics-text.ts`):
 * loading prom-client in the core would add a tenth to its start time, and formatting would block its event loop at each scrape.
 */
import type { CounterFamily, Histogram } from './counters.ts';
import type { LoopDelay } from './event-loop.ts';
import type { CounterSpec, GaugeSpec, LabelledNumbers, MetricTable, NodeCounts, Readings } from './metric-table.ts';

export interface MetricsOptions {
  readonly counts: NodeCounts;
  /** Called once at each scrape. */
  readonly read: () => Promise<Readings>;
  readonly loopDelay: LoopDelay;
  /** Of every line, e.g. {node: 'n1'}. */
  readonly labels: Readonly<Record<string, string>>;
}

interface MetricValue {
  /** Of a part of a histogram; left out: that of the metric. */
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

export interface ShownMetric {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly values: readonly MetricValue[];
}

export interface MetricsReport {
  readonly labels: Readonly<Record<string, string>>;
  readonly metrics: readonly ShownMetric[];
}

/** An entry of the metrics reference. */
export interface MetricDescription extends Pick<ShownMetric, 'name' | 'help' | 'type'> {
  readonly label?: string;
}

const loopDelayMetric: MetricDescription = {
  name: 'ringpost_event_loop_delay_seconds',
  help: 'Event loop delay of the core thread since the last scrape.',
  type: 'gauge',
  label: 'quantile',
};
const memoryMetric: MetricDescription = {
  name: 'process_resident_memory_bytes',
  help: 'Resident memory of all threads.',
  type: 'gauge',
};
const cpuMetric: MetricDescription = {
  name: 'process_cpu_seconds_total',
  help: 'User and system CPU time of all threads.',
  type: 'counter',
};

/** Lists the metrics of a table and those of the process, in the order of a scrape. */
export function describeMetrics({ counters, histograms, gauges }: MetricTable): MetricDescription[] {
  return [
    ...Object.entries(counters).map(([name, spec]): MetricDescription => ({ name, type: 'counter', ...spec })),
    ...Object.entries(histograms).map(([name, { help }]): MetricDescription => ({ name, type: 'histogram', help })),
    ...Object.entries(gauges).map(([name, spec]): MetricDescription => ({ name, type: 'gauge', ...spec })),
    loopDelayMetric,
    memoryMetric,
    cpuMetric,
  ];
}

export async function readMetrics({ counts, read, loopDelay, labels }: MetricsOptions): Promise<MetricsReport> {
  const readings = await read();
  const { counters, histograms, gauges } = counts.table;
  const metrics = [
    ...Object.entries(counters).map(([name, spec]) => shownCounters(name, spec, counts.family(name))),
    ...Object.entries(histograms).map(([name, { help }]) => shownHistogram(name, help, counts.histogram(name))),
    ...Object.entries(gauges).map(([name, spec]) => shownGauge(name, spec, readings[name] ?? null)),
    ...processMetrics(loopDelay),
  ];
  return { labels, metrics };
}

function processMetrics(loopDelay: LoopDelay): ShownMetric[] {
  const { user, system } = process.cpuUsage();
  return [
    shownGauge(loopDelayMetric.name, loopDelayMetric, Object.entries(loopDelay.take())),
    shownGauge(memoryMetric.name, memoryMetric, process.memoryUsage.rss()),
    { ...cpuMetric, values: [{ labels: {}, value: (user + system) / 1_000_000 }] },
  ];
}

function shownGauge(
  name: string,
  { help, label = '' }: GaugeSpec,
  reading: number | LabelledNumbers | null,
): ShownMetric {
  const numbers = typeof reading === 'number' ? [['', reading] as const] : (reading ?? []);
  const values = numbers.map(([text, value]) => ({ labels: label === '' ? {} : { [label]: text }, value }));
  return { name, help, type: 'gauge', values };
}

function shownCounters(name: string, { help, label }: CounterSpec, family: CounterFamily): ShownMetric {
  const values = [...family].map(([text, { value }]) => ({ labels: { [label]: text }, value }));
  return { name, help, type: 'counter', values };
}

function shownHistogram(name: string, help: string, { bounds, counts, sum, count }: Histogram): ShownMetric {
  let below = 0;
  const buckets = [...bounds, '+Inf'].map((le, bucket) => {
    below += counts[bucket]!;
    return { metricName: `${name}_bucket`, labels: { le }, value: below };
  });
  const totals = [
    { metricName: `${name}_sum`, labels: {}, value: sum },
    { metricName: `${name}_count`, labels: {}, value: count },
  ];
  return { name, help, type: 'histogram', values: [...buckets, ...totals] };
}
