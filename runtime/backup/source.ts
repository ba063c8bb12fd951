/** The interface through which a backup reads a running cluster. */
import type { RowKey } from '../store/keys.ts';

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
/** The default limit on what a backup reads from a running cluster. */
export const defaultBytesPerSecond: number = 64 * 2 ** 20;
