/**
 * Handles corrupt rows of the runtime itself, so that a bad disk block costs only its content and does not stop the node.
 *
 *     an event         is shown as damaged
 *     a notice         becomes a dead letter that reports the corruption; a corrupt dead letter can still be dropped
 *     a dedup record   is skipped, so a retry of that command runs again
 *
 * If the shard has other replicas, they take over the row's work instead (`ShardState.damaged`).
 */
import { decodeRow, CorruptRowError } from '../codec/row.ts';
import type { StoredNotice } from './outbox.ts';

/** No actor is of this kind. */
export const damagedNoticeKind = 'damagedNotice';

/** Replaces a corrupt notice, so that its channel has no gap. The bodies that it referenced are never released. */
export const damagedNotice = (place: string): StoredNotice => ({
  kind: damagedNoticeKind,
  key: place,
  notice: { kind: 'unknown' },
  bodies: [],
  trace: '',
});

/** Decodes a row of the runtime. If it is corrupt, calls `damaged` and returns undefined. */
export function decodeIfIntact<T>(bytes: Uint8Array, damaged: (error: CorruptRowError) => void): T | undefined {
  try {
    return decodeRow(bytes).value as T;
  } catch (error) {
    if (!(error instanceof CorruptRowError)) throw error;
    damaged(error);
    return undefined;
  }
}
