/**
 * The key performance indicators (KPIs) of a node over a span of time, and how samples are combined.
 *
 * A sample holds counts and histogram buckets, never rates or percentiles, so that samples of any length and of several nodes merge
 * exactly. Samples are stored on disk and sent between nodes: their field names and `latencyBoundsSeconds` never change.
 */

/** Totals in a reading, and increases in a sample. `delivered`, `bounced` and `deferred` count outbound recipients. */
export const countNames = [
  'accepted',
  'refused',
  'delivered',
  'bounced',
  'deferred',
  'inDoubt',
  'requests',
  'errors',
  'cpuSeconds',
  'hostBusySeconds',
  'hostIdleSeconds',
  'networkInBytes',
  'networkOutBytes',
] as const;

/** How the level of the cluster follows from those of its nodes. */
const overNodes = {
  queued: 'sum',
  queueOldestSeconds: 'max',
  inDoubt: 'sum',
  deadLetters: 'sum',
  sessions: 'sum',
  shardsLed: 'sum',
  shardsWithoutQuorum: 'max',
  shardsWithoutSpare: 'sum',
  memoryBytes: 'sum',
  hostMemoryUsedBytes: 'sum',
  hostMemorySizeBytes: 'sum',
  storeBytes: 'sum',
  diskFreeBytes: 'sum',
  diskSizeBytes: 'sum',
} as const;

export type CountName = (typeof countNames)[number];
export type LevelName = keyof typeof overNodes;
export const levelNames = Object.keys(overNodes) as readonly LevelName[];

export const destinations = ['mailbox', 'remote'] as const;
export type Destination = (typeof destinations)[number];

/** From a local commit to the last retry of a remote delivery. */
export const latencyBoundsSeconds: readonly number[] = [
  0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3_600, 14_400, 43_200,
  86_400, 432_000,
];

export type Counts = Readonly<Record<CountName, number>>;
/** A level that is not known is absent. */
export type Levels = Readonly<Partial<Record<LevelName, number>>>;
/** Deliveries per bucket of `latencyBoundsSeconds`, not cumulative. The last bucket has no upper bound. */
export type Latency = Readonly<Record<Destination, readonly number[]>>;

/** The totals and levels of a node at one moment. */
export interface KpiReading {
  /** Identifies the process. Totals and `monotonicMs` of different processes cannot be compared. */
  readonly startedAtMs: number;
  readonly atMs: number;
  readonly monotonicMs: number;
  readonly counts: Counts;
  readonly levels: Levels;
  readonly latency: Latency;
}

export interface KpiSample {
  readonly atMs: number;
  readonly endMs: number;
  /** The measured time, by the monotonic clock. It is less than `endMs - atMs` if the node was down in between. */
  readonly spanMs: number;
  readonly counts: Counts;
  /** At the end of the span. */
  readonly levels: Levels;
  /** The highest levels that were seen in the span. */
  readonly peaks: Levels;
  readonly latency: Latency;
}

export const sampleEveryMs = 10_000;

/** Returns the moment that places a sample in a minute or an hour. Its end may be just past the boundary. */
export const timeOf = ({ endMs, spanMs }: KpiSample): number => endMs - Math.min(spanMs, sampleEveryMs) / 2;

export const countsOf = (read: (name: CountName) => number): Counts =>
  Object.fromEntries(countNames.map((name) => [name, read(name)])) as Counts;

export const levelsOf = (read: (name: LevelName) => number | undefined): Levels =>
  Object.fromEntries(levelNames.map((name) => [name, read(name)] as const).filter(([, value]) => value !== undefined));

export function latencyOf(read: (destination: Destination, bucket: number) => number): Latency {
  const buckets = (destination: Destination): number[] =>
    Array.from({ length: latencyBoundsSeconds.length + 1 }, (_, bucket) => read(destination, bucket));
  return { mailbox: buckets('mailbox'), remote: buckets('remote') };
}

