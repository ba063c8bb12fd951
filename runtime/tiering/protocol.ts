/**
 * The calls through which the mover changes where a shard keeps its bodies, and the port through which the core reads objects.
 * `README.md` explains their order.
 */
import type { Location } from '../store/body-locations.ts';
import type { BodyRange } from '../threads/core-target.ts';

export type { Location };

export interface LocatedBody {
  readonly hash: string;
  readonly location: Location;
}

/** A body that is large and old enough, and has no location in its shard. */
export interface Candidate {
  readonly hash: string;
  readonly sizeBytes: number;
}

/** Returns true to keep a candidate on disk for now. Each plan asks again, so it must be quick, and must return false in the end. */
export type DeferCandidate = (shard: number, candidate: Candidate) => boolean;

/** A position in a shard's queue of candidates. */
export type CandidateCursor = readonly [heldSinceMs: number, hash: string];

export interface PlanRequest {
  /** The minimum time for which the shard has referenced a candidate. */
  readonly afterMs: number;
  /** The time between retiring an object and deleting it. */
  readonly graceMs: number;
  /** An upload that began longer ago is abandoned, and can no longer be committed. */
  readonly uploadMsMax: number;
  /** The most candidates, and the most deletions, in the answer. At most `pageMax`. */
  readonly limit: number;
  /** The `next` of the previous plan, so that a candidate that fails does not block the others. Null starts at the oldest. */
  readonly after: CandidateCursor | null;
}

export interface Plan {
  readonly candidates: readonly Candidate[];
  /** The names of retired objects whose grace period is over. They are listed again until `deleted` reports them. */
  readonly deletions: readonly string[];
  readonly next: CandidateCursor | null;
  /** True if another `plan` from `next` has work at once. Further deletions do not count. */
  readonly hasMore: boolean;
}

export interface Totals {
  /** Objects with a location, and the size of their bodies. */
  readonly objects: number;
  readonly bytes: number;
  /** Objects that wait for deletion. */
  readonly retired: number;
}

/** The limit for every list in a call or an answer. */
export const pageMax = 200;

/**
 * Every call is safe to repeat, and resolves only when its effect is committed. After a rejection the effect is unknown.
 *
 * @throws {OperationError} `notLeader` and other transient errors of the engine; `tieringOff` before the cluster has the feature
 */
export interface TieringCalls {
  /**
   * Sets the size from which the shard queues bodies. Null stops queueing. It writes nothing if the value is unchanged. Call
   * it for all led shards before the first `plan`, so that one scan finds the existing bodies of all of them.
   */
  configure(shard: number, minBytes: number | null): Promise<void>;
  /** Does a bounded step of the shard's upkeep (scan, retire, expire uploads), and returns the work for the mover. */
  plan(shard: number, request: PlanRequest): Promise<Plan>;
  /** Registers a new, unique name. The upload may start only after this has resolved, which protects it from the orphan sweep. */
  beginUpload(shard: number, name: string): Promise<void>;
  /**
   * Commits the location of an object that was uploaded and checked. Replicas then free the body's bytes.
   * @returns false if the object is not needed, its upload has expired, or queueing was stopped. It is then queued for deletion.
   */
  commitUpload(shard: number, body: LocatedBody): Promise<boolean>;
  /** Queues the object for deletion, unless its location was committed. */
  abandonUpload(shard: number, name: string): Promise<void>;
  /** Reports that objects from `Plan.deletions` are deleted. */
  deleted(shard: number, names: readonly string[]): Promise<void>;
  /** Returns the next locations in hash order after the hash `after`, without outlines. An empty page is the last. */
  locations(shard: number, after: string | null): Promise<readonly LocatedBody[]>;
  /** Stores the bytes on the shard's replicas and retires the location in the same entry. Without a location it does nothing. */
  recall(shard: number, hash: string, bytes: Uint8Array): Promise<void>;
  /**
   * Returns the names that the shard does not know as uploading, located or retired. If such an object was listed before this
   * call, it is an orphan: no location can ever name it.
   */
  unknownNames(shard: number, names: readonly string[]): Promise<readonly string[]>;
  totals(shard: number): Promise<Totals>;
}

/**
 * Reads a body, or a range of it, from its object. The range is within the body. The bytes must be verified, and belong to the
 * caller, which may transfer their buffer to another thread.
 *
 * @throws {OperationError} a transient error. Never `bodyMissing`, which tells clients that the message was deleted.
 */
export type ReadObject = (body: LocatedBody, range: BodyRange) => Promise<Uint8Array>;
