/** The errors of a backup's cut. */
import { type OperationError, refused, tryLater } from '../../base/errors.ts';
import type { EndReason } from './cut-rows.ts';
import { leaseMs } from './protocol.ts';

export const cutInUse = (cutId: string): OperationError =>
  refused('cutInUse', {
    problem: `Another backup (${cutId}) is reading this cluster.`,
    fix: `wait until it has finished. If it was killed, try again in ${leaseMs / 60_000} minutes.`,
  });

export const cutInterrupted = (shard: number): OperationError =>
  tryLater('cutInterrupted', {
    problem: `The start of the backup was interrupted at shard ${shard}.`,
    fix: 'check "ringpost status", then run the backup again.',
  });

export const cutBusy = (shard: number): OperationError =>
  tryLater('cutBusy', {
    problem: `Shard ${shard} is saving a large change for the backup.`,
    fix: 'try again shortly.',
  });

const runAgain = 'run the backup again.';
const endings: Readonly<Record<EndReason, readonly [cause: string, fix: string]>> = {
  ended: ['it was ended, or another backup took over', runAgain],
  expired: [`the backup did not renew it for ${leaseMs / 60_000} minutes`, runAgain],
  lowDisk: ['a disk is nearly full, and deleted data must free its space', `free disk space, then ${runAgain}`],
  tooLarge: ['a change was too large to keep its previous state', runAgain],
  interrupted: ['a failover or a recovery interrupted it', runAgain],
  corrupt: ['stored data failed its checksum', `check the node's log and its disk, then ${runAgain}`],
};

export function cutLost(shard: number, reason: EndReason): OperationError {
  const [cause, fix] = endings[reason];
  return refused('cutLost', { problem: `The backup's view of shard ${shard} is no longer available: ${cause}.`, fix });
}

export const badCutRequest = (what: string): OperationError =>
  refused('badArgument', `The argument "${what}" is missing or malformed.`);