/** Returns null if the node restarted between the readings. */
export function sampleBetween(before: KpiReading, after: KpiReading): KpiSample | null {
  if (before.startedAtMs !== after.startedAtMs) return null;
  const spanMs = Math.max(0, Math.round(after.monotonicMs - before.monotonicMs));
  // A total of the host falls when a network interface is removed. What remains is not an increase.
  const increase = (from: number, to: number): number => Math.max(0, to - from);
  return {
    // The wall clock may have jumped since `before`.
    atMs: after.atMs - spanMs,
    endMs: after.atMs,
    spanMs,
    counts: countsOf((name) => increase(before.counts[name], after.counts[name])),
    levels: after.levels,
    peaks: after.levels,
    latency: latencyOf((to, bucket) => increase(before.latency[to][bucket]!, after.latency[to][bucket]!)),
  };
}

/** Merges consecutive samples, oldest first. Returns null if there are none. */
export function mergeOverTime(samples: readonly KpiSample[]): KpiSample | null {
  const last = samples.at(-1);
  if (last === undefined) return null;
  return {
    ...added(samples),
    spanMs: sum(samples.map(({ spanMs }) => spanMs)),
    levels: last.levels,
    peaks: levelsOf((name) => combined('max', ...samples.map(({ peaks }) => peaks[name]))),
  };
}

/** Merges the samples that different nodes took of the same time. Returns null if there are none. */
export function mergeOverNodes(samples: readonly KpiSample[]): KpiSample | null {
  if (samples.length === 0) return null;
  const totals = added(samples);
  // The queues of a node that stopped earlier have moved to the others, and must not count twice.
  const running = samples.filter(({ endMs }) => endMs > totals.endMs - sampleEveryMs);
  const levels = levelsOf((name) => combined(overNodes[name], ...running.map((each) => each.levels[name])));
  return {
    ...totals,
    spanMs: Math.max(...samples.map(({ spanMs }) => spanMs)),
    levels,
    // The nodes had their peaks at different moments, so their sum may never have occurred.
    peaks: levelsOf((name) => combined('max', levels[name], ...samples.map(({ peaks }) => peaks[name]))),
  };
}

/** Permanently failed outbound recipients over finished ones, from 0 to 1. Null if none finished. */
export function bounceRate({ counts }: KpiSample): number | null {
  const finished = counts.delivered + counts.bounced;
  return finished === 0 ? null : counts.bounced / finished;
}

/** Temporary failures caused by this server, and internal errors, over requests, from 0 to 1. Null without either. */
export function errorRate({ counts: { errors, requests } }: KpiSample): number | null {
  return errors === 0 && requests === 0 ? null : errors / Math.max(errors, requests);
}

/** Estimates a quantile (0 to 1) in seconds by interpolation within its bucket, as Prometheus does. Null without deliveries. */
export function latencyQuantile(buckets: readonly number[], quantile: number): number | null {
  const rank = quantile * sum(buckets);
  let below = 0;
  for (const [bucket, count] of buckets.entries()) {
    if (count > 0 && below + count >= rank) {
      const lower = latencyBoundsSeconds[bucket - 1] ?? 0;
      return lower + (((latencyBoundsSeconds[bucket] ?? lower) - lower) * (rank - below)) / count;
    }
    below += count;
  }
  return null;
}

function added(samples: readonly KpiSample[]): Pick<KpiSample, 'atMs' | 'endMs' | 'counts' | 'latency'> {
  return {
    atMs: Math.min(...samples.map(({ atMs }) => atMs)),
    endMs: Math.max(...samples.map(({ endMs }) => endMs)),
    counts: countsOf((name) => sum(samples.map(({ counts }) => counts[name]))),
    latency: latencyOf((to, bucket) => sum(samples.map(({ latency }) => latency[to][bucket]!))),
  };
}

function combined(how: 'sum' | 'max', ...values: readonly (number | undefined)[]): number | undefined {
  const known = values.filter((value) => value !== undefined);
  if (known.length === 0) return undefined;
  return how === 'sum' ? sum(known) : Math.max(...known);
}

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
