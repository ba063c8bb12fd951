/** `ringpost backup` and `ringpost restore`, for the server and for a library node. Each loads its implementation when it runs. */
import { backupPermission } from '../../admin/backup.ts';
import type { CliRow, OptionSpec } from '../../cli/cli-row.ts';
import { configOptions } from '../../cli/node-rows.ts';
import type { NodeRestorer } from '../restore/node-restore.ts';
import type { StoppedNodeReader } from './backup-salvage.ts';
import type { Server } from './server.ts';
import { atOption, fromOptions, toOptions } from './target-options.ts';

/** The parts that the composition root supplies. */
export interface BackupProgram {
  readonly loadServer: () => Promise<Server>;
  loadRestorer(): Promise<NodeRestorer>;
  loadReader(): Promise<StoppedNodeReader>;
}

type HelpedCommand = 'create' | 'list' | 'prune' | 'salvage' | 'verify' | 'restore';

/** The help that depends on the application. An empty list leaves the option out. */
export interface BackupHelp extends Readonly<Record<HelpedCommand, Pick<CliRow, 'details' | 'examples'>>> {
  readonly secondOptions: readonly OptionSpec[];
  readonly exactOptions: readonly OptionSpec[];
  readonly rehearsalOptions: readonly OptionSpec[];
}

const progressOption: OptionSpec = { flags: '--progress', summary: 'report progress even when not in a terminal' };

const readOptions: readonly OptionSpec[] = [
  ...fromOptions,
  { flags: '--backup <id>', summary: 'backup from "ringpost backup list" (default: the newest)' },
  progressOption,
];

export const backupCli = (program: BackupProgram, help: BackupHelp): readonly CliRow[] => [
  ...targetRows(program, help),
  ...recoveryRows(program, help),
];

const targetRows = (program: BackupProgram, help: BackupHelp): readonly CliRow[] => [
  {
    name: 'backup create',
    permission: backupPermission,
    summary: 'Back up the whole cluster while it runs',
    options: [
      ...toOptions,
      ...help.secondOptions,
      { flags: '--wait', summary: 'wait while another backup or a prune is running' },
      { flags: '--rate <size>', summary: 'most data to read per second, or none (backup.rate)' },
      progressOption,
    ],
    ...help.create,
    needs: 'node',
    run: async (cli, input) => (await import('./backup-create.ts')).runCreate(cli, input, await program.loadServer()),
  },
  {
    name: 'backup keygen',
    permission: backupPermission,
    summary: 'Create a key file for encrypted backups',
    harmless: 'Only writes new files.',
    details:
      'Only its owner can read the file, and an existing file is never replaced. Without the key, no backup can be restored.',
    args: [{ name: '<file>', summary: 'key file to create' }],
    options: [{ flags: '--json', summary: 'print JSON for scripts' }],
    examples: ['ringpost backup keygen backup.key'],
    needs: 'nothing',
    run: async (cli, input) => (await import('./backup-keygen.ts')).runKeygen(cli, input),
  },
  {
    name: 'backup list',
    permission: backupPermission,
    summary: 'List the backups at a target, oldest first',
    details: 'With --from, no node is needed.',
    options: [...fromOptions, ...help.secondOptions],
    ...help.list,
    needs: 'node',
    run: async (cli, input) => (await import('./backup-list.ts')).runList(cli, input, await program.loadServer()),
  },
  {
    name: 'backup prune',
    permission: backupPermission,
    summary: 'Remove old backups, and the data that only they need',
    details:
      'Keeps the newest backup of each of the latest periods (in UTC), and always the newest of all. The tiers are last, ' +
      'minutely, quarterhourly, hourly, daily, weekly and monthly. A --keep that keeps fewer than usual applies in full a day after ' +
      'its first use, and all backups from before a restore stay for a week. ' +
      'The last backup before a restore of the cluster counts as the newest of its day, week and month. ' +
      'With --from and --keep, no node is needed.',
    options: [
      ...fromOptions,
      ...help.secondOptions,
      {
        flags: '--keep <policy>',
        summary: 'what to keep, such as hourly=24,daily=7,weekly=4,monthly=12 (backup.keep)',
      },
      { flags: '--wait', summary: 'wait up to ten minutes while the target is in use' },
      { flags: '--now', summary: 'apply the policy in full, without the delay of a day or a week' },
      { flags: '--claim', summary: 'prune again after a copy of the cluster has made backups at this target' },
      { flags: '--dry-run', summary: 'show what would be removed, and change nothing' },
      progressOption,
    ],
    ...help.prune,
    needs: 'node',
    run: async (cli, input) => (await import('./backup-prune.ts')).runPrune(cli, input, await program.loadServer()),
  },
];

const recoveryRows = (program: BackupProgram, help: BackupHelp): readonly CliRow[] => [
  {
    name: 'backup salvage',
    permission: 'node.run',
    summary: 'Back up the data directory of a stopped node',
    harmless: 'Only writes new files.',
    options: [
      ...toOptions,
      { flags: '--data <dir>', summary: 'data directory of the stopped node (RINGPOST_DATA)' },
      configOptions[0]!,
      { flags: '--set <key=value>', summary: 'override a configuration key; repeatable', isRepeatable: true },
      progressOption,
      { flags: '--json', summary: 'print JSON for scripts' },
    ],
    ...help.salvage,
    needs: 'nothing',
    run: async (cli, input) =>
      (await import('./backup-salvage.ts')).runSalvage(
        cli,
        input,
        await program.loadServer(),
        await program.loadReader(),
      ),
  },
  {
    name: 'backup verify',
    permission: backupPermission,
    summary: 'Check a target, and prove that a backup can be restored',
    options: [
      ...readOptions,
      ...help.secondOptions,
      {
        flags: '--scratch <dir>',
        summary: 'where to restore; needs space for all data (default: TMPDIR or /var/tmp)',
      },
    ],
    ...help.verify,
    needs: 'node',
    run: async (cli, input) =>
      (await import('./backup-verify.ts')).runVerify(
        cli,
        input,
        await program.loadServer(),
        await program.loadRestorer(),
      ),
  },
  {
    name: 'restore',
    permission: 'node.run',
    summary: 'Create a single-node cluster from a backup without starting it',
    harmless: 'Creates or starts a node, and overwrites no store.',
    options: [
      ...readOptions,
      atOption,
      ...help.exactOptions,
      { flags: '--data <dir>', summary: 'empty data directory of the node; created if missing (RINGPOST_DATA)' },
      { flags: '--node <name>', summary: 'permanent name of the node (default: n1)' },
      ...help.rehearsalOptions,
      configOptions[0]!,
      { flags: '--set <key=value>', summary: 'override a configuration key; repeatable', isRepeatable: true },
      { flags: '--json', summary: 'print JSON for scripts' },
    ],
    ...help.restore,
    needs: 'nothing',
    run: async (cli, input) =>
      (await import('./backup-restore.ts')).runRestore(
        cli,
        input,
        await program.loadServer(),
        await program.loadRestorer(),
      ),
  },
];
