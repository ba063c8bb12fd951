/**
 * Rows of the runtime itself that have rotted, so that one bad place of a disk costs what lay there and not the node.
 *
 *     a line of history   is shown as damaged
 *     a notice            becomes a dead letter that says so; a dead letter stays one, to be dropped
 *     a dedup record      is passed over: should its caller repeat that command, it runs again
 *
 * Where other nodes have a copy of the shard, what was to be done by such a row is left to them (`ShardState.damaged`).
 */
import { decodeRow, CorruptRowError } from '../codec/row.ts';
import type { StoredNotice } from './outbox.ts';

/** No actor is of this kind. */
export const damagedNoticeKind = 'damagedNotice';

/** Stands where one had stood, so that its channel has no gap. Bodies that it named stay stored, and are held for ever. */
export const damagedNotice = (place: string): StoredNotice => ({
  kind: damagedNoticeKind,
  key: place,
  notice: { kind: 'unknown' },
  bodies: [],
  trace: '',
});

/** What a row of the runtime holds; undefined: it has rotted, and `damaged` was told. */
export function decodeIfIntact<T>(bytes: Uint8Array, damaged: (error: CorruptRowError) => void): T | undefined {
  try {
    return decodeRow(bytes).value as T;
  } catch (error) {
    if (!(error instanceof CorruptRowError)) throw error;
    damaged(error);
    return undefined;
  }
}
