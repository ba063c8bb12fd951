/** The errors of the backup commands. */
import { OperationError, problemOf, refused, tryLater } from '../../base/errors.ts';
import { wrongUsage } from '../../cli/codes.ts';

export const noTarget = (flag: string, reason: string): OperationError =>
  wrongUsage({
    problem: `No backup target is given, and ${reason}.`,
    fix: `add --${flag} DIRECTORY or --${flag} s3://bucket/prefix.`,
  });

export const keyFileUnreadable = (path: string, cause: unknown): OperationError =>
  refused(
    'backupKeyUnreadable',
    {
      problem: `Cannot read the backup key: ${cause instanceof OperationError ? problemOf(cause.data).replace(/\.$/, '') : path}.`,
      fix: 'copy the key file to this machine, or name it with --key-file. For a new target, create a key with "ringpost backup keygen FILE".',
    },
    cause,
  );

export const keyFileExists = (path: string): OperationError =>
  refused('backupKeyExists', {
    problem: `${path} already exists. Replacing a key would make the backups that use it unreadable.`,
    fix: 'keep using this key, or choose another file name.',
  });

export type Interruptible = 'backup' | 'library backup' | 'restore' | 'fork' | 'verification';

const afterInterruption: Readonly<Record<Interruptible, string>> = {
  backup: 'It reuses the message bodies that reached the target.',
  'library backup': 'Earlier backups are unchanged.',
  restore: 'The data directory cannot be started until it has finished.',
  fork: 'The data directory is unchanged.',
  verification: 'The backup is unchanged.',
};

export const interrupted = (work: Interruptible, signal: string): OperationError =>
  tryLater('backupInterrupted', {
    problem: `The ${work} was stopped by ${signal} before it finished.`,
    fix: `run the same command again. ${afterInterruption[work]}`,
  });

export const incomplete = (id: string): OperationError =>
  refused('backupIncomplete', {
    problem: `Backup ${id} was written and can be restored, but it lacks the listed data, which the cluster could not supply.`,
    fix: 'check "ringpost status", start any node that is down, and back up again. Keep older backups: they may have the data.',
  });

export const targetShared = (location: string, id: string): OperationError =>
  refused('backupTargetShared', {
    problem: `Another copy of this cluster has made backups at ${location}, such as ${id}, so none are removed.`,
    fix: 'stop and discard all copies but one, such as cloned machines. Then run "ringpost backup prune --claim" on the one that remains.',
  });

export const manifestsDamaged = (location: string): OperationError =>
  refused('backupDamaged', {
    problem: `Some backups at ${location} cannot be read. The listed backups have intact manifests.`,
    fix: 'run "ringpost backup verify" to check the target, and "ringpost backup create" to make a new backup.',
  });
