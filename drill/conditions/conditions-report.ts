/** The verdict of a conditions drill, as a table and as JSON. */
import { percentiles } from '../cluster/failover.ts';
import { formatRows, type Row } from '../cluster/mail-outcome.ts';
import { isClean, type Verdict } from '../harness/ledger.ts';
import type { Conditions } from './conditions-options.ts';
import type { OperationResult } from './operations.ts';
import type { LoadOutcome } from './paced-load.ts';
import type { Stability } from './stability-watch.ts';

/** With loss, handshakes and elections wait for retransmissions. */
const servedSecondsMax = { lossless: 30, lossy: 60 } as const;
/** While the cluster settles it balances its leaders, and each transfer pauses one shard. */
const outageMsMax = 5_000;
const firstTryPercentMin = 99;

export interface ConditionsResult {
  readonly conditions: Conditions;
  readonly nodes: number;
  readonly minutes: number;
  readonly seed: number;
  /** From when the last node opened its ports until every node was ready and saw all shards served. */
  readonly servedMs: number;
  readonly load: LoadOutcome;
  readonly stability: Stability;
  readonly operations: readonly OperationResult[];
  readonly mail: Verdict;
  /** Mailboxes that differ between two nodes. */
  readonly differing: readonly string[];
}

/** Returns one sentence for each requirement that was missed. */
export function missesOf(result: ConditionsResult): string[] {
  const { servedMs, load, stability, operations, mail } = result;
  const secondsMax = servedSecondsMax[result.conditions.lossPercent > 0 ? 'lossy' : 'lossless'];
  const checks: readonly (readonly [isMet: boolean, miss: string])[] = [
    [servedMs <= secondsMax * 1000, `the shards were not all served within ${secondsMax} s`],
    [stability.lateUnservedPolls === 0 && stability.longestOutageMs <= outageMsMax, 'the shards did not stay served'],
    [stability.lateElections === 0, `there were elections after ${result.conditions.settleSeconds} s`],
    [load.accepted * 100 >= load.sent * firstTryPercentMin, `under ${firstTryPercentMin} % accepted at the first try`],
    [isClean(mail), 'the mailboxes do not match the replies'],
  ];
  return [
    ...checks.flatMap(([isMet, miss]) => (isMet ? [] : [miss])),
    ...operations.flatMap(({ name, error }) => (error === null ? [] : [`${name} failed: ${error}`])),
    ...mail.faults,
    ...result.differing,
    ...load.wrong,
  ];
}

export function isConditionsPassed(result: ConditionsResult): boolean {
  return missesOf(result).length === 0;
}

export function formatConditionsJson(result: ConditionsResult): string {
  const { conditions, nodes, minutes, seed, servedMs, load, stability, operations, mail } = result;
  return JSON.stringify({
    passed: isConditionsPassed(result),
    ...{ seed, nodes, minutes, conditions, servedMs: Math.round(servedMs) },
    ...{ sent: load.sent, firstTry: load.accepted, acceptSeconds: percentiles(load.acceptMs) },
    ...{ ...stability, operations, lost: mail.lost, doubled: mail.doubled },
    putOff: Object.fromEntries(load.deferrals),
    failures: missesOf(result),
  });
}

export function formatConditionsTable(result: ConditionsResult): string {
  const { conditions, servedMs, load, stability, operations, mail } = result;
  const { p50, p99, max } = percentiles(load.acceptMs);
  const percent = Math.floor((load.accepted * 1000) / load.sent) / 10;
  const { earlyElections, lateElections, earlyUnservedPolls, lateUnservedPolls, mostUnserved, longestOutageMs } =
    stability;
  const rows: Row[] = [
    ['cold start', Math.round(servedMs / 100) / 10, 'seconds from the last open port until all shards were served'],
    [
      'unserved',
      lateUnservedPolls,
      `polls after ${conditions.settleSeconds} s, must be 0; before that: ${earlyUnservedPolls}`,
    ],
    [
      'outage',
      Math.round(longestOutageMs / 1000),
      `seconds at most for one shard; at most ${mostUnserved} shards at once`,
    ],
    ['elections', lateElections, `after ${conditions.settleSeconds} s, must be 0; before that: ${earlyElections}`],
    ['sent', load.sent, `messages at ${conditions.rate} per second`],
    ['first try', load.accepted, `${percent} % accepted, in ${p50} s (median), ${p99} s (p99), ${max} s (worst)`],
    ['lost', mail.lost, 'must be 0'],
    ['duplicated', mail.doubled, 'must be 0'],
  ];
  return [
    ...formatRows(rows),
    ...operations.map(({ name, seconds, error }) => `${name}: ${error === null ? 'done' : 'failed'} in ${seconds} s`),
    ...[...load.deferrals].map(([reply, count]) => `${String(count).padStart(8)}  ${reply}`),
    ...missesOf(result).map((miss) => `  ${miss}`),
    `${isConditionsPassed(result) ? 'passed' : 'FAILED'}, seed ${result.seed}`,
  ].join('\n');
}
