/**
 * The rows of paused actors. They are state rows, so they replicate, move with the shard, and are in every backup.
 *
 *     ['s', shard, '$paused', 'actor', kind, key]              the `StoredPause`
 *     ['s', shard, '$paused', 'waiting', kind, key, seq]       a notice or a due timer, in the order of arrival
 *     ['r', hash, shard, '', 'paused', 'seq kind key']         holds a body of such a notice
 */
import { type KeyPart, keyParts, keyspace, type RowKey, rowKey } from '../../store/keys.ts';
import type { ActorRef } from '../actor.ts';
import type { StoredNotice } from '../outbox.ts';

export interface StoredPause {
  readonly sinceMs: number;
  readonly by: string;
  readonly notices: number;
  readonly isResumed: boolean;
}

/** A timer that waits keeps its row by name, and has no row by time. */
export type Waiting = StoredNotice | { readonly timer: string; readonly dueMs: number };

/** No kind of actor can have this name. */
const pausedKind = '$paused';
export const waitingOwnerName = 'paused';

export const pausePrefix = (shard: number, ...actor: readonly string[]): RowKey =>
  rowKey([keyspace.state, shard, pausedKind, 'actor', ...actor]);

export const waitingPrefix = (shard: number, ...parts: readonly KeyPart[]): RowKey =>
  rowKey([keyspace.state, shard, pausedKind, 'waiting', ...parts]);

export function placeOf(row: RowKey): ActorRef & { readonly seq: number } {
  const [kind, key, seq] = keyParts(row).slice(4) as [string, string, number];
  return { kind, key, seq };
}

export function waitingOwner(shard: number, { kind, key }: ActorRef, seq: number): KeyPart[] {
  return [shard, '', waitingOwnerName, `${seq} ${kind} ${key}`];
}

/** Returns the row of the notice that holds a body with this tag. */
export function waitingKeyOf(shard: number, tag: string): RowKey {
  const [seq, kind, ...words] = tag.split(' ');
  return waitingPrefix(shard, kind!, words.join(' '), Number(seq));
}
