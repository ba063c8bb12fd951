/** Operating errors of replication. */
import { isStandalone } from '../../runtime/base/embedding.ts';
import { type OperationError, refused, tryLater } from '../../runtime/base/errors.ts';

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

export const commitsLost = (evidence: string): OperationError =>
  refused('commitsLost', {
    problem:
      `The cluster has lost changes that this node still has (${evidence}). Another node was started from an older copy of ` +
      'its disk. Acknowledged data may now exist only here.',
    fix: 'keep this data directory, and get the data back with "ringpost backup salvage" (docs/operate/disaster-recovery.md).',
  });

/** The command was not started. SMTP clients see this text, so it names no node. */
export const secondRegionMissing = (): OperationError =>
  tryLater('secondRegionMissing', {
    problem: 'Changes must be stored in two regions (copies.durability), and only one is available.',
    fix: 'try again later; "ringpost cluster status" shows what to repair.',
  });

export const groupForming = (): OperationError =>
  tryLater('groupForming', {
    problem: 'The cluster accepts changes only when the nodes in join.peers have joined and hold their replicas.',
    fix: isStandalone()
      ? 'start the other peers, or try again later; "ringpost health" shows what is missing.'
      : 'start the other peers, or try again later; readinessOf(node) shows what is missing.',
  });

/** The command is committed, so this is no refusal. */
export const secondRegionUnconfirmed = (): OperationError =>
  tryLater('outcomeUnknown', {
    problem: 'A second region did not confirm the request (copies.durability). It may or may not have taken effect.',
    fix: 'try again later.',
  });
