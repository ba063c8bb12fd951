/** The one error class that applications see, and the conversion to it. */
import { explained, OperationError, problemOf } from '../runtime/base/errors.ts';
import { applicationCodePrefix } from './codes.ts';

/** A handler throws it to refuse a call. Every call rejects with it. */
export class ActorError extends Error {
  override readonly name = 'ActorError';
  /** A stable name for the cause, of 1 to 60 characters. */
  readonly code: string;
  /** True if the same call may succeed later. */
  readonly transient: boolean;

  constructor(code: string, message: string, options?: { readonly transient?: boolean; readonly cause?: unknown }) {
    super(message ?? code, options?.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.transient = options?.transient === true;
  }
}

const safeRetry = 'repeat the command with the same id option, on any running node. Without an id, it could run twice.';

/** Converts anything that the runtime has thrown. An error without a code becomes `internal`. */
export function actorErrorOf(error: unknown): ActorError {
  if (error instanceof ActorError) return error;
  if (!(error instanceof OperationError)) {
    return new ActorError('internal', error instanceof Error ? error.message : String(error), { cause: error });
  }
  const { code, transient, cause } = error;
  const message =
    code === 'outcomeUnknown' ? explained({ problem: problemOf(error.data), fix: safeRetry }).text : error.message;
  const ownCode = code.startsWith(applicationCodePrefix) ? code.slice(applicationCodePrefix.length) : code;
  return new ActorError(ownCode, message, { transient, cause });
}
