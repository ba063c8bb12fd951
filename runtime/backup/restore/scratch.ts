/**
 * The scratch directory of `backup verify`. It contains mail and keys, so only its owner can read it.
 *
 * A run locks its directory. One that is not locked belongs to a run that was killed, and the next run removes it.
 */
import { lstatSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { OperationError } from '../../base/errors.ts';
import { lockDirectory } from '../../store/directory-lock.ts';
import { scratchUnusable } from './codes.ts';

const prefix = 'ringpost-verify-';
const ownName = new RegExp(`^${prefix}[A-Za-z0-9]{6}$`);

/** Calls `use` with a path below `parent` that does not exist yet, and removes it afterwards. @throws {OperationError} */
export async function withScratch<Result>(parent: string, use: (path: string) => Promise<Result>): Promise<Result> {
  const path = create(resolve(parent));
  const lock = lockDirectory(path);
  try {
    return await use(join(path, 'data'));
  } finally {
    rmSync(path, { recursive: true, force: true });
    lock.release();
  }
}

function create(parent: string): string {
  try {
    if (lstatSync(parent, { throwIfNoEntry: false }) === undefined) mkdirSync(parent, { mode: 0o700 });
    for (const name of readdirSync(parent)) if (ownName.test(name)) removeIfAbandoned(join(parent, name));
    return mkdtempSync(join(parent, prefix));
  } catch (cause) {
    throw scratchUnusable(parent, cause);
  }
}

function removeIfAbandoned(path: string): void {
  const facts = lstatSync(path, { throwIfNoEntry: false });
  // The parent may be shared with other users.
  if (facts?.isDirectory() !== true || facts.uid !== process.getuid?.()) return;
  // A run locks its directory before it restores into it. Until then, the directory is not abandoned although it is not locked.
  if (!readdirSync(path).includes('data')) return;
  try {
    const lock = lockDirectory(path);
    rmSync(path, { recursive: true, force: true });
    lock.release();
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
  }
}
