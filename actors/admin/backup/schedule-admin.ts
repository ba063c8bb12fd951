/** Records finished backups and verified restores in the cluster, for the status, the metrics and the schedule. */
import { z } from 'zod';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { Cli } from '../../../runtime/cli/cli-row.ts';
import { type BackupRecord, backupSchedule, type VerifyRecord } from '../../operations/backup/protocol.ts';
import { adminRow } from '../admin-context.ts';

const permission = 'backup.run';
const timeoutMs = 10_000;
const recordFields = {
  target: z.string().min(1).max(4_096),
  id: z.string().max(200),
  finishedMs: z.number().nonnegative(),
};

const backupRecord = adminRow({
  name: 'backup-record',
  permission,
  summary: 'Record a complete backup',
  args: z.strictObject({ ...recordFields, startedMs: z.number().nonnegative() }),
  async run({ core, principal }, backup) {
    await core.ask(backupSchedule, { kind: 'recordBackup', backup }, { principal, timeoutMs });
    return {};
  },
});

const verifyRecord = adminRow({
  name: 'backup-record-verify',
  permission,
  summary: 'Record a verified restore',
  args: z.strictObject(recordFields),
  async run({ core, principal }, verify) {
    await core.ask(backupSchedule, { kind: 'recordVerify', verify }, { principal, timeoutMs });
    return {};
  },
});

export const scheduleAdmin = [backupRecord, verifyRecord];

export function recordBackup(cli: Cli, { target, id, startedMs, finishedMs }: BackupRecord): Promise<void> {
  return withoutFailing(cli, () => cli.node.call(backupRecord, { target, id, startedMs, finishedMs }));
}

export function recordVerify(cli: Cli, { target, id }: Omit<VerifyRecord, 'finishedMs'>): Promise<void> {
  return withoutFailing(cli, () => cli.node.call(verifyRecord, { target, id, finishedMs: cli.clock.nowMs() }));
}

/** The work itself has succeeded, and a test restore needs no running node. */
async function withoutFailing(cli: Cli, record: () => Promise<unknown>): Promise<void> {
  try {
    await record();
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    if (!cli.isJson) cli.note(`The result was not recorded for "ringpost status" (${error.code}).`);
  }
}
