/** Turns a file system failure that an operator can fix into an error with a remedy, so that it does not end in a stack trace. */
import { type OperationError, refused } from '../base/errors.ts';

const permissions = [
  'permission denied',
  'run the command as the owner of the directory, or choose one that you can write to',
] as const;
const otherPath = 'correct the path';

/** The problem and its fix, by `errno` name. */
const explanations: Readonly<Record<string, readonly [string, string]>> = {
  EACCES: permissions,
  EPERM: permissions,
  EROFS: ['the file system is read-only', 'mount it read-write, or choose another directory'],
  ENOSPC: ['the disk is full', 'free some space, or choose another disk'],
  EDQUOT: ['the disk quota is used up', 'raise the quota, or choose another disk'],
  ENOENT: ['the file or directory does not exist', otherPath],
  ENOTDIR: ['a part of the path is a file, not a directory', otherPath],
  EEXIST: ['a file of that name already exists', otherPath],
  EISDIR: ['it is a directory, not a file', otherPath],
  ELOOP: ['its symbolic links form a loop', otherPath],
  ENAMETOOLONG: ['the name is too long', otherPath],
};

/** Returns null for any other error. */
export function explainFileError(error: unknown): OperationError | null {
  if (!(error instanceof Error)) return null;
  const { code = '', syscall, path = 'a file' } = error as NodeJS.ErrnoException;
  const explanation = syscall === undefined ? undefined : explanations[code];
  if (explanation === undefined) return null;
  const [problem, fix] = explanation;
  return refused('fileUnusable', { problem: `Cannot use ${path}: ${problem} (${code}).`, fix: `${fix}.` });
}
