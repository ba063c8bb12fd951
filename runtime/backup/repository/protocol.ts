/** The interface to the backups at one target. `docs/internals/backup-format.md` describes how they are stored. */
import type { RowKey } from '../../store/keys.ts';
import type { StoreOp } from '../../store/store.ts';
import type { BackupApplication, BackupRow, ClusterFacts, Section } from '../source.ts';

/** Counts and digests of what a backup contains, by topic. `verify` compares them with the restored data. */
export type Inventory = Readonly<Record<string, { readonly count: number; readonly digest: string }>>;

/** What the backup job records about a backup. */
export interface BackupFacts {
  readonly cluster: ClusterFacts;
  readonly programVersion: string;
  /** Every message accepted before this time is in the backup. */
  readonly startedMs: number;
  /** No change after this time is in the backup. Absent before version 0.3.0. */
  readonly cutMs?: number;
  /** Absent in a manual backup, and before version 0.3.0. */
  readonly isScheduled?: true;
  /** The cluster recorded the ID before the backup was made (`../schedule/origins.ts`). Absent before version 0.4.0. */
  readonly isRecorded?: true;
  readonly inventory: Inventory;
  /** Rows and bodies that the cluster could not supply, described for the operator. */
  readonly omitted: readonly string[];
}

export interface BackupSummary extends BackupFacts {
  /** Sorts in the order in which the backups were made, even if a clock was wrong. */
  readonly id: string;
  readonly finishedMs: number;
  /** With `dataBytes`, an upper bound if only changed references were read. */
  readonly bodies: number;
  /** The uncompressed size of all its bodies and rows. */
  readonly dataBytes: number;
  /** What this backup added to the target. */
  readonly addedBytes: number;
}

/** An object, or a part of one, that is missing or fails its check. */
export interface ObjectDamage {
  readonly object: string;
  readonly problem: string;
}

/** Rows that cannot be read. */
export interface RowGap extends ObjectDamage {
  /** The bounds of the lost keys, both inclusive. */
  readonly first: RowKey;
  readonly last: RowKey;
}

export type ReadBody =
  | { readonly hash: string; readonly bytes: Uint8Array }
  | { readonly hash: string; readonly bytes: null; readonly damage: ObjectDamage };

/** What a later backup needs to read only changes. */
export interface Reading {
  /** Identifies the cut. */
  readonly mark: string;
  /** By shard. */
  readonly inventories: readonly Inventory[];
}

export interface EarlierBackup extends Reading {
  readonly programVersion: string;
}

/** The difference between a section and that of the previous backup. A row with a new value is in both lists. */
export interface Patch {
  readonly added: readonly BackupRow[];
  readonly removed: readonly BackupRow[];
  /** The hashes of the bodies that must be written. */
  readonly newBodies: readonly string[];
}

export interface BodyPart {
  readonly bytes: Uint8Array;
  /** A zstd frame from which `bytes` were decompressed without a dictionary. It is stored as it is. */
  readonly frame?: Uint8Array;
}

/** Holds the lock of the target until `commit` or `abort`. Calls for different shards may overlap. */
export interface BackupWriter {
  readonly id: string;
  /** The ID of an interrupted backup whose lock this writer took over. */
  readonly replaces: string | null;
  /** The previous backup, if its sections may be patched. */
  readonly earlier: EarlierBackup | null;
  /** Bytes written to the target so far. */
  readonly addedBytes: number;
  /**
   * The `references` rows decide which bodies the backup needs. A repeated call replaces the section.
   * @param rows in ascending key order
   */
  writeRows(shard: number, section: Section, rows: AsyncIterable<readonly BackupRow[]>): Promise<void>;
  /**
   * Stores the section of `earlier` with these changes. Returns null if the section must be written instead. The references of all
   * shards must be either patched or written, before the first body.
   * @param changes in ascending key order
   */
  patchRows(shard: number, section: Section, changes: readonly StoreOp[]): Promise<Patch | null>;
  /** True if the target or this writer is known to have the body. */
  hasBody(hash: string): boolean;
  /** Checks the hash, and waits while too much is pending. The bytes must not change afterwards. */
  writeBody(hash: string, body: Uint8Array | readonly BodyPart[]): Promise<void>;
  /** Frees a buffer that holds parts of written bodies, as soon as the writer no longer needs them. */
  freeLater(bytes: Uint8Array): void;
  /** Writes the manifest, after everything else is durable. */
  commit(facts: BackupFacts, reading?: Reading): Promise<BackupSummary>;
  /** Keeps the finished packs for the next backup. */
  abort(): Promise<void>;
}

export interface BackupReader {
  readonly summary: BackupSummary;
  /**
   * Yields pages of rows and the gaps between them, in ascending key order. Intact rows within the bounds of a gap follow it.
   * @param within only the blocks that overlap these keys are read; `end` is exclusive
   */
  readRows(
    shard: number,
    section: Section,
    within?: { readonly start: string; readonly end: string },
  ): AsyncIterable<readonly BackupRow[] | RowGap>;
  /** Yields each body once, checked against its hash, in the order that is cheapest to read. */
  readBodies(hashes: Iterable<string>): AsyncIterable<ReadBody>;
  close(): Promise<void>;
}

/** How many of the latest periods of each length keep their newest backup. The newest backup is always kept. */
export interface KeepPolicy {
  /** Counts every backup. */
  readonly last?: number;
  readonly minutely?: number;
  readonly quarterhourly?: number;
  readonly hourly?: number;
  readonly daily: number;
  readonly weekly: number;
  readonly monthly: number;
}

/** A policy, and the backups that stay for now in spite of it. */
export interface PruneRules extends KeepPolicy {
  readonly alsoKept?: KeepPolicy | undefined;
  /** Spares the backups from before a recent restore or promotion. */
  readonly sparesSuperseded?: boolean;
  /** Spares the recent backups that the schedule did not make. */
  readonly sparesManual?: boolean;
  /** Called with the backups at the target, oldest first. While it is shared all stay, and `others` never displace the rest. */
  readonly judgeOrigins?: (
    backups: readonly BackupSummary[],
  ) => Promise<{ readonly isShared: boolean; readonly others: readonly string[] }>;
}

export interface PruneResult {
  /** The part of `kept` that the policy alone would remove. */
  readonly spared: readonly string[];
  readonly kept: readonly string[];
  readonly removed: readonly string[];
  readonly freedBytes: number;
}

export type ByteProgress = (doneBytes: number, totalBytes: number) => void;

export interface Repository {
  readonly isEncrypted: boolean;
  /** The application of the cluster that owns the target. Undefined if the target is empty. */
  readonly application: BackupApplication;
  /** Returns the backups, oldest first, and the manifests that cannot be read. */
  list(): Promise<{ readonly backups: readonly BackupSummary[]; readonly damaged: readonly ObjectDamage[] }>;
  /** Starts a backup, and initializes an empty target. Refuses another cluster's target, and one that is locked. */
  write(cluster: ClusterFacts): Promise<BackupWriter>;
  /** @param id null for the newest backup */
  read(id: string | null): Promise<BackupReader>;
  /** Reads every byte at the target, returns what is missing or damaged, and notes it there for the next backup. */
  check(progress?: ByteProgress): Promise<readonly ObjectDamage[]>;
  /** Returns when a policy was first used at this target, and records a first use. Returns 0 if the target is too full for that. */
  firstUseMs(policy: string, options: { readonly isDryRun: boolean }): Promise<number>;
  prune(
    keep: PruneRules,
    options: { readonly isDryRun: boolean; readonly progress?: ByteProgress },
  ): Promise<PruneResult>;
}
