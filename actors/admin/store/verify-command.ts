/** Runs `ringpost store verify`: follows the check on the node, repairs from a backup if asked to, and prints the result. */
import { OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';
import { formatSize } from '../../../runtime/base/sizes.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { BackupReader } from '../../../runtime/backup/repository/protocol.ts';
import type { Cli } from '../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../runtime/cli/codes.ts';
import type { Input } from '../../../runtime/cli/input.ts';
import { startProgress } from '../../../runtime/cli/progress.ts';
import { formatPlural, formatTime, safeText } from '../../../runtime/cli/units.ts';
import { mebibyte } from '../../../runtime/config/fields.ts';
import { openTarget } from '../backup/target-options.ts';
import { verifyProgress, verifyResult, verifyStart, verifySupply } from './verify.ts';
import { describeAffected, type VerifyFinding, type VerifyResult } from './verify-result.ts';

const pollMs = 100;

const verifyInterrupted = (): OperationError =>
  tryLater('verifyInterrupted', {
    problem: 'The check ended early, because the node stopped or could not read its store.',
    fix: 'check the log of the node, and run "ringpost store verify" again.',
  });

const storeDamaged = (node: string, count: number): OperationError =>
  refused('storeDamaged', {
    problem: `The store of ${node} has damage that is not repaired (${formatPlural(count, 'finding')}).`,
    fix: 'check the disk, and follow the fix that is shown for each finding.',
  });

export async function runVerify(cli: Cli, input: Input): Promise<void> {
  const usesBackup = input.option('from') !== null;
  if (!usesBackup && input.option('backup') !== null) throw wrongUsage('--backup needs --from.');
  // Opened first, so that a wrong target is reported before a long check.
  const reader = usesBackup
    ? await (await openTarget(cli, input, 'from')).repository.read(input.option('backup'))
    : null;
  try {
    if (!input.flag('last')) await check(cli, input);
    if (reader !== null) await repairFrom(cli, input, reader);
  } finally {
    await reader?.close();
  }
  const result = await cli.node.call(verifyResult, {});
  await cli.print(result, () => describe(result));
  if (result.unrepaired > 0) throw storeDamaged(result.node, result.unrepaired);
}

async function check(cli: Cli, input: Input): Promise<void> {
  await cli.node.call(verifyStart, {});
  const progress = startProgress(cli.io, cli.clock, 'MiB checked', input.flag('progress'));
  try {
    for (;;) {
      await sleep(cli.clock, pollMs);
      const { isRunning, isComplete, bytes, share } = await cli.node.call(verifyProgress, {});
      progress.report(Math.round(bytes / mebibyte), share);
      if (isRunning) continue;
      if (isComplete) return;
      throw verifyInterrupted();
    }
  } catch (error) {
    const isGone = error instanceof OperationError && ['notRunning', 'nodeWentAway'].includes(error.code);
    throw isGone ? verifyInterrupted() : error;
  } finally {
    progress.end();
  }
}

async function repairFrom(cli: Cli, input: Input, reader: BackupReader): Promise<void> {
  const { findings } = await cli.node.call(verifyResult, {});
  const hashes = findings.flatMap(({ hash, outcome }) => (hash === null || outcome === 'repaired' ? [] : [hash]));
  const progress = startProgress(cli.io, cli.clock, 'bodies read', input.flag('progress'));
  let done = 0;
  try {
    for await (const body of reader.readBodies(hashes)) {
      if (body.bytes === null) cli.note(`The backup has no intact copy of body ${body.hash}: ${body.damage.problem}`);
      else await cli.node.upload(verifySupply, {}, body.bytes);
      progress.report(++done, done / hashes.length);
    }
  } finally {
    progress.end();
  }
}

function describe(result: VerifyResult): string {
  const { node, startedMs, endedMs, rows, bodies, bytes, repaired, unrepaired, findings } = result;
  if (startedMs === null) return `The store of ${node} has not been checked yet.`;
  const amount = `${formatPlural(rows, 'row')} and ${formatPlural(bodies, 'message body', 'message bodies')} (${formatSize(bytes)})`;
  const when =
    endedMs === null
      ? `so far, since ${formatTime(startedMs)}`
      : `from ${formatTime(startedMs)} to ${formatTime(endedMs)}`;
  const unlisted = repaired + unrepaired - findings.length;
  return [
    `Checked ${amount} on ${node} ${when}.`,
    ...findings.map(describeFinding),
    ...(unlisted > 0 ? [`${formatPlural(unlisted, 'further finding is', 'further findings are')} not listed.`] : []),
    repaired + unrepaired === 0 ? 'No damage was found.' : `${repaired} repaired, ${unrepaired} not repaired.`,
  ].join('\n');
}

const outcomeTexts: Readonly<Record<VerifyFinding['outcome'], string>> = {
  repaired: 'repaired',
  rebuilding: 'being rebuilt',
  noReplica: 'not repaired (no other replica)',
  noIntactCopy: 'not repaired (no other node supplied an intact copy)',
  localOnly: 'not repaired (no other node can supply it)',
};

function describeFinding({ kind, hash, keyspace, problem, outcome, affects, fix }: VerifyFinding): string {
  const subject = kind === 'body' ? `message body ${hash}` : `a ${kind} of keyspace "${keyspace}"`;
  return [
    `${outcomeTexts[outcome]}: ${subject}: ${problem}`,
    ...affects.map((each) => `  affects: ${describeAffected(each)}`),
    ...(fix === null ? [] : [`  fix: ${fix}`]),
  ]
    .map((line) => safeText(line))
    .join('\n');
}
