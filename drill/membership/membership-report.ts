/** The result of the membership drill, as a table and as JSON. */
import { percentiles, type Percentiles } from '../cluster/failover.ts';
import { formatRows, isMailRight, mailJson, type MailOutcome, mailRows, putOffLines } from '../cluster/mail-outcome.ts';

export interface StepRecord {
  readonly name: string;
  /** On the monotonic clock. */
  readonly fromMs: number;
  readonly tookMs: number;
  /** The longest that a mailbox waited for its mail to be taken. */
  readonly pauseMs: number;
  /** Of the time in which there was work, the share in which other processes had the processor: 0 to 1. */
  readonly shortage: number;
}

export interface MembershipResult extends MailOutcome {
  readonly seed: number;
  readonly steps: readonly StepRecord[];
  /** Steps that did not come to their end, and those that were left out for it. */
  readonly failures: readonly string[];
  /** Pauses of mailboxes whose leader was made to move, in milliseconds. */
  readonly moves: readonly number[];
  /** From each order to drain until the node led nothing. */
  readonly drains: readonly number[];
}

/** What the numbers should be, in seconds. They are told, and fail nothing. */
const targets = { moveP99: 0.3, drainMax: 1 } as const;

export function isMembershipPassed(result: MembershipResult): boolean {
  return isMailRight(result) && result.failures.length === 0;
}

const seconds = (ms: number): number => Math.round(ms) / 1000;

export function formatMembershipJson(result: MembershipResult): string {
  const { seed, steps, failures, moves, drains } = result;
  return JSON.stringify({
    passed: isMembershipPassed(result),
    seed,
    steps: steps.map(({ name, tookMs, pauseMs, shortage }) => ({
      name,
      took: seconds(tookMs),
      longestPause: seconds(pauseMs),
      shortage: Math.round(100 * shortage) / 100,
    })),
    leaderMoves: percentiles(moves),
    drains: percentiles(drains),
    failures,
    ...mailJson(result),
  });
}

export function formatMembershipTable(result: MembershipResult): string {
  const { steps, failures, faults, moves, drains, seed } = result;
  const nameWidth = Math.max(...steps.map(({ name }) => name.length)) + 2;
  const [moved, drained] = [percentiles(moves), percentiles(drains)];
  return [
    `${'step'.padEnd(nameWidth)}  took s   pause s   short %`,
    ...steps.map(({ name, tookMs, pauseMs, shortage }) => {
      const cells = [(tookMs / 1000).toFixed(1), (pauseMs / 1000).toFixed(2), (100 * shortage).toFixed(0)];
      return `${name.padEnd(nameWidth)}${cells.map((cell) => cell.padStart(8)).join('  ')}`;
    }),
    'pause: longest time a mailbox accepted no mail; short: share of its runnable time that the drill waited for a CPU',
    '',
    `leader moves  ${told(moved)}; target: p99 under ${targets.moveP99} s${verdict(moved.p99 <= targets.moveP99)}`,
    `drains        ${told(drained)}; target: all under ${targets.drainMax} s${verdict(drained.max <= targets.drainMax)}`,
    '',
    ...formatRows([...mailRows(result), ['failures', failures.length, 'steps that did not complete; must be 0']]),
    ...putOffLines(result),
    ...[...failures, ...faults].map((text) => `  ${text}`),
    `${isMembershipPassed(result) ? 'passed' : 'FAILED'}, seed ${seed}`,
  ].join('\n');
}

const told = ({ count, p50, p99, max }: Percentiles): string =>
  `${count}: ${p50} s (median), ${p99} s (p99), ${max} s (worst)`;

const verdict = (isMet: boolean): string => (isMet ? '' : ' MISSED');
