/**
 * Brings messages back into a mailbox under new UIDs: kept ones (`retention.ts`), and those of a backup.
 *
 * The caller decides which messages are missing, by the queries of this file. A message keeps its email id, so the next comparison
 * finds it.
 */
import type { Turn, View } from '../../runtime/actor/actor.ts';
import { rowsAsked } from './bulk.ts';
import { knownDelivery, rememberDelivery } from './fingerprints.ts';
import { normaliseFlags } from './flag-names.ts';
import { findFolder } from './folder-names.ts';
import { folderNamed } from './folders.ts';
import { addMessage } from './messages.ts';
import { type OpenFolder, type OpenMailbox, openMailbox } from './open-mailbox.ts';
import type { MailboxAnswers, MailboxCommand, MailboxQuery } from './protocol.ts';
import { checkRoom } from './quota.ts';
import { dropKept } from './retention.ts';
import {
  contentKeyOf,
  type FeedRow,
  feedKey,
  keptIdOf,
  keptKey,
  type KeptRow,
  messageKey,
  type MessageRow,
  sizeOf,
} from './rows.ts';
import { findThread } from './threads.ts';

type Command<Kind> = MailboxCommand & { readonly kind: Kind };
type Query<Kind> = MailboxQuery & { readonly kind: Kind };

/** Removes the kept row in the same turn, so a repetition finds nothing to do. */
export function undelete(turn: Turn, { id, into }: Command<'undelete'>): MailboxAnswers['undelete'] {
  const box = openMailbox(turn);
  const kept = turn.get<KeptRow>(keptKey(id));
  if (kept === undefined) return { isAdded: false };
  const folder = into === null ? originalFolder(box, id[1], kept) : folderNamed(box, into);
  addAgain(box, folder, kept.message, 'undeleted');
  dropKept(turn, id, kept);
  box.save();
  return { isAdded: true };
}

/** Follows a folder that was renamed, and recreates one that was deleted. */
function originalFolder(box: OpenMailbox, folderId: number, { folderName, specialUse }: KeptRow): OpenFolder {
  const same = box.folderOrRemains(folderId);
  if (same !== null && !same.row.isGone) return same;
  const isNew = findFolder(box.turn, folderName) === null;
  const folder = folderNamed(box, folderName);
  if (isNew) folder.row.specialUse = specialUse;
  return folder;
}

/** The fingerprint stops a retry or a concurrent restore from adding the message twice. */
export function restore(
  turn: Turn,
  { folder: name, message, fingerprint }: Command<'restore'>,
): MailboxAnswers['restore'] {
  const box = openMailbox(turn);
  const known = knownDelivery(box, fingerprint);
  if (known !== null && box.folderOrRemains(known[0])?.row.isGone === false) {
    if (turn.get(messageKey(known[0], known[1])) !== undefined) return { isAdded: false };
  }
  const folder = folderNamed(box, name);
  // Lets a mailbox of an earlier release build its thread index before this message enters it.
  findThread(box, message.header);
  const uid = addAgain(box, folder, { ...message, flags: normaliseFlags(message.flags), modSeq: 0 }, 'restored');
  rememberDelivery(box, fingerprint, [folder.id, uid, message.mailId]);
  box.save();
  return { isAdded: true };
}

/** Clears \Deleted, or the next EXPUNGE would remove the message again. */
function addAgain(box: OpenMailbox, folder: OpenFolder, message: MessageRow, by: string): number {
  const sizeBytes = sizeOf(message);
  checkRoom(box.head, sizeBytes);
  const uid = addMessage(box, folder, { ...message, flags: message.flags.filter((flag) => flag !== '\\Deleted') });
  const detail = { mailboxId: box.turn.key, folder: folder.row.name, uid, sizeBytes, by };
  box.turn.record({ subject: message.mailId, kind: 'appended', detail });
  return uid;
}

export function keptMessages(view: View, { after, limit }: Query<'keptMessages'>): MailboxAnswers['keptMessages'] {
  const rows = view.range<KeptRow>({ prefix: ['k'], from: keptKey(after), limit: rowsAsked(limit) });
  return {
    messages: rows.map(({ key, value: { folderName, withFolder, message } }) => ({
      id: keptIdOf(key),
      folderName,
      withFolder,
      emailId: message.emailId,
      sizeBytes: sizeOf(message),
    })),
    isDeletingFolder: view.range({ prefix: ['z'], limit: 1 }).length > 0,
  };
}

/** Reads in the order of the change feed, so a message that is moved between two pages is not missed. */
export function identities(view: View, { since, limit }: Query<'identities'>): MailboxAnswers['identities'] {
  const feed = view.range<FeedRow>({ prefix: ['c'], from: feedKey(since), limit: rowsAsked(limit) });
  return feed.flatMap(({ value: [folderId, uid] }) => {
    const row = view.get<MessageRow>(messageKey(folderId, uid));
    if (row === undefined) return [];
    return [{ folderId, uid, modSeq: row.modSeq, emailId: row.emailId, contentKey: contentKeyOf(row) }];
  });
}
