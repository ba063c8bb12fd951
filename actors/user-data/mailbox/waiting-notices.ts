/**
 * Keeps security notices as rows while the disk takes no bodies, so that access can still be taken away. `quota-service.ts` delivers
 * them once there is space. No client or operator can remove one before that.
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { openMailbox } from './open-mailbox.ts';
import type { MailboxAnswers, MailboxCommand, WaitingNotice } from './protocol.ts';
import type { Key } from './rows.ts';

type Command<Kind> = MailboxCommand & { readonly kind: Kind };

export const noticeTimer = 'notices';

const prefix: Key = ['notice'];
const announceEveryMs = 10_000;
/** A user's own changes cannot take the places of an operator's. */
const waitingMax = { account: 50, other: 200 };

export function deferNotice(turn: Turn, { text, fingerprint }: Command<'deferNotice'>): MailboxAnswers['deferNotice'] {
  openMailbox(turn);
  const limit = waitingMax[turn.principal.kind === 'account' ? 'account' : 'other'];
  if (turn.range({ prefix, limit }).length >= limit) return { isStored: false };

  const id = turn.newId();
  turn.put([...prefix, id], { id, text, fingerprint: fingerprint ?? `waiting ${id}` } satisfies WaitingNotice);
  turn.setTimer(noticeTimer, turn.nowMs + announceEveryMs);
  return { isStored: true };
}

export const waitingNotice = (view: View): WaitingNotice | null =>
  view.range<WaitingNotice>({ prefix, limit: 1 })[0]?.value ?? null;

export function forgetNotice(turn: Turn, { id }: Command<'forgetNotice'>): Record<string, never> {
  turn.delete([...prefix, id]);
  return {};
}

export function announceNotices(turn: Turn): void {
  if (waitingNotice(turn) === null) return;
  turn.announce();
  turn.setTimer(noticeTimer, turn.nowMs + announceEveryMs);
}
