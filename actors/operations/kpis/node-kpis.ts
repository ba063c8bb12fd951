/** Records the KPIs of a running node from its metrics, and answers `kpiPort`. */
import { join } from 'node:path';
import { minuteMs } from '../../../runtime/base/durations.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { type HistoryQuery, KpiHistory } from './history.ts';
import { KpiRecorder } from './recorder.ts';
import type { KpiReading } from '../../base/kpi-sample.ts';
import { type MetricValues, metricValues, type NodeCounts } from '../../../runtime/observe/metric-table.ts';
import type { Inspection } from '../../../runtime/node/core-target.ts';
import { kpiPort } from './kpi-port.ts';
import type { KpiSampler, KpiSources } from '../../../runtime/node/kpi-sampling.ts';

/** Picks the KPIs from the metrics of all subsystems. */
export type KpisOf = (values: MetricValues, counts: NodeCounts) => Pick<KpiReading, 'counts' | 'levels' | 'latency'>;

export interface NodeKpisOptions extends KpiSources {
  readonly kpisOf: KpisOf;
}

export class NodeKpis implements KpiSampler {
  readonly #o: NodeKpisOptions;
  readonly #startedAtMs: number;
  readonly #recorder: KpiRecorder;
  readonly #history: KpiHistory;

  constructor(options: NodeKpisOptions) {
    const { core, clock, log } = options;
    this.#o = options;
    this.#startedAtMs = clock.nowMs();
    this.#history = new KpiHistory({
      directory: join(core.directory.path, 'kpis'),
      isDiskLow: () => core.guard.isLow(),
      log,
    });
    this.#recorder = new KpiRecorder({
      clock,
      read: () => this.#read('all'),
      sampled: (sample) => this.#history.add(sample),
      failed: (err) => log.warn({ err }, 'could not sample the KPIs; retrying in ten seconds'),
    });
  }

  get inspections(): [string, Inspection][] {
    return [
      kpiPort.reading.handledBy(() => this.#read('all')),
      kpiPort.recent.handledBy((asked) => this.#recorder.recent(asked?.windowMs ?? 0)),
      kpiPort.history.handledBy((asked) =>
        this.#history.read(checked(asked), this.#o.clock.nowMs(), () => this.#recorder.open()),
      ),
    ];
  }

  async start(): Promise<void> {
    const { log } = this.#o;
    // The first reading needs only totals. Reading the queues now would delay the first deliveries.
    const first = await this.#read('runtime').catch((err: unknown) => {
      // Reading the memory use needs /proc and a free file descriptor, and mail must not depend on either.
      log.warn({ err }, 'could not read the KPIs; retrying in ten seconds');
      return null;
    });
    this.#recorder.start(first);
  }

  async stop(): Promise<void> {
    await this.#recorder.stop();
    await this.#history.settled();
  }

  async #read(gauges: 'runtime' | 'all'): Promise<KpiReading> {
    const { clock, counts, kpisOf, read } = this.#o;
    const kpis = kpisOf(metricValues(counts, await read(gauges)), counts);
    return { startedAtMs: this.#startedAtMs, atMs: clock.nowMs(), monotonicMs: clock.monotonicMs(), ...kpis };
  }
}

/** The query may come from another node. */
function checked(query: HistoryQuery | null): HistoryQuery {
  if (
    query !== null &&
    Number.isSafeInteger(query.fromMs) &&
    Number.isSafeInteger(query.stepMs) &&
    query.stepMs >= minuteMs
  )
    return query;
  throw refused('badArgument', 'The period of the KPI history is missing or malformed.');
}
