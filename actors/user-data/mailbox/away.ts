/**
 * Stores what applies while the owner is away. The reply, the copies and the deputy's access are one row, so they start and end together.
 *
 * Deliveries and access checks compare its end with the time (`rows.ts`). The timer only removes the row and notifies open sessions.
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { nextCheckMs } from '../../../runtime/base/time-range.ts';
import { updateFiltering } from './filter/scripts.ts';
import { findMailbox, openMailbox } from './open-mailbox.ts';
import type { Away, FilterChange } from './protocol.ts';
import { announce } from './rights.ts';
import { awayKey } from './rows.ts';

export const awayTimer = 'away';

export function setAway(turn: Turn, { away }: { readonly away: Away | null }): FilterChange {
  const box = openMailbox(turn);
  if (away === null) {
    turn.delete(awayKey);
    turn.clearTimer(awayTimer);
  } else {
    turn.put(awayKey, away);
    turn.setTimer(awayTimer, away.untilMs);
  }

  announce(box);
  return updateFiltering(turn);
}

export function removeDeputy(turn: Turn, { accountId }: { readonly accountId: string }): Record<string, never> {
  const away = turn.get<Away>(awayKey);
  if (away?.deputy?.accountId === accountId && findMailbox(turn) !== null)
    setAway(turn, { away: away.reply === null ? null : { ...away, deputy: null } });
  return {};
}

export function expireAway(turn: Turn): void {
  if (findMailbox(turn) === null) return;

  const away = storedAway(turn);
  if (away === null) setAway(turn, { away });
  else turn.setTimer(awayTimer, nextCheckMs(turn, away.untilMs));
}

export function storedAway(view: View): Away | null {
  const away = view.get<Away>(awayKey);
  return away !== undefined && view.earliestMs < away.untilMs ? away : null;
}
