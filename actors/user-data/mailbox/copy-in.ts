/**
 * COPY and MOVE between two mailboxes. The IMAP edge reads the messages and attaches their bodies.
 *
 * The turn that stores the copies of a MOVE also notifies the source, so the originals are removed even if the edge fails. A MOVE
 * that is repeated before then finds its copies.
 */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { digest } from '../../mail/fingerprint.ts';
import { expunge } from './expunge.ts';
import { knownDelivery, rememberDelivery } from './fingerprints.ts';
import { normaliseFlags } from './flag-names.ts';
import { addMessage, checkRoomFor } from './messages.ts';
import { findMailbox, openMailbox } from './open-mailbox.ts';
import { type MailboxAnswers, type MailboxCommand, mailboxes, type MailboxNotice } from './protocol.ts';
import { isKeptFull } from './retention.ts';
import { messageKey, type MessageRow, sizeOf } from './rows.ts';
import { findThread } from './threads.ts';

/** A copy keeps its email id and thread id (RFC 8474 §5). */
export function copyIn(
  turn: Turn,
  { folderId, messages, movedFrom: from, keepMs = 0 }: MailboxCommand & { readonly kind: 'copyIn' },
): MailboxAnswers['copyIn'] {
  const box = openMailbox(turn);
  const folder = box.folder(folderId);
  const uids = messages.map((message, at) => {
    const fingerprint =
      from === undefined ? null : digest(['move', from.mailboxId, `${from.folderId} ${from.uids[at]} ${folderId}`]);
    const known = knownDelivery(box, fingerprint);
    if (known !== null && turn.get<MessageRow>(messageKey(folderId, known[1]))?.emailId === message.emailId)
      return known[1];
    const row = { ...message, flags: normaliseFlags(message.flags), modSeq: 0 };
    const sizeBytes = sizeOf(row);
    checkRoomFor(box, row);
    // Lets a mailbox of an earlier release build its thread index before this message enters it.
    findThread(box, row.header);
    const uid = addMessage(box, folder, row);
    rememberDelivery(box, fingerprint, [folderId, uid, row.mailId]);
    const detail = { mailboxId: turn.key, folder: folder.row.name, uid, sizeBytes, by: 'copy' };
    turn.record({ subject: row.mailId, kind: 'appended', detail });
    return uid;
  });
  if (from !== undefined) {
    const originals = messages.map(({ emailId }, at) => ({ uid: from.uids[at]!, emailId }));
    turn.tell(mailboxes.ref(from.mailboxId), { kind: 'movedOut', folderId: from.folderId, originals, keepMs });
  }
  box.save();
  return { uids };
}

/** Removes the originals that the edge has not removed yet. */
export function movedOut(
  turn: Turn,
  { folderId, originals, keepMs }: MailboxNotice & { readonly kind: 'movedOut' },
): void {
  if (findMailbox(turn)?.folderOrRemains(folderId)?.row.isGone !== false) return;
  for (const { uid, emailId } of originals) {
    // An emptied folder can take over the UIDs of another server, so the UID alone may name another message.
    if (turn.get<MessageRow>(messageKey(folderId, uid))?.emailId !== emailId) continue;
    // A notice cannot be refused. The edge's own expunge reports the bound to the client.
    if (isKeptFull({ ...openMailbox(turn).head, keepDeletedMs: keepMs })) return;
    expunge(turn, { kind: 'expunge', folderId, uids: [uid], keepMs });
  }
}
