/**
 * The backup schedule actor: it decides when a job is due, leases it to one node, and records the latest backup and verified restore.
 * There is one, with the key `cluster`. Nodes without the backup feature do not know it.
 */
import { type ActorRef, defineActor } from '../../runtime/actor/actor.ts';

export { formatKeepPolicy, parseKeepPolicy } from './keep-policy.ts';

export interface BackupRecord {
  /** The `location` of the object store. */
  readonly target: string;
  readonly id: string;
  readonly startedMs: number;
  readonly finishedMs: number;
}

export interface VerifyRecord {
  /** The `location` of the object store. */
  readonly target: string;
  /** The backup that was restored. */
  readonly id: string;
  readonly finishedMs: number;
}

export type ScheduleCommand =
  /** Sent for every complete backup, manual or scheduled. */
  | { readonly kind: 'recordBackup'; readonly backup: BackupRecord }
  /** Sent for every test restore that found no damage, manual or scheduled. */
  | { readonly kind: 'recordVerify'; readonly verify: VerifyRecord };

export interface ScheduleAnswers {
  recordBackup: Record<string, never>;
  recordVerify: Record<string, never>;
}

export interface ScheduleProtocol {
  command: ScheduleCommand;
  query: never;
  notice: never;
  answers: ScheduleAnswers;
}

export const backupSchedule: ActorRef<ScheduleProtocol> =
  defineActor<ScheduleProtocol>('backup-schedule').ref('cluster');
