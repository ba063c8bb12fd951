/** What a standby reports about itself. It is sent between nodes, so a new field must be optional. */
export interface StandbyReport {
  /** The standby's wall clock, which is also the clock of `points`. */
  readonly nowMs: number;
  /** The recovery point of each shard, the metadata shard last. Null where the node has no replica or no point. */
  readonly points: readonly (number | null)[];
  /** The number of shards that are assigned to the node, including the metadata shard. */
  readonly shards: number;
  /** The assigned shards of which it has no complete replica. */
  readonly missingShards: number;
  /** The assigned shards without a recovery point, including the missing ones. */
  readonly shardsWithoutPoint: number;
  /** The oldest point of the assigned shards. Null if one of them has none. */
  readonly recoveryPointMs: number | null;
  /** Entries that the leaders last reported as committed, and that the node has not applied. */
  readonly lagEntries: number;
  /** The shards whose undelivered notices the current probe round waits for. */
  readonly shardsWithNotices: number;
}
