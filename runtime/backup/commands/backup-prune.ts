/** `ringpost backup prune`. */
import { retrying, type RetryPolicy } from '../pacing.ts';
import type { KeepPolicy, PruneResult } from '../repository/protocol.ts';
import { dayMs } from '../../base/durations.ts';
import { formatSize } from '../../base/sizes.ts';
import type { Cli } from '../../cli/cli-row.ts';
import { wrongUsage } from '../../cli/codes.ts';
import type { Input } from '../../cli/input.ts';
import { startProgress } from '../../cli/progress.ts';
import { formatPlural, formatTime } from '../../cli/units.ts';
import { defaultKeepPolicy, formatKeepPolicy, keepsFewer, parseKeepPolicy } from '../schedule/keep-policy.ts';
import type { TargetServer } from './server.ts';
import { originJudge } from './shared-target.ts';
import { isScheduledJob, openTarget } from './target-options.ts';

/** A scheduled prune delays the next backup while it waits. */
const lockWaitMsMax = 600_000;
const example = '--keep daily=7,weekly=4,monthly=12';

export async function runPrune(cli: Cli, input: Input, server: TargetServer): Promise<void> {
  const { repository, location, settings } = await openTarget(cli, input, 'from', { server, acceptsLibrary: true });
  const isLibrary = repository.application === 'library';
  if (isLibrary && input.option('keep') === null && !('backup.keep' in settings))
    throw wrongUsage({ problem: 'No running node has a retention policy for this target.', fix: `add ${example}.` });
  const keep = policyOf(input.option('keep') ?? settings['backup.keep']);
  const isDryRun = input.flag('dry-run');
  if (keep === 'all') {
    const kept = (await repository.list()).backups.map(({ id }) => id);
    return await cli.print(
      { kept, removed: [], spared: [], freedBytes: 0, isDryRun },
      () => 'The policy keeps all backups.',
    );
  }

  // A policy that keeps fewer backups than the cluster's may be a slip, so it applies in full only a day after its first use.
  const policy = formatKeepPolicy(keep);
  // Nothing delays a change in the configuration of a library node, so its own policy is compared with the default.
  const isFromConfig = isLibrary && input.option('keep') === null;
  const usual = (isFromConfig ? undefined : settings['backup.keep']) ?? formatKeepPolicy(defaultKeepPolicy);
  const spares = !input.flag('now');
  const appliesMs =
    spares && keepsFewer(policy, usual) ? (await repository.firstUseMs(policy, { isDryRun })) + dayMs : 0;
  const alsoKept = appliesMs > cli.clock.nowMs() ? (parseKeepPolicy(usual) ?? { ...keep, last: Infinity }) : undefined;
  const judgeOrigins = originJudge(cli, input, location);
  const rules = { ...keep, alsoKept, sparesSuperseded: spares, sparesManual: isScheduledJob(cli), judgeOrigins };

  const progress = startProgress(cli.io, cli.clock, 'MiB', input.flag('progress'));
  const report = (doneBytes: number, totalBytes: number): void =>
    progress.report(Math.round(doneBytes / 2 ** 20), totalBytes === 0 ? null : Math.min(1, doneBytes / totalBytes));
  const waiting: RetryPolicy = {
    clock: cli.clock,
    signal: new AbortController().signal,
    timeoutMs: lockWaitMsMax,
    isRetryable: ({ code }) => code === 'backupLocked' && input.flag('wait'),
    onRetry: () => undefined,
  };
  const result = await retrying(waiting, () => repository.prune(rules, { isDryRun, progress: report })).finally(() =>
    progress.end(),
  );
  await cli.print({ ...result, isDryRun }, describe);
  if (result.spared.length === 0) return;

  const reason =
    alsoKept === undefined
      ? 'Backups from before a restore or a promotion stay for a week.'
      : `It keeps fewer than ${usual}, so it applies in full only to a prune after ${formatTime(appliesMs)}.`;
  cli.note(
    `warning: ${policy} would remove ${formatPlural(result.spared.length, 'more backup')}. ${reason} To remove them at once, add --now.`,
  );
}

/** There is no built-in default, because it could remove backups that the cluster's policy keeps. */
function policyOf(text: string | undefined): KeepPolicy | 'all' {
  if (text === undefined) {
    throw wrongUsage({ problem: 'There is no running node to read backup.keep from.', fix: `add ${example}.` });
  }
  const policy = text.trim().toLowerCase() === 'all' ? 'all' : parseKeepPolicy(text);
  if (policy !== null) return policy;
  throw wrongUsage({ problem: `--keep cannot be ${JSON.stringify(text)}.`, fix: `use a value such as ${example}.` });
}

function describe({
  kept,
  removed,
  spared,
  freedBytes,
  isDryRun,
}: PruneResult & { readonly isDryRun: boolean }): string {
  const [remove, keep, free] = isDryRun ? ['Would remove', 'keep', 'free'] : ['Removed', 'kept', 'freed'];
  return [
    ...removed.map((id) => `${remove} ${id}`),
    ...spared.map((id) => `Stays for now: ${id}`),
    `${remove} ${formatPlural(removed.length, 'backup')}, ${keep} ${kept.length}, and ${free} ${formatSize(freedBytes)}.`,
  ].join('\n');
}
