/**
 * The rows in which a shard stores its part of a cut. They are state rows, so they replicate and move with the shard.
 *
 *     ['s', shard, 'cut', 'shard', 'cut']                              the `CutState`
 *     ['s', shard, 'cut', 'shard', 'image', attempt, 'key', ...key]    a before-image, in the order of the original keys
 *     ['s', shard, 'cut', 'shard', 'image', attempt, 'long', digest]   the same, for a key that leaves no room for the prefix
 *     ['r', hash, shard, 'cut', 'shard', attempt]                      holds a body that the shard released after the mark
 */
import { hash } from 'node:crypto';
import type { ShardId } from '../../base/ids.ts';
import { encodeRow } from '../../codec/row.ts';
import { keyBytesMax } from '../../store/check-ops.ts';
import { below, joinKey, keyspace, type RowKey, rowKey, statePrefix } from '../../store/keys.ts';
import type { StoreOp } from '../../store/store.ts';
import type { BodyHold } from '../log.ts';
import { runtimeRowVersion } from '../turn.ts';
import { type Attempt, cutActors } from './protocol.ts';

export type EndReason = 'ended' | 'expired' | 'lowDisk' | 'tooLarge' | 'interrupted' | 'corrupt';

/** The row stays after the cut is over, so that a delayed command of an old attempt is recognized. */
export interface CutState extends Attempt {
  /** Notices are paused in `prepared` and `marked`. Before-images are kept in `marked` and `open`. */
  readonly phase: 'prepared' | 'marked' | 'open' | 'released' | 'over';
  readonly reason?: EndReason;
  /** Set while before-images that did not fit into their entry follow in further entries. */
  readonly isIncomplete?: true;
}

export function endedState({ cutId, attempt }: Attempt, reason: EndReason): CutState {
  return { cutId, attempt, phase: 'over', reason };
}

/** The value of a row at the mark. Null if the row did not exist. */
export interface BeforeImage {
  readonly value: Uint8Array | null;
  /** Only in a `long` row. */
  readonly key?: RowKey;
}

/** The keyspaces that a backup contains besides body references, in key order. */
export const backedUpKeyspaces: readonly string[] = [
  keyspace.event,
  keyspace.inbox,
  keyspace.timerName,
  keyspace.outbox,
  keyspace.outboxHead,
  keyspace.state,
  keyspace.timer,
  keyspace.deadLetter,
];

const actorKey = 'shard';

export class CutRows {
  readonly stateKey: RowKey;
  /** The bounds of all of the cut's state rows. */
  readonly own: { readonly start: RowKey; readonly end: RowKey };
  readonly #shard: ShardId;
  readonly #images: RowKey;

  constructor(shard: ShardId) {
    const prefix = statePrefix(shard, cutActors.kind, actorKey);
    this.stateKey = joinKey(prefix, ['cut']);
    this.own = below(rowKey([keyspace.state, shard, cutActors.kind]));
    this.#shard = shard;
    this.#images = joinKey(prefix, ['image']);
  }

  stateRow(state: CutState): StoreOp {
    return { key: this.stateKey, value: encodeRow(runtimeRowVersion, state) };
  }

  /** The bounds of the before-images of all attempts, or of those below `attempt`. */
  images(attempt?: number): { readonly start: RowKey; readonly end: RowKey } {
    const all = below(this.#images);
    return attempt === undefined ? all : { start: all.start, end: joinKey(this.#images, [attempt]) };
  }

  /** The text that precedes the original key, or its digest, in the key of a before-image. */
  imagePrefix(attempt: number, area: 'key' | 'long'): RowKey {
    return below(joinKey(this.#images, [attempt, area])).start;
  }

  imageKey(attempt: number, key: RowKey): RowKey {
    const plain = `${this.imagePrefix(attempt, 'key')}${key}`;
    if (plain.length <= keyBytesMax) return plain as RowKey;
    return `${this.imagePrefix(attempt, 'long')}${hash('sha256', key, 'base64url')}` as RowKey;
  }

  hold(attempt: number, bodyHash: string, held: boolean): BodyHold {
    return { hash: bodyHash, owner: [this.#shard, cutActors.kind, actorKey, String(attempt)], held };
  }
}

/** @param imageKey the result of `CutRows.imageKey` for `key` */
export function imageRow(imageKey: RowKey, key: RowKey, value: Uint8Array | null): StoreOp {
  const image: BeforeImage = imageKey.endsWith(key) ? { value } : { value, key };
  return { key: imageKey, value: encodeRow(runtimeRowVersion, image) };
}

/** The value of every body reference. Only its key carries information. */
export const referenceValue = encodeRow(1, null);
