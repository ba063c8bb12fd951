/** The one error class that applications see, and the conversion to it. */
import { type ErrorData, explained, OperationError, problemOf } from '../runtime/base/errors.ts';
import type { EffectFailure } from './actor-types.ts';
import { advised } from './advice.ts';
import { applicationCodePrefix, valueTooLarge } from './codes.ts';
import { decodeValue, encodedBytes, encodeValue } from './values.ts';

const dataBytesMax = 16 * 1024;
/**
 * The key under which each `ActorError` has its `data` option. Only that is sent: a field of that name in a subclass may be private, or
 * no JSON. All copies of the library in a process know their errors by this key, so it never changes.
 */
const sentData = Symbol.for('ringpost.ActorError.data');

/** Declares `data` through a mapped type, so that a subclass can have its own without `override`. */
const ErrorWithData: Omit<ErrorConstructor, 'prototype'> &
  (new (
    message: string,
    options?: { cause: unknown },
  ) => Error & { [Name in 'data']?: any }) = Error;

/** A handler throws it to refuse a call. Every call rejects with it. */
export class ActorError extends ErrorWithData {
  override readonly name = 'ActorError';
  /** A stable name for the cause, of 1 to 60 characters. */
  readonly code: string;
  /** True if the same call may succeed later. */
  readonly transient: boolean;

  /** `options.data` reaches the caller as `error.data`. It is JSON data of up to 16 KiB, and may contain `Uint8Array` values. */
  constructor(
    code: string,
    message: string,
    options?: { readonly transient?: boolean; readonly cause?: unknown; readonly data?: unknown },
  ) {
    super(message ?? code, options?.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.transient = options?.transient === true;
    Object.defineProperty(this, sentData, { value: options?.data });
    if (options?.data !== undefined && !('data' in new.target.prototype)) this.data = options.data;
  }
}

// `instanceof ActorError` also holds for the errors of another copy. A subclass inherits this method, and keeps the usual meaning.
Object.defineProperty(ActorError, Symbol.hasInstance, {
  value(this: unknown, value: unknown): boolean {
    if (Function.prototype[Symbol.hasInstance].call(this, value)) return true;
    return this === ActorError && value instanceof Error && sentData in value;
  },
});

/** Encodes the data of an error as JSON text, with its bytes on a second line. Throws if it is invalid or too large. */
export function payloadOf(error: ActorError): { readonly payload?: string } {
  const data: unknown = Reflect.get(error, sentData);
  if (data === undefined) return {};

  const encoded = encodeValue(data, 'error.data');
  if (encodedBytes(encoded) > dataBytesMax) throw valueTooLarge('data of an ActorError', '16 KiB');
  return {
    payload: typeof encoded === 'string' ? encoded : `${encoded[0]}\n${Buffer.from(encoded[1]).toString('base64')}`,
  };
}

function dataOf(payload = ''): unknown {
  const [text = '', bytes] = payload.split('\n');
  return decodeValue(bytes === undefined ? text : [text, Buffer.from(bytes, 'base64')]);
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
  return new ActorError(ownCode, ownCode === code ? advised(message) : message, {
    transient,
    cause,
    data: dataOf(error.data.payload),
  });
}

export function failureOf(error: ErrorData): EffectFailure {
  const { code, message, data } = actorErrorOf(new OperationError(error));
  return data === undefined ? { code, message } : { code, message, data };
}
