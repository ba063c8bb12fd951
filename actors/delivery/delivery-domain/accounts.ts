/**
 * Relates queue items to accounts. An item belongs to the account that submitted it and to the one that forwarded it.
 *
 * It counts towards the backlog of the account that chose its recipients, but only once it has waited. Mail that leaves promptly
 * therefore costs no row and no notice.
 */
import { submittingAccountOf } from '../../mail/message.ts';
import { changeBacklog } from '../account-backlog.ts';
import type { Job, OfAccounts } from './protocol.ts';
import type { Item, Queue } from './queue.ts';
import { itemKey, type ItemRow } from './rows.ts';

export const countAfterMs = 10_000;
const countedPerTurnMax = 200;

/** An older leader mixes the recipients of several forwarders in one item, which then belongs to none of them. */
function forwarderOf({ recipients }: ItemRow): string | null {
  const first = recipients[0]?.forwarder;
  return first !== undefined && recipients.every(({ forwarder }) => forwarder === first) ? first : null;
}

export function accountsOf(row: ItemRow): OfAccounts {
  const accountIds = [submittingAccountOf(row.message.envelope), forwarderOf(row)].filter((id) => id !== null);
  return accountIds.length === 0 ? {} : { accountIds };
}

export function holdChecksOf({ row, state }: Item): Pick<Job, 'holdChecks'> {
  const { envelope, receivedAtMs, checkedAtMs } = row.message;
  if (checkedAtMs === undefined || state.isReleased === true) return {};
  const [submitter, forwarder] = [submittingAccountOf(envelope), forwarderOf(row)];
  // Scheduled mail has a hold of its own for the submitter. Its forwards were resolved when it was submitted.
  const holdChecks = [
    ...(submitter === null ? [] : [{ accountId: submitter, acceptedMs: receivedAtMs }]),
    ...(forwarder === null ? [] : [{ accountId: forwarder, acceptedMs: checkedAtMs, isForward: true }]),
  ];
  return holdChecks.length === 0 ? {} : { holdChecks };
}

export const chargedAccountOf = (row: ItemRow): string | null =>
  row.message.checkedAtMs === undefined ? null : (forwarderOf(row) ?? submittingAccountOf(row.message.envelope));

function count({ turn }: Queue, row: ItemRow, by: 1 | -1): void {
  const accountId = chargedAccountOf(row);
  if (accountId !== null) changeBacklog(turn, accountId, by, row.message.body.sizeBytes);
}

export function enterBacklog(queue: Queue, { id, row }: Omit<Item, 'state'>): void {
  // The ids of a restored queue can be behind its last counted one.
  if (id <= (queue.head.countedTo ?? '')) count(queue, row, 1);
  else if (chargedAccountOf(row) !== null) queue.head.hasUncounted = true;
}

export function leaveBacklog(queue: Queue, { id, row }: Item): void {
  if (id <= (queue.head.countedTo ?? '')) count(queue, row, -1);
}

/** Ends the item's part in the backlog, so that dropped mail does not keep its account from sending. */
export function uncharge(queue: Queue, item: Item): Item {
  if (chargedAccountOf(item.row) === null) return item;
  leaveBacklog(queue, item);
  const { checkedAtMs: _charged, ...message } = item.row.message;
  const row = { ...item.row, message };
  queue.turn.put(itemKey(item.id), row);
  return { ...item, row };
}

/** Counts the items that have waited long enough, in the order of their arrival. */
export function countWaiting(queue: Queue): void {
  const { turn, head } = queue;
  if (head.hasUncounted !== true) return;
  // The first read is short, because in a queue that keeps up, the oldest item is already too young.
  for (const limit of [1, countedPerTurnMax]) {
    const from = head.countedTo === undefined ? {} : { from: itemKey(head.countedTo) };
    const rows = turn.range<ItemRow>({ prefix: ['i'], ...from, limit });
    for (const { key, value } of rows) {
      if (Math.abs(turn.nowMs - value.enqueuedMs) < countAfterMs) return;
      count(queue, value, 1);
      head.countedTo = String(key[1]);
    }
    if (rows.length < limit) {
      delete head.hasUncounted;
      return;
    }
  }
  queue.isBehind = true;
}
