/** Operating errors of replication. */
import { type OperationError, refused } from '../../runtime/base/errors.ts';

const restore = 'check the disk, then restore a backup into an empty directory with "ringpost restore".';

/** No part of the frame was processed. */
export const frameRefused = (what: string): OperationError =>
  refused('frameRefused', {
    problem: `Rejected a malformed replication frame: ${what}.`,
    fix: 'check that both nodes run compatible versions.',
  });

export const entryDamaged = (shard: number, index: number): OperationError =>
  refused('entryDamaged', {
    problem: `Log entry ${index} of shard ${shard} is corrupt on this disk, and no other node holds a replica.`,
    fix: restore,
  });

/** Without the headers, the end of each log in the batch is unknown. */
export const logDamaged = (batch: number): OperationError =>
  refused('logDamaged', {
    problem: `The headers of log batch ${batch} are corrupt on this disk, and no other node holds replicas of its shards.`,
    fix: restore,
  });
