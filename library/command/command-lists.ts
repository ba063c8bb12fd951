/** The commands for a library node, in both packages. `library/admin.ts` lists the endpoints that they call. */
import type { OfflineCommands } from '../../cluster/node/offline-commands.ts';
import type { CliRow } from '../../runtime/cli/cli-row.ts';

/** A command line loads these in order, until one has its command. */
export const commandLists: readonly ((offline: OfflineCommands) => Promise<readonly CliRow[]>)[] = [
  async () => [(await import('../../runtime/admin/status.ts')).runtimeStatusCli],
  async () => (await import('../../cluster/admin/cli/cluster-rows.ts')).clusterRows,
  async () => [(await import('../../cluster/admin/cli/token-row.ts')).embeddedTokenRow],
  async () => (await import('../../runtime/admin/dead-letters.ts')).deadLettersCli,
  async () => (await import('../operations/actor-commands.ts')).actorsCli,
  async () => (await import('../../cluster/admin/cli/member-rows.ts')).memberRows,
  async () => (await import('../../cluster/admin/cli/copies-rows.ts')).copiesRows,
  async () => (await import('../../cluster/admin/standby/standby-rows.ts')).standbyRows,
  async () => [(await import('../../cluster/admin/rebuild/rebuild-row.ts')).rebuildRow],
  async () => [(await import('../../cluster/admin/cli/promote-row.ts')).promoteRow()],
  async ({ loadForker }) => [(await import('../../cluster/admin/cli/fork-row.ts')).forkRow(loadForker)],
  async () => (await import('../../runtime/admin/clock.ts')).clockCli(),
  async () => (await import('../../runtime/admin/store/store.ts')).storeCli,
  async () => [(await import('../../runtime/admin/store/verify.ts')).runtimeVerifyCli],
  async () => [(await import('../../runtime/admin/store/keygen.ts')).storeKeygenCli],
  async (offline) => {
    const { backupCli } = await import('../../runtime/backup/commands/backup-cli.ts');
    const { libraryHelp } = await import('../../runtime/backup/commands/library-help.ts');
    return backupCli(offline, libraryHelp);
  },
];
