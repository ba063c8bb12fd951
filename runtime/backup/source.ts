/** The interface through which a backup reads a running cluster. */
import type { BodyPlace } from '../node/stored-bodies.ts';
import type { RowKey } from '../store/keys.ts';
import type { StoreOp } from '../store/store.ts';

/** A shard has its rows, and the references (`['r', hash, owner...]`) from those rows to message bodies. */
export type Section = 'rows' | 'references';

/** A row as the store holds it (`../store/keys.ts`, `../codec/row.ts`). */
export interface BackupRow {
  readonly key: RowKey;
  readonly value: Uint8Array;
}

/** The application whose data a backup holds. Undefined for the Ringpost server. */
export type BackupApplication = 'library' | undefined;

export interface ClusterFacts {
  readonly application?: BackupApplication;
  readonly clusterId: string;
  readonly generation: number;
  readonly shardCount: number;
  /** The desired number of replicas of each shard. */
  readonly replicas: number;
  /** The features that are on. A program that lacks one cannot restore the backup. */
  readonly features: readonly string[];
  /** True if the node that made the backup has a store key. Absent in the backups of version 0.1.0. */
  readonly isStoreEncrypted?: boolean;
}

export interface RowPage {
  /** In ascending key order, also from one page to the next. May be empty although `next` is not null. */
  readonly rows: readonly BackupRow[];
  /** Keys of rows that are corrupt on every replica. */
  readonly corrupt: readonly RowKey[];
  /** The cursor of the next page, or null after the last. */
  readonly next: string | null;
}

export interface CutChanges {
  /** Identifies this cut, for a later backup. */
  readonly mark: string;
  /** By shard: the sections that were written since the earlier cut, or null if that is unknown. */
  readonly sections: readonly (readonly Section[] | null)[];
}

export interface ChangeRequest {
  readonly cutId: string;
  /** The mark of the earlier cut. */
  readonly since: string;
  readonly section: Section;
  /** The number of changes that have been read. */
  readonly offset: number;
}

export interface ChangePage {
  /** The values in the cut, in ascending key order. Null for a row that is not in it. */
  readonly changes: readonly StoreOp[];
  readonly isLast: boolean;
}

export interface SourceBody {
  readonly hash: string;
  /** Null if neither a node nor the object store has an intact copy. */
  readonly bytes: Uint8Array | null;
}

/**
 * A cut is the state of all shards at one consistent moment. It stays readable while the cluster serves and across failovers, until
 * it ends or is not renewed. Every call can be repeated after a transient error.
 */
export interface BackupSource {
  facts(): Promise<ClusterFacts>;
  /**
   * Makes a cut that contains everything committed before the call.
   * @param replaces the ID of a cut whose owner is known to be gone
   */
  begin(cutId: string, replaces?: string): Promise<void>;
  /** Must be called at least every `renewEveryMs`. */
  renew(cutId: string): Promise<void>;
  readRows(cutId: string, shard: number, section: Section, cursor: string | null): Promise<RowPage>;
  /** Returns null if the source does not track changes. */
  changes(cutId: string, since: string | null): Promise<CutChanges | null>;
  /** Returns null if the changes are no longer known, or one of their rows is corrupt. */
  readChanges(shard: number, request: ChangeRequest): Promise<ChangePage | null>;
  /** Returns where the node stores each body. A body without a place must be read by its hash. */
  locateBodies(hashes: readonly string[]): Promise<readonly (BodyPlace | null)[]>;
  /** Yields the result of `storedBodies.read` for these places, in pieces of any size. The caller must check the hashes. */
  readPlaces(places: readonly BodyPlace[]): AsyncIterable<Uint8Array>;
  /** Yields the bodies in the order of `hashes`. They must belong to shards that are not released. */
  readBodies(hashes: readonly string[]): AsyncIterable<SourceBody>;
  /**
   * Ends the cut for one shard whose rows and bodies have been read. It fails with `cutLost` if the cut ended earlier, in which case
   * bodies may have been reported as missing.
   */
  release(cutId: string, shard: number): Promise<void>;
  end(cutId: string): Promise<void>;
}

export const renewEveryMs = 20_000;
export const bodiesPerRequest = 1_024;
