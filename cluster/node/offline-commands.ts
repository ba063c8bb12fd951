/** Connects the backup commands and `cluster fork` with a program. Each part loads when its command runs. */
import type { BackupProgram } from '../../runtime/backup/commands/backup-cli.ts';
import type { Forker } from '../admin/cli/fork-row.ts';
import type { OfflineProgram } from './offline-program.ts';

export interface OfflineCommands extends BackupProgram {
  readonly loadForker: () => Promise<Forker>;
}

export const offlineCommands = (
  loadServer: BackupProgram['loadServer'],
  loadProgram: () => Promise<OfflineProgram>,
): OfflineCommands => ({
  loadServer,
  loadRestorer: async () => (await import('./restore-node.ts')).nodeRestorer(await loadProgram()),
  loadReader: async () => (await import('./stopped-node.ts')).stoppedNodeReader(await loadProgram()),
  loadForker: async () => (await import('./fork-node.ts')).forker(await loadProgram()),
});
