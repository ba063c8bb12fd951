/** The errors of `ringpost restore` and `ringpost backup verify`. */
import { type OperationError, refused } from '../../base/errors.ts';
import { formatSize } from '../../base/sizes.ts';

const namesShown = 3;

export function restoreDirectoryNotEmpty(path: string, names: readonly string[]): OperationError {
  const more = names.length > namesShown ? ` and ${names.length - namesShown} more` : '';
  return refused('restoreDirectoryNotEmpty', {
    problem: `Cannot restore into ${path}: it is not empty (${names.slice(0, namesShown).join(', ')}${more}).`,
    fix: 'name an empty or new directory with --data DIR, or move the contents of this one aside.',
  });
}

export function restoreNeedsSpace(path: string, neededBytes: number, freeBytes: number): OperationError {
  return refused('restoreNeedsSpace', {
    problem: `The restore needs about ${formatSize(neededBytes)} in ${path}, but only ${formatSize(freeBytes)} is free.`,
    fix: 'free up space, or name a directory on a larger disk: --data DIR for a restore, --scratch DIR for "backup verify".',
  });
}

export function restoreNeedsNewerVersion(id: string, version: string, features: readonly string[]): OperationError {
  return refused('restoreNeedsNewerVersion', {
    problem: `Backup ${id} needs features that this version of Ringpost lacks: ${features.join(', ')}.`,
    fix: `use version ${version}, which made the backup, or a later one.`,
  });
}

export function restoreWriteFailed(path: string, cause: unknown): OperationError {
  const problem = `Cannot write the restored data to ${path}: ${cause instanceof Error ? cause.message : String(cause)}.`;
  return refused('restoreWriteFailed', { problem, fix: 'check the disk, then run the command again.' }, cause);
}

export function verifyFailed(id: string, location: string): OperationError {
  return refused('verifyFailed', {
    problem: `The verification of backup ${id} at ${location} failed.`,
    fix: 'check the storage of the target, then run "ringpost backup create", which stores damaged data again.',
  });
}

export function scratchUnusable(path: string, cause: unknown): OperationError {
  const problem = `Cannot use ${path} for scratch data: ${cause instanceof Error ? cause.message : String(cause)}.`;
  return refused('scratchUnusable', { problem, fix: 'name a writable directory with --scratch DIR.' }, cause);
}

export function settingAtRestore(key: string): OperationError {
  return refused('settingAtRestore', {
    problem: `${key} is a cluster-wide setting, and a restore takes those from the backup.`,
    fix: `leave it out, and run "ringpost set ${key} VALUE" after the node has started.`,
  });
}
