/**
 * The interface to a flat store of named, immutable objects: a directory or an S3-compatible bucket.
 *
 * An implementation retries temporary failures itself, and reports the rest as an `OperationError` that names the cause and the fix.
 */

export interface ObjectInfo {
  /** Relative to the root of the store, with `/` between its parts. */
  readonly name: string;
  readonly sizeBytes: number;
  /** By the clock of the store, in ms since 1970. */
  readonly modifiedMs: number;
}

export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

export interface ObjectStore {
  /** The directory or URL for messages, without credentials. */
  readonly location: string;
  /** Creates or replaces an object atomically. It is durable when the promise resolves, and `bytes` may then change. */
  put(name: string, bytes: Uint8Array): Promise<void>;
  /** Like `put`, but returns false and changes nothing if the object exists. */
  putIfAbsent(name: string, bytes: Uint8Array): Promise<boolean>;
  /** Returns null if the object does not exist. A range that passes the end returns fewer bytes. */
  get(name: string, range?: ByteRange): Promise<Uint8Array | null>;
  /** Lists the objects whose names start with `prefix`, in any order. */
  list(prefix: string): AsyncIterable<ObjectInfo>;
  /** Deleting an object that does not exist is not an error. */
  delete(name: string): Promise<void>;
}
