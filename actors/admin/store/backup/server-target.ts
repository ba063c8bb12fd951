/** Opens a target with the backups of the mail server, for the commands that read mail from one. */
import type { TargetServer } from '../../../../runtime/backup/commands/server.ts';
import { type OpenedTarget, openTarget } from '../../../../runtime/backup/commands/target-options.ts';
import { type OperationError, refused } from '../../../../runtime/base/errors.ts';
import type { Cli } from '../../../../runtime/cli/cli-row.ts';
import type { Input } from '../../../../runtime/cli/input.ts';
import { backupSettings } from './backup-admin.ts';

const backupOfLibrary = (location: string): OperationError =>
  refused('backupOfLibrary', {
    problem: `${location} holds the backups of a program that uses ringpost/runtime, not those of a mail server.`,
    fix: 'name the target of the mail server. To restore the program\'s data, run "ringpost restore --from TARGET --data DIR".',
  });

export const targetServer: TargetServer = {
  settingsEndpoint: backupSettings,
  async isRehearsal(node) {
    const { whoami } = await import('../../endpoints/whoami.ts');
    return (await node.call(whoami, {})).isRehearsal === true;
  },
  backupOfLibrary,
};

export const openServerTarget = (cli: Cli, input: Input): Promise<OpenedTarget> =>
  openTarget(cli, input, 'from', { server: targetServer });
