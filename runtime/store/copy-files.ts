/**
 * The files of a compacted copy of the store: `store.lmdb.compacting` and its reader table.
 *
 * The copy becomes the store by one rename. Under its own name it is never read, so it may be deleted at any time.
 */
import { chmodSync, chownSync, lstatSync, renameSync, rmSync, statSync } from 'node:fs';
import { type FileHandle, open, rm, truncate } from 'node:fs/promises';
import { dirname } from 'node:path';

export const copyPathOf = (storePath: string): string => `${storePath}.compacting`;
const readerTableOf = (path: string): string => `${path}-lock`;

export const isLink = (path: string): boolean => lstatSync(path).isSymbolicLink();

/** Removes what a crash during a compaction left behind. The data directory must be locked. */
export function removeUnfinishedCopy(storePath: string): void {
  const copy = copyPathOf(storePath);
  for (const path of [copy, readerTableOf(copy)]) rmSync(path, { force: true });
}

/** Removes a copy that was closed, without blocking the event loop. */
export async function discardCopy(storePath: string): Promise<void> {
  const copy = copyPathOf(storePath);
  // LMDB keeps a file open after a failed commit, so removing its name would not free the space.
  await truncate(copy).catch(() => undefined);
  for (const path of [copy, readerTableOf(copy)]) await rm(path, { force: true });
}

/** Gives the copy the owner and mode of the store, so that the node can still open it after a compaction by root. */
export function inheritOwner(storePath: string): void {
  const { uid, gid, mode } = statSync(storePath);
  const copy = copyPathOf(storePath);
  for (const path of [copy, readerTableOf(copy)]) {
    if (statSync(path).uid !== uid) chownSync(path, uid, gid);
    chmodSync(path, mode);
  }
}

/** The last close of a deleted file frees its blocks, which can take seconds. Closing this handle does it off the event loop. */
export function keepOpen(path: string): Promise<FileHandle> {
  return open(path, 'r');
}

/** Flushes the copy's owner and mode, which LMDB's `fdatasync` does not cover. */
export const syncCopy = (storePath: string): Promise<void> => sync(copyPathOf(storePath));

/** Atomically replaces the store. If it throws, nothing has changed. */
export function renameCopy(storePath: string): void {
  renameSync(copyPathOf(storePath), storePath);
}

/** Makes the rename durable. A crash between the two renames is harmless: LMDB resets a reader table that is not in use. */
export async function confirmRename(storePath: string): Promise<void> {
  renameSync(readerTableOf(copyPathOf(storePath)), readerTableOf(storePath));
  await sync(dirname(storePath));
}

async function sync(path: string): Promise<void> {
  const file = await open(path, 'r');
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
