/** The receiving half of COPY and MOVE between two mailboxes. The IMAP edge reads the messages and attaches their bodies. */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { normaliseFlags } from './flag-names.ts';
import { addMessage } from './messages.ts';
import { openMailbox } from './open-mailbox.ts';
import type { MailboxAnswers, MailboxCommand } from './protocol.ts';
import { checkRoom } from './quota.ts';
import { sizeOf } from './rows.ts';
import { findThread } from './threads.ts';

/** A copy keeps its email id and thread id (RFC 8474 §5). */
export function copyIn(
  turn: Turn,
  { folderId, messages }: MailboxCommand & { readonly kind: 'copyIn' },
): MailboxAnswers['copyIn'] {
  const box = openMailbox(turn);
  const folder = box.folder(folderId);
  const uids = messages.map((message) => {
    const row = { ...message, flags: normaliseFlags(message.flags), modSeq: 0 };
    const sizeBytes = sizeOf(row);
    checkRoom(box.head, sizeBytes);
    // Lets a mailbox of an earlier release build its thread index before this message enters it.
    findThread(box, row.header);
    const uid = addMessage(box, folder, row);
    const detail = { mailboxId: turn.key, folder: folder.row.name, uid, sizeBytes, by: 'copy' };
    turn.record({ subject: row.mailId, kind: 'appended', detail });
    return uid;
  });
  box.save();
  return { uids };
}
