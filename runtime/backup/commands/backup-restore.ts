/** `ringpost restore`: creates the first node of a new cluster generation from a backup. */
import type { BackupReader } from '../repository/protocol.ts';
import type { NodeRestorer } from '../restore/node-restore.ts';
import { OperationError, problemOf } from '../../base/errors.ts';
import type { Cli } from '../../cli/cli-row.ts';
import { wrongUsage } from '../../cli/codes.ts';
import type { Input } from '../../cli/input.ts';
import { sourcesOf } from '../../cli/node-rows.ts';
import { formatTime } from '../../cli/units.ts';
import { inMemoryWarning } from '../../store/file-system.ts';
import { chosenBackupId, readBackup, timeOf } from './chosen-backup.ts';
import { interruptible } from './interruption.ts';
import { applicationFor } from './library-application.ts';
import { damageLines, withProgress } from './restore-report.ts';
import type { Application, RestoreOutcome, Server } from './server.ts';
import { openTarget } from './target-options.ts';

const dropsEncryption = ({ dataNoun }: Application): string =>
  `the restored node will store all ${dataNoun} unencrypted. To avoid that, run "ringpost store keygen FILE", and restore ` +
  'into an empty directory with --set store.keyFile=FILE.';

export async function runRestore(cli: Cli, input: Input, server: Server, restorer: NodeRestorer): Promise<void> {
  if (input.option('from') === null) throw wrongUsage('Specify the backup target with --from TARGET.');
  const { clock, random } = cli;
  const order = { sources: sourcesOf(input, cli.io.environment), node: input.option('node'), clock, random };
  const { isStoreEncrypted } = restorer.check(order);
  const { repository, location: target } = await openTarget(cli, input, 'from', {
    server,
    usesNode: false,
    acceptsLibrary: true,
  });
  const application = applicationFor(repository.application, server);
  const isLibrary = repository.application === 'library';
  if (isLibrary) refuseServerOptions(input);
  const listing = await repository.list();
  const id = await chosenBackupId(cli, input, server.parseTime, async () => listing);
  const knownGenerations = listing.backups.map(({ cluster }) => cluster.generation);
  const outcome = await interruptible(cli, 'restore', async (signal): Promise<RestoreOutcome> => {
    const reader = await readBackup(cli, repository, id, signal);
    let later: BackupReader | undefined;
    try {
      const { id: restoredId, cluster } = reader.summary;
      const newest = listing.backups.findLast(
        (each) => each.id > restoredId && each.cluster.clusterId === cluster.clusterId && restorer.canRead(each),
      );
      const isExact = input.flag('exact');
      let problem: string | null = null;
      try {
        if (newest !== undefined && !isLibrary) later = await readBackup(cli, repository, newest.id, signal);
      } catch (error) {
        // An exact restore needs the newer backup only for its report.
        if (!isExact || signal.aborted || !(error instanceof OperationError)) throw error;
        problem = problemOf(error.data);
      }

      const original = reader.summary.cluster.isStoreEncrypted;
      // Printed before any data is written. An older backup does not describe its node, so its own encryption is the hint.
      if (!isStoreEncrypted && (original ?? repository.isEncrypted))
        cli.note(
          `warning: The ${original === true ? 'original node was' : 'backup is'} encrypted, but ${dropsEncryption(application)}`,
        );
      const restored = await withProgress({ cli, input, signal }, 'restored', (progress) =>
        restorer.restore({
          ...order,
          reader,
          later,
          isExact,
          knownGenerations,
          progress,
          signal,
          isRehearsal: input.flag('rehearsal'),
        }),
      );
      const givenBack = application.givenBackReport(
        restored.givenBack,
        reader.summary,
        later?.summary ?? null,
        problem,
      );
      const comparedWith = isExact ? null : givenBack.comparedWith;
      return { ...restored, backup: reader.summary, comparedWith, givenBack, target, isStoreEncrypted };
    } finally {
      await later?.close();
      await reader.close();
    }
  });
  for (const warning of warningsOf(outcome, clock.nowMs())) cli.note(`warning: ${warning}`);
  const config = input.option('config');
  // The file may be that of the original, and name its data directory.
  const place = `${config === null ? '' : `--config ${config} `}--data ${outcome.dataDirectory}`;
  await cli.print(outcome, () => describe(outcome, place, application));
  if (outcome.lost.length + outcome.damaged.length > 0) throw server.restoreIncomplete(outcome.backup.id, !isLibrary);
}

/** The keys that the restore itself reads. Any other would be lost, because a library node has no configuration file. */
const restoreKey = /^\s*((store|s3|httpClient)\.|(data|node\.id)\s*=)/;

function refuseServerOptions(input: Input): void {
  const unused = input.options('set').find((set) => !restoreKey.test(set));
  if (unused === undefined) return;
  throw wrongUsage({
    problem: `--set ${unused.split('=')[0]} has no effect on the restore of a library cluster.`,
    fix: 'leave it out, and configure the node with the options of startNode.',
  });
}

function warningsOf({ backup, dataDirectory }: RestoreOutcome, nowMs: number): string[] {
  const inMemory = inMemoryWarning(dataDirectory);
  const warnings = inMemory === null ? [] : [inMemory.problem];
  const { replicas } = backup.cluster;
  if (replicas > 3) {
    warnings.push(
      `The original cluster had copies.count = ${replicas}, but the restored one starts with 3. ` +
        `When ${replicas} nodes store data, run "ringpost set copies.count ${replicas}".`,
    );
  }
  if (nowMs >= backup.startedMs) return warnings;
  return [
    ...warnings,
    'The backup is dated in the future. If the clock of this machine is behind, correct it before you start the node.',
  ];
}

function describe(outcome: RestoreOutcome, place: string, application: Application): string {
  const { backup, node, generation, clusterId, dataDirectory } = outcome;
  return [
    `Restored ${outcome.lost.length === 0 ? '' : 'the intact part of '}backup ${backup.id} of ${formatTime(timeOf(backup))} (${application.restoredContents(backup)}).`,
    ...damageLines(outcome.damaged, outcome.lost),
    `${node} is the first node of generation ${generation} of cluster ${clusterId}.`,
    `Data directory: ${dataDirectory}`,
    `Encryption at rest: ${outcome.isStoreEncrypted ? 'on' : 'off (--set store.keyFile=FILE turns it on)'}`,
    ...application.restoreAdvice(outcome, place),
  ].join('\n');
}
