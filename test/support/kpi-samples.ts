/** Builds KPI samples for tests. */
import {
  type Counts,
  countsOf,
  type KpiSample,
  latencyBoundsSeconds,
  latencyOf,
  type Levels,
} from '../../actors/base/kpi-sample.ts';

/** Midnight, UTC. */
export const startMs = Date.UTC(2027, 0, 15);

interface SampleFacts {
  readonly spanMs?: number;
  readonly counts?: Partial<Counts>;
  readonly levels?: Levels;
  /** Remote deliveries, by the upper bound of their bucket. */
  readonly remote?: Readonly<Record<number, number>>;
}

/** Returns a sample that ends `afterMs` after `startMs`. */
export function sampleAt(
  afterMs: number,
  { spanMs = 10_000, counts = {}, levels = {}, remote = {} }: SampleFacts = {},
): KpiSample {
  return {
    atMs: startMs + afterMs - spanMs,
    endMs: startMs + afterMs,
    spanMs,
    counts: countsOf((name) => counts[name] ?? 0),
    levels,
    peaks: levels,
    latency: latencyOf((to, bucket) => (to === 'remote' ? (remote[latencyBoundsSeconds[bucket] ?? Infinity] ?? 0) : 0)),
  };
}
