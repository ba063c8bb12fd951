/** Takes the warning that a mailbox is nearly full. One turn stores it and records that, so it is stored once. */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { receive } from './deliver.ts';
import { openMailbox } from './open-mailbox.ts';
import type { MailboxAnswers, MailboxCommand } from './protocol.ts';
import { needsWarning } from './quota.ts';

export function warnOfQuota(
  turn: Turn,
  { message }: MailboxCommand & { readonly kind: 'warnOfQuota' },
): MailboxAnswers['warnOfQuota'] {
  const box = openMailbox(turn);
  if (!needsWarning(box.head)) return { isStored: false };
  box.head.isWarnedOfQuota = true;
  // Without an address, no forward or Sieve script applies.
  const recipient = { mailboxId: turn.key, address: '', prefix: new Uint8Array(0), folder: 'INBOX', fingerprint: null };
  receive(box, message, recipient, true);
  return { isStored: true };
}
