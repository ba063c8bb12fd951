/** Decides when the reviewers of an address are notified: of new mail, and daily while mail is about to expire. */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { dayMs, hourMs } from '../../../runtime/base/durations.ts';
import { isFuture } from '../../../runtime/base/time-range.ts';
import { type DueNotice, type HeldMessage, type HeldUsage, quarantineReasons, quarantineScopes } from './protocol.ts';
import { type NoticeRow, noUsage, usageKey } from './rows.ts';

const noticeRowsPerTurn = 1_500;
/** The reviewers of an address get at most one notice of new mail in this time. */
const noticeGapMs = 4 * hourMs;
const reminderLeadMs = 3 * dayMs;

function oldestOf(turn: Turn, address: string): HeldMessage | undefined {
  const scopes = address.startsWith('@')
    ? quarantineReasons.filter((reason) => reason !== 'spam').map((reason) => quarantineScopes.of(address, reason))
    : [address];
  const firsts = scopes.flatMap((scope) => turn.range<HeldMessage>({ prefix: ['l', scope], limit: 1 }));
  return firsts.map(({ value }) => value).sort((a, b) => a.keptSinceMs - b.keptSinceMs)[0];
}

export function dueNotices(turn: Turn, keepMs: number): DueNotice[] {
  const leadMs = Math.min(reminderLeadMs, keepMs / 3);
  return turn.range<NoticeRow>({ prefix: ['n'], limit: noticeRowsPerTurn }).flatMap(({ key, value }): DueNotice[] => {
    const { firstId, notifiedMs } = value;
    const quietMs = isFuture(turn, notifiedMs) ? Infinity : turn.nowMs - notifiedMs;
    if (quietMs < Math.min(noticeGapMs, leadMs)) return [];

    const address = String(key[1]);
    const oldest = oldestOf(turn, address);
    if (oldest === undefined) {
      turn.delete(key);
      return [];
    }

    if (oldest.deleted !== undefined)
      return firstId === null || quietMs < dayMs / 2 ? [] : [{ address, firstId, ...noUsage }];

    const expiresMs = oldest.keptSinceMs + keepMs;
    const isExpiring = turn.nowMs >= expiresMs - leadMs;
    if (firstId === null && !(isExpiring && quietMs >= Math.min(dayMs, leadMs))) return [];
    const usage = turn.get<HeldUsage>(usageKey(address)) ?? noUsage;
    return [{ address, firstId: firstId ?? oldest.id, ...usage, expiresMs, isExpiring }];
  });
}
