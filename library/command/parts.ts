/** The parts of the command `ringpost-runtime` that stand in for those of the server, whose nodes and backups it refuses. */
import { type OfflineCommands, offlineCommands } from '../../cluster/node/offline-commands.ts';
import type { OfflineProgram } from '../../cluster/node/offline-program.ts';
import type { Server } from '../../runtime/backup/commands/server.ts';
import { type OperationError, refused } from '../../runtime/base/errors.ts';
import { type ConfigSchema, schemaOfParts } from '../../runtime/config/load.ts';
import type { ConfigOf } from '../../runtime/config/schema.ts';
import { httpClientConfig } from '../../runtime/http/config.ts';
import { logConfig, tlsConfig } from '../../runtime/node/config.ts';
import { s3Config } from '../../runtime/objects/s3/config.ts';
import { parts } from '../config.ts';

const commandParts = [...parts, tlsConfig, logConfig, httpClientConfig, s3Config] as const;

export const configSchema: ConfigSchema<ConfigOf<typeof commandParts>> = schemaOfParts(commandParts);

export const needsServerPackage = (what: string): OperationError =>
  refused('needsServerPackage', {
    problem: `${what} belongs to a Ringpost server, and this command manages only the nodes that startNode runs.`,
    fix: 'use the command that was installed with the server.',
  });

export const offline: OfflineCommands = offlineCommands(loadServer, loadProgram);

async function loadServer(): Promise<Server> {
  const { settingsEndpoint } = await import('../../runtime/admin/backup-schedule.ts');
  const { libraryApplication, libraryRestoreIncomplete } = await import(
    '../../runtime/backup/commands/library-application.ts'
  );
  const { parseTimeOption } = await import('../../runtime/cli/time-option.ts');
  return {
    settingsEndpoint: settingsEndpoint(refuse),
    isRehearsal: refuse,
    backupOfLibrary: needsServerPackage,
    // An empty target counts as that of a server, so the refusal waits until a backup is restored.
    application: { ...libraryApplication, listedTopics: [] },
    parseTime: parseTimeOption,
    bodiesOf: () => ({ locateBodies: refuse, readPlaces: refuse, readBodies: refuse }),
    restoreIncomplete: libraryRestoreIncomplete,
  };
}

/** Stands for each step that only the data of a server needs. */
function refuse(): never {
  throw needsServerPackage('This data');
}

async function loadProgram(): Promise<OfflineProgram> {
  const { featuresOfProgram } = await import('../../cluster/membership/metadata/features.ts');
  const { systemKinds } = await import('../node-run.ts');
  return { configSchema, features: featuresOfProgram(systemKinds), nodeSources: (sources) => sources, server: refuse };
}
