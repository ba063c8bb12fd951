/** Runs the server's backup schedule on a library node, with the configuration of the node in place of cluster-wide settings. */
import { hash } from 'node:crypto';
import { readMembership } from '../../cluster/identity/identity-files.ts';
import { viewOf } from '../../cluster/node/backup-view.ts';
import type { ActorRef } from '../../runtime/actor/actor.ts';
import type { AdminRow } from '../../runtime/admin/admin-row.ts';
import { discardWarning } from '../../runtime/backup/schedule/keep-policy.ts';
import type { ScheduleProtocol } from '../../runtime/backup/schedule/protocol.ts';
import { ScheduleService } from '../../runtime/backup/schedule/service.ts';
import { requireFeature } from '../../runtime/node/feature-check.ts';
import type { FeatureFlag } from '../../runtime/node/feature-flags.ts';
import type { Service } from '../../runtime/node/service.ts';
import type { LibraryConfig } from '../config.ts';
import { backupSchedule, type OperatedNode } from './services.ts';

const since: FeatureFlag = '0.3.0';

/** Each target has its own actor. With one actor, nodes with different targets would cancel each other's jobs during a deployment. */
const scheduleOf = ({ backup }: LibraryConfig): ActorRef<ScheduleProtocol> => ({
  kind: backupSchedule.kind,
  key: hash('sha256', `${backup.s3.endpoint} ${backup.target}`, 'base64url'),
});

function settingsOf({ backup: { s3, ...backup } }: LibraryConfig): (readonly [string, string])[] {
  if (backup.target === '') return [];

  const under = (prefix: string, values: Record<string, string | number>) =>
    Object.entries(values).map(([name, value]) => [prefix + name, String(value)] as const);
  return [...under('backup.', backup), ...under('backup.s3.', { ...s3, secretKey: s3.secretKey.reveal() })];
}

export async function backupService({ config, clock, log, map }: OperatedNode): Promise<Service> {
  const warning = discardWarning('backup.', config.backup.every, config.backup.keep);
  if (warning !== null) log.warn({}, warning);

  const service = new ScheduleService(
    {
      node: config.node.id,
      isWitness: (await readMembership(config.data))?.isWitness === true,
      dataDirectory: config.data,
      // A job must not preload the application's modules or open its debugger port.
      variables: { NODE_OPTIONS: '' },
      clock,
      log,
      cluster: () => viewOf(map(), since),
    },
    () => scheduleOf(config),
  );
  service.settingsChanged(Object.fromEntries(settingsOf(config).map(([key, value]) => [key, { value }])));
  return service;
}

/** The endpoints from which a backup command, scheduled or manual, gets its defaults, and to which it reports its success. */
export async function backupEndpoints(config: LibraryConfig): Promise<readonly AdminRow[]> {
  const { originEndpoints, recordEndpoints, settingsEndpoint } = await import('../../runtime/admin/backup-schedule.ts');
  return [
    settingsEndpoint(() => Promise.resolve(Object.fromEntries(settingsOf(config)))),
    ...originEndpoints(backupSchedule.kind),
    ...recordEndpoints(async (_which, core) => {
      await requireFeature({ core }, since);
      return scheduleOf(config);
    }),
  ];
}
