/**
 * The daily allowance of a source address that warms up.
 *
 * A permit is committed before its message is fetched, so a crash can waste permits but never exceed the allowance. An address moves
 * to the next day only after a day on which it used half of its allowance: receivers learn nothing about an idle address.
 */
import { isIP } from 'node:net';
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { dayMs } from '../../../runtime/base/durations.ts';
import type { PoolAddress, PoolsAnswers, PoolsCommand } from './protocol.ts';

interface AddressRow {
  /** Position in the warm-up schedule. Null: the warm-up is over, whatever the schedule becomes. */
  readonly step: number | null;
  /** The day since 1970 that `sent` counts. */
  readonly day: number;
  readonly sent: number;
}

const addressKey = (address: string) => ['a', address];
const dayOf = ({ nowMs }: View): number => Math.floor(nowMs / dayMs);

function rowOfToday(view: View, address: string, schedule: readonly number[]): AddressRow {
  const day = dayOf(view);
  const row = view.get<AddressRow>(addressKey(address)) ?? { step: 0, day, sent: 0 };
  if (row.day >= day || row.step === null) return row;
  const step = row.step + (row.sent * 2 >= (schedule[row.step] ?? 0) ? 1 : 0);
  return { step: step < schedule.length ? step : null, day, sent: 0 };
}

export function warmUpOf(view: View, address: string, schedule: readonly number[]): PoolAddress['warmUp'] {
  if (schedule.length === 0) return null;
  const { step, sent } = rowOfToday(view, address, schedule);
  const allowance = step === null ? undefined : schedule[step];
  return allowance === undefined ? null : { day: step! + 1, allowance, sent };
}

export function take(
  turn: Turn,
  { addresses, mails: wanted, refund }: PoolsCommand & { readonly kind: 'take' },
  schedule: readonly number[],
): PoolsAnswers['take'] {
  const day = dayOf(turn);
  // The dialogue may still hold permits of yesterday. It ends, so that they are not refunded to today.
  if (refund !== null && refund.day !== day) return { addresses, mails: 0, day: refund.day };
  for (const [address, mails] of refund?.byAddress ?? []) count(turn, address, -mails, schedule);
  const candidates = addresses.map((address) => {
    const warmUp = warmUpOf(turn, address, schedule);
    return { address, left: warmUp === null ? Number.POSITIVE_INFINITY : warmUp.allowance - warmUp.sent };
  });
  // An address that warms up goes before a warm one, or it would never get mail.
  const rank = (left: number): number => (Number.isFinite(left) ? left : 0);
  const usable = candidates.filter(({ left }) => left > 0).toSorted((a, b) => rank(b.left) - rank(a.left));
  const chosen = [4, 6].flatMap((version) => usable.find(({ address }) => isIP(address) === version) ?? []);
  // A running dialogue cannot change its addresses.
  const isUsable = refund === null ? chosen.length > 0 : chosen.length === addresses.length;
  const mails = isUsable ? Math.min(wanted, ...chosen.map(({ left }) => left)) : 0;
  for (const { address } of chosen) count(turn, address, mails, schedule);
  return { addresses: chosen.map(({ address }) => address), mails, day };
}

function count(turn: Turn, address: string, mails: number, schedule: readonly number[]): void {
  if (mails === 0 || warmUpOf(turn, address, schedule) === null) return;
  const row = rowOfToday(turn, address, schedule);
  turn.put(addressKey(address), { ...row, sent: Math.max(0, row.sent + mails) } satisfies AddressRow);
}

/** What the address has sent today still counts. @param warmUpDay starts at 1; null ends the warm-up */
export function setDay(turn: Turn, address: string, warmUpDay: number | null): void {
  const day = dayOf(turn);
  const row = turn.get<AddressRow>(addressKey(address));
  const step = warmUpDay === null ? null : warmUpDay - 1;
  turn.put(addressKey(address), { step, day, sent: row?.day === day ? row.sent : 0 } satisfies AddressRow);
}
