/**
 * Keeps a message for a while after it has been rejected, has expired or has lost its owner, so that an operator can undelete it.
 *
 * Its row and its bodies stay, and it moves to lists of its own. A post stays open in its fan-out, which so remembers the members
 * that already have it.
 */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { recordPostEvent } from '../../mail/post-events.ts';
import { type Post, targetIdOf } from '../../mail/post.ts';
import { fanOutOf } from '../fan-out/protocol.ts';
import type { Branch } from '../spool/protocol.ts';
import type { HeldUsage, Undelete } from './protocol.ts';
import {
  bodiesOf,
  decidedKey,
  deletedPoolOf,
  deletedPools,
  deletedUsageKey,
  enter,
  expiryKey,
  heldKey,
  type HeldRow,
  leave,
  noUsage,
  remind,
} from './rows.ts';

/** For each pool of a partition. It has room for all that can wait there under the default bounds. */
export const deletedMax: HeldUsage = { messages: 25_000, sizeBytes: 1024 ** 3 };
const erasedPerTurn = 25;

export function endPost(turn: Turn, { message: { mailId }, targets }: Post): void {
  turn.tell(fanOutOf(mailId), { kind: 'dropped', mailId, groupId: targetIdOf(targets[0]!) });
}

export function erase(turn: Turn, row: HeldRow): void {
  leave(turn, row);
  for (const { body, tag } of bodiesOf(row)) turn.releaseBody(body.hash, tag);
  if (row.parcel.kind === 'post') endPost(turn, row.parcel.post);
}

function isOverfull(turn: Turn, pool: string): boolean {
  const { messages, sizeBytes } = turn.get<HeldUsage>(deletedUsageKey(pool)) ?? noUsage;
  return messages > deletedMax.messages || sizeBytes > deletedMax.sizeBytes;
}

/** Asks for `eraseOldest` at once if its pool is then beyond the bound. */
export function keepDeleted(
  turn: Turn,
  { message, parcel }: HeldRow,
  outcome: NonNullable<HeldRow['message']['deleted']>['outcome'],
): void {
  enter(turn, { message: { ...message, deleted: { atMs: turn.latestMs, outcome } }, parcel });
  if (isOverfull(turn, deletedPoolOf(message))) turn.announce();
}

/** Erases what is too old or beyond the bound. Returns true if it needs another turn. */
export function eraseOldest(turn: Turn, keepMs: number): boolean {
  let erased = 0;
  for (const pool of deletedPools) {
    for (const { key } of turn.range({ prefix: ['x', pool], limit: erasedPerTurn })) {
      if (Number(key[2]) + keepMs > turn.earliestMs && !isOverfull(turn, pool)) break;
      erase(turn, turn.get<HeldRow>(heldKey(String(key[3])))!);
      if (++erased === erasedPerTurn) return true;
    }
  }
  return false;
}

/** Lets the message wait again, for a full period. */
export function undelete(turn: Turn, stored: HeldRow, { newOwner }: Undelete): void {
  const row = newOwner === undefined ? stored : withOwner(turn, stored, newOwner);
  const { deleted: _ended, ...before } = row.message;
  const message = { ...before, heldMs: turn.nowMs, keptSinceMs: turn.latestMs };
  const { parcel } = row;

  leave(turn, stored);
  turn.delete(decidedKey(message.id));
  turn.delete(expiryKey(before.keptSinceMs, message.id));
  enter(turn, { message, parcel });

  if (message.quarantine?.cause.reason !== 'spam') remind(turn, message);
  const mail = (parcel.kind === 'post' ? parcel.post : parcel.accept).message;
  recordPostEvent(turn, mail, { kind: 'reviewHeld', address: message.address, reason: 'undeleted' });
}

function withOwner(
  turn: Turn,
  { message, parcel }: HeldRow,
  { id, address }: NonNullable<Undelete['newOwner']>,
): HeldRow {
  if (parcel.kind === 'post') {
    endPost(turn, parcel.post);
    const targets = parcel.post.targets.map(({ onlyMailboxIds: _ofOldGroup, ...target }) => ({
      ...target,
      groupId: id,
    }));
    return { message: { ...message, groupId: id }, parcel: { ...parcel, post: { ...parcel.post, targets } } };
  }

  const moved = <Form extends Branch>(form: Form): Form => ({
    ...form,
    recipients: form.recipients.map((copy) => ({ ...copy, mailboxId: id })),
  });
  const { addressing, branches } = parcel.accept;
  // Without addressees, a release uses the stored copies. The rest of `addressing` names bodies that the row holds.
  const accept = {
    ...moved(parcel.accept),
    ...(branches && { branches: branches.map(moved) }),
    ...(addressing && { addressing: { ...addressing, addressees: [] } }),
  };
  return {
    message: { ...message, address, quarantine: { ...message.quarantine!, mailboxId: id } },
    parcel: { ...parcel, accept },
  };
}
