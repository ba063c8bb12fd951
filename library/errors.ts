/** The one error class that applications see, and the conversion to it. */
import { OperationError } from '../runtime/base/errors.ts';
import { applicationCodePrefix } from './codes.ts';

/** A handler throws it to refuse a call. Every call rejects with it. */
export class ActorError extends Error {
  override readonly name = 'ActorError';
  /** A stable name for the cause, of 1 to 60 characters. */
  readonly code: string;
  /** True if the same call may succeed later. */
  readonly transient: boolean;

  constructor(code: string, message: string, options?: { readonly transient?: boolean; readonly cause?: unknown }) {
    super(message, options?.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.transient = options?.transient === true;
  }
}

/** Converts anything that the runtime has thrown. An error without a code becomes `internal`. */
export function actorErrorOf(error: unknown): ActorError {
  if (error instanceof ActorError) return error;
  if (!(error instanceof OperationError)) {
    return new ActorError('internal', error instanceof Error ? error.message : String(error), { cause: error });
  }
  const { code, message, transient, cause } = error;
  const ownCode = code.startsWith(applicationCodePrefix) ? code.slice(applicationCodePrefix.length) : code;
  return new ActorError(ownCode, message, { transient, cause });
}
