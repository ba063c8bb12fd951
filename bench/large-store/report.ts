/** The tables and verdicts of `large-store`. Verdicts judge only this checkout. */
import { type Cell, formatCell } from '../measure/table.ts';
import type { Report, Verdict } from '../report.ts';
import { targets } from '../targets.ts';
import type { Measurement } from './measure.ts';

export interface StepResult {
  readonly step: string;
  readonly store: string;
  /** The size of the store over that of the smallest one. */
  readonly scale: number;
  readonly readLimit: number;
  readonly version: string;
  readonly isBaseline: boolean;
  /** Absent if the step failed. */
  readonly measured?: Measurement;
  readonly error?: string;
}

const columns: Readonly<Record<string, (measured: Measurement) => number | undefined>> = {
  seconds: ({ seconds }) => seconds,
  'MB/s': ({ bytes = Number.NaN, seconds }) => bytes / 1e6 / seconds,
  'CPU s': ({ cpuSeconds }) => cpuSeconds,
  'MB read': ({ readBytes }) => readBytes / 1e6,
  faults: ({ faults }) => faults,
  'core faults': ({ coreFaults }) => coreFaults,
  'peak MiB': ({ peakMib }) => peakMib,
  'p99 ms': ({ delivery }) => delivery?.during.sinceDue.p99Ms,
  'p99 before': ({ delivery }) => delivery?.before.sinceDue.p99Ms,
  'max ms': ({ delivery }) => delivery?.during.sinceDue.maxMs,
  'max before': ({ delivery }) => delivery?.before.sinceDue.maxMs,
};

const titleOf = ({ store, readLimit }: StepResult): string =>
  `${store}, ${readLimit === 0 ? 'no read limit' : `${readLimit} reads/s`}`;

const figuresOf = ({ measured }: StepResult): [head: string, value: number][] =>
  Object.entries(columns).map(([head, read]) => [head, (measured && read(measured)) ?? Number.NaN]);

export function resultLine(result: StepResult): string {
  const { step, version, measured, error } = result;
  const figures = figuresOf(result).flatMap(([head, value]) =>
    Number.isNaN(value) ? [] : `${head} ${formatCell(value)}`,
  );
  if (measured?.note !== undefined) figures.push(measured.note);
  return `${step} (${version}, ${titleOf(result)}): ${error === undefined ? figures.join(', ') : `FAILED: ${error}`}`;
}

/** Returns the time of `result` over that of the result that differs from it only by `other`, or NaN. */
function timeRatio(results: readonly StepResult[], result: StepResult, other: Partial<StepResult>): number {
  const wanted = { ...result, ...other };
  const keys = ['step', 'scale', 'readLimit', 'isBaseline'] as const;
  const found = results.find((each) => each !== result && keys.every((key) => each[key] === wanted[key]));
  return (result.measured?.seconds ?? Number.NaN) / (found?.measured?.seconds ?? Number.NaN);
}

function verdictsOf(results: readonly StepResult[], result: StepResult): Verdict[] {
  const { step, scale, measured } = result;
  if (measured === undefined) return [{ holds: false, text: resultLine(result) }];

  const aim = targets.largeStore;
  const verdicts: Verdict[] = [];
  const atMost = (max: number, value: number, what: string): void => {
    const text = `${step} (${titleOf(result)}): ${formatCell(value)} ${what} (at most ${formatCell(max)})`;
    if (!Number.isNaN(value)) verdicts.push({ holds: value <= max, text });
  };
  const { delivery, elections } = measured;
  if (elections !== undefined) atMost(0, elections, 'shards held an election');
  if (delivery !== undefined && delivery.during.failures > 0)
    atMost(0, delivery.during.failures, `deliveries failed, first: ${delivery.during.failureTexts[0]}`);
  if (step === 'backup' || step === 'join' || step === 'apart') {
    if (delivery !== undefined)
      atMost(
        aim.p99RatioMax,
        delivery.during.sinceDue.p99Ms / delivery.before.sinceDue.p99Ms,
        'times the p99 of delivery before',
      );
    atMost(1 / aim.speedRatioMin, timeRatio(results, result, { step: 'tar' }), 'times the time of tar | zstd');
  }
  if (step === 'backup' || step === 'join' || step === 'restore')
    atMost(
      aim.growthMax * scale,
      timeRatio(results, result, { scale: 1 }),
      `times the time with 1/${scale} of the mail`,
    );
  if (step === 'unchanged')
    atMost(
      100 * aim.unchangedShareMax,
      100 * timeRatio(results, result, { step: 'backup' }),
      '% of the time of a full backup',
    );
  return verdicts;
}

/** Compares rates where there are any, because a sync can end at its time limit. */
function speedUp(results: readonly StepResult[], result: StepResult): number {
  const speedOf = (each?: Measurement): number => (each?.bytes ?? 1) / (each?.seconds ?? Number.NaN);
  const baseline = results.find((each) => each !== result && each.isBaseline && each.step === result.step);
  return speedOf(result.measured) / speedOf(baseline?.measured);
}

export function largeStoreReport(results: readonly StepResult[]): Report {
  const own = results.filter(({ isBaseline }) => !isBaseline);
  const tables = [...Map.groupBy(results, titleOf)].map(([title, group]) => ({
    title,
    heads: ['step', 'version', ...Object.keys(columns), 'speed-up', 'note'],
    rows: group.map((result): Cell[] => [
      result.step,
      result.version,
      ...figuresOf(result).map(([, value]) => value),
      speedUp(group, result),
      result.measured === undefined ? 'FAILED' : (result.measured.note ?? ''),
    ]),
  }));
  const finished = own.filter(({ measured }) => measured !== undefined).length;
  return {
    servers: [...new Set(results.map(({ version }) => `ringpost ${version}`))],
    tables,
    verdicts: [
      {
        holds: finished === own.length,
        text: `${finished} of ${own.length} steps finished without an error or an OOM kill`,
      },
      ...own.flatMap((result) => verdictsOf(results, result)),
    ],
    data: results,
  };
}
