/** `npm run drill`: see `--help`. */
import { randomInt } from 'node:crypto';
import { runBackupDrill } from './backup/backup-drill.ts';
import { type BackupDrillOptions, backupUsage, parseBackupOptions } from './backup/options.ts';
import { type BackupDrillResult, formatBackupJson, formatBackupTable, isBackupPassed } from './backup/report.ts';
import { runClusterDrill } from './cluster/cluster-drill.ts';
import {
  type ClusterDrillResult,
  formatClusterJson,
  formatClusterTable,
  isClusterPassed,
} from './cluster/cluster-report.ts';
import { runConditionsDrill } from './conditions/conditions-drill.ts';
import type { Conditions } from './conditions/conditions-options.ts';
import {
  type ConditionsResult,
  formatConditionsJson,
  formatConditionsTable,
  isConditionsPassed,
} from './conditions/conditions-report.ts';
import { isPassed, runDrill } from './drill.ts';
import { runMembershipDrill } from './membership/membership-drill.ts';
import {
  formatMembershipJson,
  formatMembershipTable,
  isMembershipPassed,
  type MembershipResult,
} from './membership/membership-report.ts';
import { type DrillOptions, parseOptions, usage } from './options.ts';
import { runFailoverDrill } from './outbound/failover/failover-drill.ts';
import { type FailoverOptions, failoverUsage, parseFailoverOptions } from './outbound/failover/options.ts';
import {
  type FailoverResult,
  formatFailoverJson,
  formatFailoverTable,
  isFailoverPassed,
} from './outbound/failover/report.ts';
import { isOutboundPassed, runOutboundDrill } from './outbound/outbound-drill.ts';
import { outboundRows } from './outbound/outbound-report.ts';
import { type DrillOutcome, formatJson, formatTable, inboundRows, type ReportRow } from './report.ts';
import { parseSendingOptions, type SendingOptions, sendingUsage } from './sending/options.ts';
import { formatSendingJson, formatSendingTable, isSendingPassed, type SendingResult } from './sending/report.ts';
import { runSendingDrill } from './sending/sending-drill.ts';
import { parseShapingOptions, shapingUsage } from './shaping/options.ts';
import { shapingDrill } from './shaping/shaping-drill.ts';

async function main(words: readonly string[]): Promise<number> {
  if (words.includes('--help')) {
    process.stdout.write(`${usage}\n\n${failoverUsage}\n\n${sendingUsage}\n\n${shapingUsage}\n\n${backupUsage}\n`);
    return 0;
  }
  if (words.includes('--outbound-failover'))
    return withOwnOptions(words, parseFailoverOptions, failoverUsage, failoverDrill);
  if (words.includes('--backup')) return withOwnOptions(words, parseBackupOptions, backupUsage, backupDrill);
  if (words.includes('--sending')) return withOwnOptions(words, parseSendingOptions, sendingUsage, sendingDrill);
  if (words.includes('--shaping')) return withOwnOptions(words, parseShapingOptions, shapingUsage, shapingDrill);
  let options: DrillOptions;
  try {
    options = parseOptions(words, randomInt(1_000_000));
  } catch (error) {
    process.stderr.write(`drill: ${(error as Error).message}\n\n${usage}\n`);
    return 2;
  }
  if (options.conditions !== null) return cluster(options, conditionsDrill(options.conditions));
  if (options.membership) return cluster(options, membershipDrill);
  if (options.nodes > 1) return cluster(options, faultsDrill);
  const { result, rows, passed } = await (options.outbound ? outbound(options) : inbound(options));
  const text = options.json
    ? formatJson(result, options.seed, passed)
    : formatTable(result, rows, options.seed, passed);
  process.stdout.write(`${text}\n`);
  return passed ? 0 : 1;
}

/** Runs a drill that has a command line of its own. */
async function withOwnOptions<Result, Options extends Pick<DrillOptions, 'json' | 'seed'>>(
  words: readonly string[],
  parse: (words: readonly string[], drawnSeed: number) => Options,
  ownUsage: string,
  drill: Told<Result, Options>,
): Promise<number> {
  let options: Options;
  try {
    options = parse(words, randomInt(1_000_000));
  } catch (error) {
    process.stderr.write(`drill: ${(error as Error).message}\n\n${ownUsage}\n`);
    return 2;
  }
  return await cluster(options, drill);
}

interface Ran {
  readonly result: DrillOutcome;
  readonly rows: readonly ReportRow[];
  readonly passed: boolean;
}

async function inbound(options: DrillOptions): Promise<Ran> {
  const result = await runDrill(options, progress);
  return { result, rows: inboundRows(result), passed: isPassed(result) };
}

async function outbound(options: DrillOptions): Promise<Ran> {
  const result = await runOutboundDrill(options, progress);
  return { result, rows: outboundRows(result), passed: isOutboundPassed(result) };
}

interface Told<Result, Options = DrillOptions> {
  readonly run: (options: Options, progress: (line: string) => void) => Promise<Result>;
  readonly json: (result: Result) => string;
  readonly table: (result: Result) => string;
  readonly isPassed: (result: Result) => boolean;
}

async function cluster<Result, Options extends Pick<DrillOptions, 'json' | 'seed'>>(
  options: Options,
  { run, json, table, isPassed: isSound }: Told<Result, Options>,
) {
  let result: Result;
  try {
    result = await run(options, progress);
  } catch (error) {
    // A cluster that does not form, or cannot be read in the end, is a result as well; nothing is known of its mail.
    const text = (error as Error).message;
    process.stderr.write(`drill: ${text}\n`);
    if (options.json) process.stdout.write(`${JSON.stringify({ passed: false, seed: options.seed, error: text })}\n`);
    return 1;
  }
  process.stdout.write(`${options.json ? json(result) : table(result)}\n`);
  return isSound(result) ? 0 : 1;
}

const faultsDrill: Told<ClusterDrillResult> = {
  run: runClusterDrill,
  json: formatClusterJson,
  table: formatClusterTable,
  isPassed: isClusterPassed,
};
const membershipDrill: Told<MembershipResult> = {
  run: runMembershipDrill,
  json: formatMembershipJson,
  table: formatMembershipTable,
  isPassed: isMembershipPassed,
};

function conditionsDrill(conditions: Conditions): Told<ConditionsResult> {
  return {
    run: (options, report) => runConditionsDrill(options, conditions, report),
    json: formatConditionsJson,
    table: formatConditionsTable,
    isPassed: isConditionsPassed,
  };
}
const failoverDrill: Told<FailoverResult, FailoverOptions> = {
  run: runFailoverDrill,
  json: formatFailoverJson,
  table: formatFailoverTable,
  isPassed: isFailoverPassed,
};

const backupDrill: Told<BackupDrillResult, BackupDrillOptions> = {
  run: runBackupDrill,
  json: formatBackupJson,
  table: formatBackupTable,
  isPassed: isBackupPassed,
};

const sendingDrill: Told<SendingResult, SendingOptions> = {
  run: runSendingDrill,
  json: formatSendingJson,
  table: formatSendingTable,
  isPassed: isSendingPassed,
};

function progress(line: string): void {
  process.stderr.write(`drill: ${line}\n`);
}

// An interrupted drill takes its node and its directory along: both are undone at `exit`.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
process.exitCode = await main(process.argv.slice(2));
