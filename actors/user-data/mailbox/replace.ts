/**
 * REPLACE (RFC 8508): stores a message and removes the one that it replaces.
 *
 * Within a mailbox, both happen in one turn or not at all. An original in another mailbox is removed by a notice, as for a MOVE.
 */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { append } from './deliver.ts';
import { expunge } from './expunge.ts';
import { openMailbox } from './open-mailbox.ts';
import { type MailboxAnswers, type MailboxCommand, mailboxes } from './protocol.ts';
import { messageKey, type MessageRow } from './rows.ts';

export function replace(turn: Turn, command: MailboxCommand & { readonly kind: 'replace' }): MailboxAnswers['replace'] {
  const { replacement, mailboxId, folderId, uid, emailId, keepMs = 0 } = command;
  if (mailboxId !== turn.key) {
    const added = append(turn, replacement);
    turn.tell(mailboxes.ref(mailboxId), { kind: 'movedOut', folderId, originals: [{ uid, emailId }], keepMs });
    return added;
  }
  const original = turn.get<MessageRow>(messageKey(folderId, uid));
  if (original?.emailId !== emailId || openMailbox(turn).folderOrRemains(folderId)?.row.isGone !== false) return null;
  const { usedBytes } = openMailbox(turn).head;
  // RFC 8508 §3.4: the removal comes first, so that the quota applies to the net change.
  expunge(turn, { ...command, kind: 'expunge', uids: [uid] });
  // Removing one of several copies frees nothing.
  const isExemptFromQuota = replacement.message.body.sizeBytes <= usedBytes - openMailbox(turn).head.usedBytes;
  return append(turn, { ...replacement, fingerprint: null }, { isExemptFromQuota });
}
