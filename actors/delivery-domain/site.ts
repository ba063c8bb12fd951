/**
 * A site is a queue that lends connection slots and rate permits to the queues that share its limits.
 *
 * Loans and the site's own use count against the same limits. A slot that is not returned is freed when its lease ends. A
 * refused borrower is notified when capacity is free. Couriers request the loan before they ask the borrower for mail.
 */
import { closeDialogue, keepDialogue } from './dialogues.ts';
import {
  type DeliveryDomainAnswers,
  type DeliveryDomainCommand,
  deliveryDomains,
  type DeliveryPolicy,
} from './protocol.ts';
import type { Queue } from './queue.ts';
import { type DialogueRow, dialogueKey } from './rows.ts';
import { rateAtMs, takePermit } from './wake.ts';

type Lend = DeliveryDomainCommand & { readonly kind: 'lend' };

export function lend(queue: Queue, command: Lend): DeliveryDomainAnswers['lend'] {
  const { courier, policy, borrower, mailsMax, unused } = command;
  const { head, turn } = queue;
  head.policy = policy;
  if (policy.perMinute > 0) head.arrivalMs -= (unused * 60_000) / policy.perMinute;
  // It is gone where its time was up: somebody else may have it.
  const isOpen = command.place !== null && turn.get<DialogueRow>(dialogueKey(command.place)) !== undefined;
  const hasRoom = isOpen ? head.dialogues <= policy.concurrency : head.dialogues < policy.concurrency;
  const mails = hasRoom && !head.isPaused ? takePermits(queue, policy, mailsMax) : 0;
  if (mails === 0 && mailsMax > 0 && head.waiting?.includes(borrower) !== true)
    head.waiting = [...(head.waiting ?? []), borrower];
  const place = command.place ?? turn.newId();
  // One that gets no more mail may have some in hand.
  if (mails > 0 || (isOpen && mailsMax > 0)) {
    if (!isOpen) head.dialogues++;
    keepDialogue(queue, place, { courier, policy, inHand: mails });
    return { place, mails };
  }
  if (isOpen) closeDialogue(queue, place);
  return { place: null, mails: 0 };
}

function takePermits(queue: Queue, policy: DeliveryPolicy, mailsMax: number): number {
  let mails = 0;
  while (mails < mailsMax && takePermit(queue, policy)) mails++;
  return mails;
}

/** Tells as many of those who wait as there is room for, who waited longest first. They ask again, and may come too late. */
export function callBorrowers({ head, turn }: Queue): void {
  const { waiting, policy } = head;
  if (waiting === undefined || policy === null || head.isPaused || rateAtMs(head) > turn.nowMs) return;
  const room = Math.max(0, policy.concurrency - head.dialogues);
  for (const borrower of waiting.slice(0, room)) turn.tell(deliveryDomains.ref(borrower), { kind: 'look' });
  if (waiting.length > room) head.waiting = waiting.slice(room);
  else delete head.waiting;
}
