/** The admin socket of a library node. It runs on the thread of the node, and loads the endpoints when a request needs them. */
import type { AdminRow, EndpointContext } from '../runtime/admin/admin-row.ts';
import { adminSocketPath } from '../runtime/admin/admin-socket.ts';
import { type AdminSocket, serveAdminSocket } from '../runtime/admin/socket-server.ts';
import { markEmbedded } from '../runtime/base/embedding.ts';
import type { Logger } from '../runtime/observe/logger.ts';
import type { LibraryConfig } from './config.ts';

markEmbedded();

/** A request loads these in order, until one has its endpoint. `command/command-lists.ts` lists the commands that call them. */
const endpointTables: readonly ((config: LibraryConfig) => Promise<readonly AdminRow[]>)[] = [
  async () => (await import('../cluster/admin/endpoints.ts')).endpoints,
  async () => [(await import('../runtime/admin/status.ts')).runtimeStatus],
  async () => (await import('../runtime/admin/dead-letters.ts')).deadLettersAdmin,
  async () => (await import('../runtime/admin/clock.ts')).clockAdmin,
  async () => (await import('../runtime/admin/store/store.ts')).storeAdmin,
  async () => (await import('../runtime/admin/store/verify.ts')).runtimeVerifyAdmin,
  async () => (await import('../runtime/admin/backup.ts')).cutEndpoints,
  async () => (await import('./operations/actor-commands.ts')).actorsAdmin,
  async (config) => await (await import('./operations/backups.ts')).backupEndpoints(config),
];

export interface AdminOptions extends Omit<EndpointContext, 'principal'> {
  readonly config: LibraryConfig;
  readonly log: Pick<Logger, 'error'>;
}

/** @throws {OperationError} `alreadyRunning`, `socketPathTooLong` */
export function serveAdmin({ config, log, core, clock, random }: AdminOptions): Promise<AdminSocket> {
  const context: EndpointContext = { core, clock, random, principal: { kind: 'operator', id: 'local' } };
  return serveAdminSocket({
    socketPath: adminSocketPath(config.data),
    clock,
    random,
    bug: (what, err) => log.error({ err }, what),
    async endpoint(name) {
      for (const load of endpointTables) {
        const row = (await load(config)).find((each) => each.name === name);
        if (row !== undefined) return { row, run: (args, upload) => row.handle(context, args, upload) };
      }
      return undefined;
    },
  });
}
