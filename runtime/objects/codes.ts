/** The errors that all kinds of backup target share. */
import { type OperationError, refused, tryLater } from '../base/errors.ts';

export const invalidTarget = (text: string, reason: string): OperationError =>
  refused('badTarget', {
    problem: `Invalid backup target "${text}": ${reason}.`,
    fix: 'use a directory or s3://bucket/prefix. The URL of an S3 server belongs in backup.s3.endpoint.',
  });

export const targetFull = (location: string, cause: string): OperationError =>
  refused('targetFull', {
    problem: `The backup target ${location} is full (${cause}).`,
    fix: 'add space, or remove old backups with "ringpost backup prune".',
  });

export const targetReadOnly = (location: string): OperationError =>
  refused('targetReadOnly', {
    problem: `The backup target ${location} is on a read-only file system.`,
    fix: 'mount it read-write, or choose another target.',
  });

export const directoryDenied = (path: string): OperationError =>
  refused('targetDenied', {
    problem: `Permission denied for ${path} at the backup target.`,
    fix: 'run the command as the owner of the directory, or give this user access to it.',
  });

export const directoryMissing = (location: string, missing: string): OperationError =>
  refused('targetMissing', {
    problem: `Cannot use the backup target ${location}: ${missing} does not exist or is not a directory.`,
    fix: 'correct the path, mount its file system, or create the directory.',
  });

export const directoryFailed = (path: string, cause: string): OperationError =>
  tryLater('targetFailed', {
    problem: `Cannot read or write ${path} at the backup target (${cause}).`,
    fix: 'check the disk or the network mount, then run the command again.',
  });
