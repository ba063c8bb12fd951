/** The endpoints that connect the backup commands with the schedule. The server and the library each supply their own storage. */
import { z } from 'zod';
import type { ActorRef } from '../actor/actor.ts';
import { originsMax } from '../backup/schedule/origins.ts';
import type { ScheduleProtocol, TargetName } from '../backup/schedule/protocol.ts';
import { requireFeature } from '../node/feature-check.ts';
import type { FeatureFlag } from '../node/feature-flags.ts';
import type { CoreApi } from '../threads/core-api.ts';
import { adminRow } from './admin-row.ts';

const permission = 'backup.run';
const timeoutMs = 10_000;
const recordFields = {
  target: z.string().min(1).max(4_096),
  id: z.string().max(200),
  finishedMs: z.number().nonnegative(),
  isSecond: z.boolean().optional(),
};

export const settingsEndpoint = (
  read: (core: CoreApi, timeoutMs: number) => Promise<Readonly<Record<string, string>>>,
) =>
  adminRow({
    name: 'backup-settings',
    permission,
    summary: 'Read the backup settings, including the credentials of the target',
    harmless: 'Only reads the store for a backup.',
    args: z.strictObject({ timeoutMs: z.int().min(1).max(60_000) }),
    run: ({ core }, args) => read(core, args.timeoutMs),
  });

/** @param kind of the schedule actor. One actor serves all targets, because a target can have several names. */
export function originEndpoints(kind: string) {
  const since: FeatureFlag = '0.4.0';
  const actor: ActorRef<ScheduleProtocol> = { kind, key: 'origins' };
  const ids = z.array(z.string().max(40)).max(originsMax + 1);

  const record = adminRow({
    name: 'backup-record-origins',
    permission,
    summary: 'Record which backups this cluster makes, and which a copy of it has made',
    harmless: 'Only records the IDs of backups.',
    args: z.strictObject({ own: ids, others: ids }),
    async run({ core, principal }, added) {
      await requireFeature({ core }, since);
      await core.ask(actor, { kind: 'recordOrigins', ...added }, { principal, timeoutMs });
      return {};
    },
  });

  const read = adminRow({
    name: 'backup-origins',
    permission,
    summary: 'Read which backups this cluster has made',
    harmless: 'Only reads the IDs of backups.',
    args: z.strictObject({}),
    async run({ core, principal }) {
      await requireFeature({ core }, since);
      return await core.query(actor, { kind: 'origins' }, { principal, timeoutMs });
    },
  });

  return [
    { ...record, since },
    { ...read, since },
  ] as const;
}

export function recordEndpoints(scheduleOf: (which: TargetName, core: CoreApi) => Promise<ActorRef<ScheduleProtocol>>) {
  const backupRecord = adminRow({
    name: 'backup-record',
    permission,
    summary: 'Record a complete backup',
    harmless: 'Only records a result.',
    args: z.strictObject({ ...recordFields, startedMs: z.number().nonnegative(), isEncrypted: z.boolean().optional() }),
    async run({ core, principal }, { isSecond, ...backup }) {
      await core.ask(
        await scheduleOf(isSecond === true ? 'second' : 'first', core),
        { kind: 'recordBackup', backup },
        { principal, timeoutMs },
      );
      return {};
    },
  });

  const verifyRecord = adminRow({
    name: 'backup-record-verify',
    permission,
    summary: 'Record a verified restore',
    harmless: 'Only records a result.',
    args: z.strictObject(recordFields),
    async run({ core, principal }, { isSecond, ...verify }) {
      await core.ask(
        await scheduleOf(isSecond === true ? 'second' : 'first', core),
        { kind: 'recordVerify', verify },
        { principal, timeoutMs },
      );
      return {};
    },
  });

  return [backupRecord, verifyRecord] as const;
}
