/**
 * The operating errors of the store and the data directory.
 *
 * Corrupt rows are reported by `codec/row.ts`, because only the reader of a row knows what the corruption affects.
 */
import { type OperationError, refused, tryLater } from '../base/errors.ts';
import type { Application } from './data-header-file.ts';
import { formatSize } from '../base/sizes.ts';

const reasonOf = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

/** A commit failed. The store accepts no more writes, and the node must stop. The cause goes to the log. */
export function storeFailed(cause: unknown): OperationError {
  const problem = 'A write to disk failed, so the node is stopping.';
  return tryLater('storeFailed', { problem, fix: 'check the disk, then start the node again.' }, cause);
}

export function storeClosed(): OperationError {
  return tryLater('storeClosed', 'The store is closed because the node is stopping.');
}

/** LMDB refused to open a file that passed our own checks. */
export function storeNotOpened(path: string, cause: unknown): OperationError {
  const problem = `Cannot open the store ${path}: ${reasonOf(cause)}.`;
  return refused(
    'storeNotOpened',
    {
      problem,
      fix: 'check the disk and the permissions of the file. If it is damaged and no other node holds replicas, restore a backup with "ringpost restore".',
    },
    cause,
  );
}

/** @param holder the holder's description of itself, e.g. `process 4711 on mx1` */
export function dataDirectoryInUse(path: string, holder: string): OperationError {
  return refused('dataDirectoryInUse', {
    problem: `The data directory ${path} is in use by ${holder}.`,
    fix: 'stop that node first, or give this node its own data directory.',
  });
}

export function dataDirectoryUnusable(path: string, what: string, cause?: unknown): OperationError {
  const reason = cause === undefined ? what : `${what}: ${reasonOf(cause)}`;
  const problem = `The data directory ${path} cannot be used: ${reason}.`;
  const fix = 'give this user write access to it, or choose another directory with --data DIR.';
  return refused('dataDirectoryUnusable', { problem, fix }, cause);
}

/** The directory holds no node, and the caller did not ask to create one. */
export function dataDirectoryEmpty(path: string): OperationError {
  return refused('dataDirectoryEmpty', {
    problem: `${path} does not contain a node.`,
    fix: 'correct the path, or create a node with "ringpost init" or "ringpost join".',
  });
}

export function restoreUnfinished(path: string): OperationError {
  return refused('restoreUnfinished', {
    problem: `${path} contains a restore that did not finish.`,
    fix: `run "ringpost restore --from TARGET --data ${path}" again, or delete the contents of the directory.`,
  });
}

export function forkUnfinished(path: string): OperationError {
  return refused('forkUnfinished', {
    problem: `"ringpost cluster fork" was interrupted while it exchanged the files in ${path}.`,
    fix: 'run the same command again.',
  });
}

/** Peers reject a node that has lost writes it acknowledged, so a cluster member cannot be restored from a backup. */
const rebuild =
  'if other nodes hold replicas, move the data directory aside and join with a new node name ("ringpost token create" shows how). ' +
  'Otherwise restore a backup into an empty directory with "ringpost restore".';

/** Part of the node's data is missing. */
export function dataMissing(path: string, what: string): OperationError {
  const problem = `The node cannot start because its data in ${path} is incomplete: ${what}.`;
  return refused('dataMissing', { problem, fix: rebuild });
}

export function dataFileDamaged(path: string, what: string): OperationError {
  return refused('dataFileDamaged', { problem: `${path} is damaged: ${what}.`, fix: rebuild });
}

/** The data is intact, but belongs to another node or program. */
export function dataForeign(path: string, what: string): OperationError {
  return refused('dataForeign', {
    problem: `${path} does not belong to this node: ${what}.`,
    fix: 'correct the path or the node name.',
  });
}

export function dataOfOtherApplication(path: string, owner: Application): OperationError {
  const program = owner === 'server' ? 'the Ringpost server' : 'a program that imports ringpost/runtime';
  return refused('dataForeign', {
    problem: `${path} is the data directory of ${program}.`,
    fix: 'use another directory, or start this one with the program that created it.',
  });
}

const runNewer = 'run that version or a later one.';

export function dataTooNew(path: string, what: string): OperationError {
  return refused('dataTooNew', { problem: `${path} was written by a newer version: ${what}.`, fix: runNewer });
}

/** The body is stored in a format that this version does not support. */
export function bodyUnreadable(hash: string): OperationError {
  return refused('bodyUnreadable', { problem: `Message body ${hash} was stored by a newer version.`, fix: runNewer });
}

const addSpace = 'free up space on that file system or enlarge it, then run "ringpost store compact" again.';

export function compactionNeedsSpace(path: string, neededBytes: number, freeBytes: number): OperationError {
  return refused('compactionNeedsSpace', {
    problem: `Compacting ${path} needs ${formatSize(neededBytes)} of free space, but only ${formatSize(freeBytes)} is free.`,
    fix: `delete more data, or ${addSpace}`,
  });
}

export function compactionOutOfSpace(path: string, freeBytes: number): OperationError {
  return refused('compactionOutOfSpace', {
    problem: `The compaction of ${path} was abandoned because free space fell to ${formatSize(freeBytes)}. The store is unchanged.`,
    fix: addSpace,
  });
}

export function compactionRunning(path: string): OperationError {
  return tryLater('compactionRunning', {
    problem: `${path} is already being compacted.`,
    fix: 'wait for it to end. "ringpost store compact --wait" shows its progress.',
  });
}

export function compactionInterrupted(): OperationError {
  return tryLater('compactionInterrupted', {
    problem: 'The node stopped during the compaction. No data was lost.',
    fix: 'run "ringpost store compact" again.',
  });
}

export function compactionFailed(path: string, cause: unknown): OperationError {
  const problem = `Cannot compact ${path}: ${reasonOf(cause)}. No data was lost.`;
  const fix = 'check the disk and the permissions of the data directory, then run "ringpost store compact" again.';
  return refused('compactionFailed', { problem, fix }, cause);
}

/** Renaming the copy over a link would move the store to the file system of the link. */
export function storeIsLink(path: string): OperationError {
  return refused('storeIsLink', {
    problem: `Cannot compact ${path}: it is a symbolic link.`,
    fix: 'stop the node, and move the whole data directory to the disk that holds the file.',
  });
}

/** The directory is locked, but no node answers on its admin socket. */
export function storeBusy(path: string): OperationError {
  return tryLater('storeBusy', {
    problem: `The store in ${path} is in use by another compaction, or by a node that is starting or stopping.`,
    fix: 'wait for that to end, then try again.',
  });
}
