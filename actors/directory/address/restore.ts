/** Ends the forward of an account where a newer backup has ended it. An alias keeps its targets, because its mail needs one. */
import type { ActorRestore } from '../../../runtime/backup/restore/protocol.ts';
import { rowKey, type TargetRow } from './address.ts';
import { onwardTargets } from './protocol.ts';

export const addressRestore: ActorRestore = {
  compares: [rowKey],
  actor(actor) {
    const { later, key: address } = actor;
    const row = actor.get<TargetRow>(rowKey);
    if (later === undefined || row === undefined) return;

    const now = later.get<TargetRow>(rowKey)?.target ?? null;
    const current = new Set(now?.type === 'mailbox' && now.forward?.isPaused === true ? [] : onwardTargets(now));
    const ended = onwardTargets(row.target).filter((each) => !current.has(each));
    if (ended.length === 0) return;
    if (row.target.type !== 'mailbox') return later.undone(`${address} leads to ${ended.join(', ')} again.`);

    const { forward, ...plain } = row.target;
    if (forward === undefined || forward.isPaused === true) return;
    const targets = forward.targets.filter((each) => current.has(each));
    actor.put(rowKey, {
      ...row,
      target: targets.length === 0 ? plain : { ...plain, forward: { ...forward, targets } },
    } satisfies TargetRow);
    later.carriedOver(`${address}: does not forward to ${ended.join(', ')}.`);
  },
};
