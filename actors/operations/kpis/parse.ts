/** Validates samples from disk or from another node. Unknown fields are dropped, and missing counts are 0. */
import { countsOf, type KpiSample, latencyOf, type Levels, levelsOf } from '../../base/kpi-sample.ts';

const fieldOf = (value: unknown, name: string | number): unknown =>
  typeof value === 'object' && value !== null ? (value as Record<string | number, unknown>)[name] : undefined;

function numberIn(value: unknown, name: string | number): number | undefined {
  const field = fieldOf(value, name);
  return typeof field === 'number' && Number.isFinite(field) && field >= 0 ? field : undefined;
}

const levelsIn = (value: unknown, field: string): Levels => levelsOf((name) => numberIn(fieldOf(value, field), name));

export function parseSample(value: unknown): KpiSample | null {
  const [atMs, endMs, spanMs] = ['atMs', 'endMs', 'spanMs'].map((name) => numberIn(value, name));
  if (atMs === undefined || endMs === undefined || spanMs === undefined) return null;
  return {
    atMs,
    endMs,
    spanMs,
    counts: countsOf((name) => numberIn(fieldOf(value, 'counts'), name) ?? 0),
    latency: latencyOf((to, bucket) => numberIn(fieldOf(fieldOf(value, 'latency'), to), bucket) ?? 0),
    levels: levelsIn(value, 'levels'),
    peaks: levelsIn(value, 'peaks'),
  };
}

/** Returns null unless `value` is a list of samples. */
export function parseSamples(value: unknown): KpiSample[] | null {
  if (!Array.isArray(value)) return null;
  const samples = value.map(parseSample);
  return samples.every((sample) => sample !== null) ? samples : null;
}
