/** What an import leaves out, and why. */
import { OperationError } from '../../../../runtime/base/errors.ts';
import { UnreadableFile } from './file-message.ts';

export interface Skipped {
  readonly path: string;
  readonly reason: string;
  /** True when mail may be missing because of it. The import then fails. */
  readonly isMail: boolean;
}

export const notMail = (path: string, reason: string): Skipped => ({ path, reason, isMail: false });

/** Describes a failure to read a path. Any other error is a bug and is thrown again. */
export function unreadable(path: string, error: unknown): Skipped {
  if (error instanceof UnreadableFile || error instanceof OperationError) {
    return { path, reason: error.message, isMail: true };
  }
  if (!(error instanceof Error && 'syscall' in error)) throw error;
  // Node decodes file names as UTF-8, and cannot open a file by the result when they are not.
  const reason = path.includes('\ufffd')
    ? 'its name is not valid UTF-8. Fix: rename it, for example with convmv'
    : `${error.message}. Fix: check that the path exists and that this user may read it`;
  return { path, reason, isMail: true };
}
