/** `ringpost backup create`: runs the backup job in this process, so that it takes no memory or threads from the node. */
import { type BackupEvent, createBackup, retryTimeoutMs, type BackupJob } from '../create.ts';
import type { BackupSummary, Repository } from '../repository/protocol.ts';
import type { BackupApplication } from '../source.ts';
import { OperationError, problemOf } from '../../base/errors.ts';
import { sizeQuantity } from '../../base/quantities.ts';
import { formatSize } from '../../base/sizes.ts';
import type { Cli } from '../../cli/cli-row.ts';
import type { Input } from '../../cli/input.ts';
import { startProgress } from '../../cli/progress.ts';
import { readQuantity } from '../../cli/typed-words.ts';
import { formatDuration, safeText } from '../../cli/units.ts';
import { incomplete } from './codes.ts';
import { interruptible } from './interruption.ts';
import { applicationFor } from './library-application.ts';
import { nodeSource } from './node-source.ts';
import { recordBackup } from './schedule-admin.ts';
import type { Server } from './server.ts';
import { recordOwnBackup } from './shared-target.ts';
import { isLibraryNode, isScheduledJob, openTarget } from './target-options.ts';

const notEncrypted = (contents: string): string =>
  `warning: This backup is not encrypted. Anyone who can read the target can read ${contents}. ` +
  'To encrypt, run "ringpost backup keygen FILE" and use --key-file FILE with a new target.';

/** All shards in flight fail together, and one line is enough for them. */
const retryNoteEveryMs = 15_000;

export async function runCreate(cli: Cli, input: Input, server: Server): Promise<void> {
  const rate = rateOption(cli, input);
  const isLibrary = isLibraryNode(cli);
  const { repository, location, settings, isSecond } = await openTarget(cli, input, 'to', {
    server,
    acceptsLibrary: isLibrary,
  });
  const source = nodeSource(cli.node, server.bodiesOf(cli.node));
  // Its settings are optional, so a stopped node has not been noticed yet. The job would wait minutes for it.
  if (isLibrary) await source.facts().catch(throwIfNotRunning);
  const { isEncrypted } = repository;
  const summary = await writeBackup(cli, input, server, {
    application: isLibrary ? 'library' : undefined,
    source,
    repository,
    bytesPerSecond: rate ?? Number(settings['backup.rate'] ?? 0),
    waits: input.flag('wait'),
    record: (backupId) => recordOwnBackup(cli, backupId),
  });
  const { id, startedMs, finishedMs } = summary;
  const isComplete = summary.omitted.length === 0;
  // An incomplete backup must not clear the alert about an overdue one.
  if (isComplete && (!isLibrary || 'backup.target' in settings))
    await recordBackup(cli, { target: location, id, startedMs, finishedMs, isEncrypted }, isSecond);
  await cli.print({ ...summary, target: location, isEncrypted }, (backup) => describeBackup(backup, server));
  if (!isComplete) throw incomplete(id);
}

function throwIfNotRunning(error: unknown): void {
  if (error instanceof OperationError && error.code === 'notRunning') throw error;
}

interface BackupOrder extends Pick<BackupJob, 'source' | 'bytesPerSecond' | 'waits' | 'record'> {
  readonly repository: Repository;
  readonly application: BackupApplication;
}

/** Runs the job with a progress display, until it ends or is interrupted. */
export function writeBackup(
  cli: Cli,
  input: Input,
  server: Server,
  { application: name, ...job }: BackupOrder,
): Promise<BackupSummary> {
  const application = applicationFor(name, server);
  if (!job.repository.isEncrypted) cli.note(notEncrypted(application.secrets));
  const progress = startProgress(cli.io, cli.clock, 'MiB read', input.flag('progress'));
  return interruptible(cli, name === 'library' ? 'library backup' : 'backup', (signal) =>
    createBackup({
      ...job,
      inventoryOf(rows) {
        const builder = application.inventoryBuilder();
        builder.add(rows);
        return builder.finish();
      },
      clock: cli.clock,
      programVersion: cli.version,
      isScheduled: isScheduledJob(cli),
      signal,
      onProgress: ({ readBytes, doneShare }) => progress.report(Math.round(readBytes / 2 ** 20), doneShare),
      onEvent: eventReporter(cli),
    }),
  ).finally(() => progress.end());
}

function rateOption(cli: Cli, input: Input): number | null {
  const text = input.option('rate')?.replace(/\/s(?:ec)?\s*$/i, '');
  if (text === undefined) return null;
  return readQuantity(sizeQuantity, { name: '--rate', text, examples: '20M, 1G or none' }, (note) => cli.note(note));
}

function eventReporter(cli: Cli): (event: BackupEvent) => void {
  // On a terminal, a note replaces the progress bar, which is then drawn below it.
  const note = (text: string): void => cli.note(cli.io.isErrTerminal ? `\r\x1b[K${text}` : text);
  let retryNotedMs = Number.NEGATIVE_INFINITY;
  return (event) => {
    if (event.kind === 'resuming') return note(`Resuming after the interrupted backup ${event.backupId}.`);
    const problem = problemOf(event.error.data);
    if (event.kind === 'waiting') return note(`Waiting: ${problem}`);
    if (event.kind === 'cutNotEnded') {
      return note(
        `warning: The cluster could not be told that the backup has ended, and will notice by itself. ${problem}`,
      );
    }
    if (cli.clock.monotonicMs() - retryNotedMs < retryNoteEveryMs) return;
    retryNotedMs = cli.clock.monotonicMs();
    note(`Retrying for up to ${formatDuration(retryTimeoutMs)}: ${problem} [${event.error.code}]`);
  };
}

export function describeBackup(
  backup: BackupSummary & { readonly target: string; readonly isEncrypted: boolean },
  server: Server,
): string {
  const contents = applicationFor(backup.cluster.application, server).writtenContents(backup);
  return [
    `Backup ${backup.id} written to ${backup.target} in ${formatDuration(backup.finishedMs - backup.startedMs)}.`,
    `Contents: ${contents} (${formatSize(backup.dataBytes)}).`,
    `Added to the target: ${formatSize(backup.addedBytes)}, ${backup.isEncrypted ? 'encrypted' : 'not encrypted'}.`,
    ...backup.omitted.map((line) => `Missing: ${safeText(line)}`),
  ].join('\n');
}
