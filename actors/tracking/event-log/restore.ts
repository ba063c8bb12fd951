/** Advances the numbers of a restored partition. Readers may hold cursors from after the backup, and must not skip the new events. */
import type { ActorRestore } from '../../../runtime/backup/restore/protocol.ts';
import { headKey, type HeadRow, leapEvents } from './rows.ts';

/** The lost cluster may have advanced its numbers too, once in each recovery. */
const leapsPerGeneration = 64;

export const eventLogRestore: ActorRestore = {
  actor(actor) {
    const head = actor.get<HeadRow>(headKey);
    if (head === undefined) return;
    const lastSeq = head.lastSeq + actor.lag.generations * leapsPerGeneration * leapEvents;
    actor.put(headKey, { ...head, lastSeq } satisfies HeadRow);
  },
};
