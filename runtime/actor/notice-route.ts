/**
 * The interface that carries notices to shards led by another node.
 *
 *     source's leader                                                       target's leader
 *     notice-channels.ts -- deliver --> route ~ ~ ~ mesh ~ ~ ~> route -- receiveNotice --> inbox.ts
 *          ^                                                                                 |
 *          +---- done('applied') <---- ~ ~ ~ ~ ~ ~ <------------- done('applied') <-- committed
 *
 * A route may lose, duplicate, delay or reorder notices. The engine sends a few per pair of shards at a time, and resends from
 * the first unacknowledged one until it succeeds. It relies only on 'applied', which stays true however late it arrives.
 *
 * The route finds the target's leader, and transfers the bodies that a notice references.
 */
import type { BodyAttachment } from './actor.ts';
import type { ShardId } from '../base/ids.ts';
import type { StoredNotice } from './outbox.ts';

/**
 * `applied`: the effect is committed at the target. `notLeader`: it is led elsewhere or nowhere, or nobody knows.
 * `failed`: its leader could not take it now.
 */
export type NoticeOutcome = 'applied' | 'notLeader' | 'failed';

export interface NoticeRoute {
  /** `done` is called once, at once or later. One that never comes costs time: it is tried again after a while. */
  deliver(
    target: ShardId,
    source: ShardId,
    seq: number,
    notice: StoredNotice,
    done: (outcome: NoticeOutcome) => void,
  ): void;
}

/** A notice that came from another node. */
export interface ReceivedNotice {
  readonly target: ShardId;
  readonly source: ShardId;
  readonly seq: number;
  readonly notice: StoredNotice;
  /** Bytes of bodies that it names, as far as they were sent along. */
  readonly bodies: readonly BodyAttachment[];
  /** `bodyNotHere`: nothing happened; send it again with the bytes of all its bodies. */
  readonly done: (outcome: NoticeOutcome | 'bodyNotHere') => void;
}
