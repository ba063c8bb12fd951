/** The result of a cluster drill, as a table and as JSON. */
import type { MailProgramResult } from '../mail-program/mail-program.ts';
import { objectRows, type ObjectsResult } from '../objects/objects-report.ts';
import { percentiles, type Percentiles } from './failover.ts';
import { type FaultKind, faultKinds } from './fault-plan.ts';
import type { FaultRecord } from './fault-rounds.ts';
import {
  formatRows,
  isMailRight,
  mailJson,
  type MailOutcome,
  mailRows,
  putOffLines,
  type Row,
} from './mail-outcome.ts';

export interface ClusterDrillResult extends MailOutcome {
  readonly nodes: number;
  readonly minutes: number;
  readonly seed: number;
  /** Nodes that ended by themselves or did not start, and rounds after which the cluster did not come back. */
  readonly failures: readonly string[];
  readonly records: readonly FaultRecord[];
  /** Null: none ran. */
  readonly mailProgram: MailProgramResult | null;
  /** Null without `--objects`. */
  readonly objects: ObjectsResult | null;
  /** Kinds of fault that could not be tried here, with the fix. */
  readonly skipped: readonly string[];
}

export function isClusterPassed(result: ClusterDrillResult): boolean {
  const otherFaults = (result.mailProgram?.faults.length ?? 0) + (result.objects?.faults.length ?? 0);
  return isMailRight(result) && result.failures.length + otherFaults === 0;
}

/** Seconds from the fault to the first 250 for a recipient whose leader it hit. */
function failoverOf(records: readonly FaultRecord[], kinds: readonly FaultKind[]): Percentiles {
  const ofKind = records.filter(({ kind }) => kinds.includes(kind));
  return percentiles(ofKind.flatMap(({ probes }) => probes.map(({ ms }) => ms)));
}

const countOf = (records: readonly FaultRecord[], kind: FaultKind): number =>
  records.filter((record) => record.kind === kind).length;

export function formatClusterJson(result: ClusterDrillResult): string {
  const { nodes, minutes, seed, records, failures, skipped, mailProgram, objects } = result;
  const { count: _, ...failover } = failoverOf(records, faultKinds);
  return JSON.stringify({
    passed: isClusterPassed(result),
    seed,
    nodes,
    minutes,
    faults: { total: records.length, ...Object.fromEntries(faultKinds.map((kind) => [kind, countOf(records, kind)])) },
    failover,
    failoverOf: Object.fromEntries(faultKinds.map((kind) => [kind, failoverOf(records, [kind])])),
    backAfter: percentiles(backTimes(records)),
    skipped,
    failures,
    mailProgram,
    objects,
    ...mailJson(result),
  });
}

const backTimes = (records: readonly FaultRecord[]): number[] =>
  records.flatMap(({ backMs, healedMs }) => (backMs === null ? [] : [backMs - healedMs]));

export function formatClusterTable(result: ClusterDrillResult): string {
  const { records, failures, faults, skipped, mailProgram, objects } = result;
  const back = percentiles(backTimes(records));
  return [
    ...formatRows([
      ['faults', records.length, `in ${result.minutes} min; all shards available again after ${told(back)}`],
      ...mailRows(result),
      ['failures', failures.length, 'unexpected node exits and failed recoveries; must be 0'],
      ...(mailProgram === null ? [] : [programRow(mailProgram)]),
      ...(objects === null ? [] : objectRows(objects)),
    ]),
    '',
    ...failoverTable(records),
    ...skipped.map((text) => `  skipped: ${text}`),
    ...putOffLines(result),
    ...[...failures, ...faults, ...(mailProgram?.faults ?? []), ...(objects?.faults ?? [])].map((text) => `  ${text}`),
    `${isClusterPassed(result) ? 'passed' : 'FAILED'}, seed ${result.seed}`,
  ].join('\n');
}

function programRow({ runs, brokenOff, mails, faults }: MailProgramResult): Row {
  const what = `reused UIDs and messages that vanished or returned, in ${runs} runs of mbsync over ${mails} messages`;
  return ['mbsync', faults.length, `${what}; ${brokenOff} runs were interrupted; must be 0`];
}

function failoverTable(records: readonly FaultRecord[]): string[] {
  const header = ['fault'.padEnd(12), 'times', 'probes', 'p50', 'p99', 'max']
    .map((title) => title.padStart(8))
    .join('');
  const rows = faultKinds.flatMap((kind) => {
    const times = countOf(records, kind);
    if (times === 0) return [];
    const { count, p50, p99, max } = failoverOf(records, [kind]);
    const cells = [times, count, p50, p99, max].map((value) => String(value).padStart(8));
    return [`${kind.padEnd(12)}${cells.join('')}`];
  });
  return [`${header}  seconds from the fault to the first 250 for a recipient whose leader was affected`, ...rows];
}

const told = ({ p50, p99, max }: Percentiles): string => `${p50} s (median), ${p99} s (p99), ${max} s (worst)`;
