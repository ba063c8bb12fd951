/** The parts of this program that the backup commands load when they run. On a library node, too, they can read a server's backup. */
import { type OfflineCommands, offlineCommands } from '../cluster/node/offline-commands.ts';

export const backupProgram: OfflineCommands = offlineCommands(
  async () => (await import('../actors/admin/store/backup/server.ts')).mailServer,
  async () => (await import('./offline-program.ts')).offlineProgram,
);
