/**
 * Brings messages back into a mailbox under new UIDs: kept ones (`retention.ts`), and those of a backup.
 *
 * The caller decides which messages are missing, by the queries of this file. A message keeps its email id, so the next comparison
 * finds it.
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { skipIfCold } from '../../../runtime/store/cold-reads.ts';
import { rowsAsked } from './bulk.ts';
import { setSpecialUse } from './emails/folder-changes.ts';
import { emailKey, type EmailRow, isVisible } from './emails/rows.ts';
import { knownDelivery, rememberDelivery } from './fingerprints.ts';
import { normaliseFlags } from './flag-names.ts';
import { findFolder } from './folder-names.ts';
import { folderNamed, parseSpecialUse } from './folders.ts';
import { addMessage, checkRoomFor } from './messages.ts';
import { type OpenFolder, type OpenMailbox, openMailbox } from './open-mailbox.ts';
import {
  type MailboxAnswers,
  type MailboxCommand,
  type MailboxQuery,
  type FolderId,
  defaultFolders,
} from './protocol.ts';
import { removeKept } from './retention.ts';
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
import { chosenSubscription, isSubscribedByDefault, subscribe } from './subscriptions.ts';
import { findThread } from './threads.ts';
import { findSpecialFolder, pathOf, specialFolder, subscribedFolder } from './target-folders.ts';

type Command<Kind> = MailboxCommand & { readonly kind: Kind };
type Query<Kind> = MailboxQuery & { readonly kind: Kind };

/** Removes the kept row in the same turn, so a repetition finds nothing to do. */
export function undelete(turn: Turn, { id, into }: Command<'undelete'>): MailboxAnswers['undelete'] {
  const kept = turn.get<KeptRow>(keptKey(id));
  if (kept === undefined) return { isAdded: false };
  const box = openMailbox(turn);
  const folder = into === null ? formerFolder(box, id[1], kept) : subscribedFolder(box, into);
  addAgain(box, folder, kept.message, 'undelete');
  removeKept(box, id, kept, true);
  box.save();
  return { isAdded: true };
}

const isPresent = (view: View, { emailId }: MessageRow): boolean =>
  view.get<EmailRow>(emailKey(emailId))?.[4].some(isVisible) === true;

const isDraft = ({ specialUse, message }: KeptRow): boolean =>
  specialUse === '\\Drafts' || message.flags.includes('\\Draft');

export function recoverEmail(turn: Turn, { id }: Command<'recoverEmail'>): MailboxAnswers['recoverEmail'] {
  const kept = turn.get<KeptRow>(keptKey(id));
  if (kept === undefined || isPresent(turn, kept.message)) return { wasKept: kept !== undefined, folderName: null };
  const box = openMailbox(turn);
  // In the trash it would be deleted again.
  const outOfTrash = (): OpenFolder =>
    isDraft(kept) ? specialFolder(box, '\\Drafts', 'Drafts') : subscribedFolder(box, 'INBOX');
  const folder = kept.specialUse === '\\Trash' ? outOfTrash() : formerFolder(box, id[1], kept);
  addAgain(box, folder, kept.message, 'undelete');
  removeKept(box, id, kept, true);
  box.save();
  return { wasKept: true, folderName: pathOf(box, folder) };
}

function formerFolder(box: OpenMailbox, folderId: FolderId, { folderName, specialUse }: KeptRow): OpenFolder {
  // The id finds a folder that was renamed.
  if (box.folderOrRemains(folderId)?.row.isGone === false) return box.folder(folderId);
  // A newer folder with the same use has replaced it. An older one existed beside it.
  const special = specialUse === null ? null : findSpecialFolder(box, specialUse);
  if (special !== null && special.id > folderId) return special;
  const folder = subscribedFolder(box, folderName);
  restoreUse(box, folder, specialUse);
  return folder;
}

function restoreUse(box: OpenMailbox, folder: OpenFolder, use: string | null): void {
  if (use === null || folder.row.specialUse !== null) return;
  // Delivery prefers the default name, so this folder would draw new mail away from the one that clients know.
  if (defaultFolders.get(pathOf(box, folder)) === use && findSpecialFolder(box, use) !== null) return;
  setSpecialUse(box, folder, use);
}

export function restoreFolder(
  turn: Turn,
  { name, specialUse, isSubscribed }: Command<'restoreFolder'>,
): MailboxAnswers['restoreFolder'] {
  const box = openMailbox(turn);
  const isAdded = findFolder(turn, name) === null;
  const folder = isSubscribed ? subscribedFolder(box, name) : folderNamed(box, name);
  restoreUse(box, folder, parseSpecialUse(specialUse));
  box.save();
  const byDefault = isSubscribedByDefault(folder.id, folder.row);
  const chosen = chosenSubscription(turn, name);
  if ((isAdded || chosen === null) && (chosen ?? byDefault) !== isSubscribed) {
    try {
      subscribe(turn, { kind: isSubscribed ? 'subscribe' : 'unsubscribe', name });
    } catch (error) {
      // A limit on subscriptions must not keep mail from coming back.
      if (!(error instanceof OperationError) || !['badFolderName', 'tooManySubscriptions'].includes(error.code))
        throw error;
    }
  }
  return { isAdded };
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
  const folderId = findFolder(turn, name);
  const folder = folderId === null ? subscribedFolder(box, name) : box.folder(folderId);
  // Lets a mailbox of an earlier release build its thread index before this message enters it.
  findThread(box, message.header);
  const uid = addAgain(box, folder, { ...message, flags: normaliseFlags(message.flags), modSeq: 0 }, 'restore');
  rememberDelivery(box, fingerprint, [folder.id, uid, message.mailId]);
  box.save();
  return { isAdded: true };
}

/**
 * A reference that is added and removed at once makes the entry carry the bytes, which retires their object (`runtime/tiering/`).
 * The shard's other references then keep the bytes, wherever their messages have moved meanwhile.
 */
export function repairBody(turn: Turn, { body }: Command<'repairBody'>): MailboxAnswers['repairBody'] {
  turn.holdBody(body, 'repair');
  turn.releaseBody(body.hash, 'repair');
  return {};
}

/** Clears \Deleted, or the next EXPUNGE would remove the message again. */
function addAgain(box: OpenMailbox, folder: OpenFolder, message: MessageRow, by: string): number {
  const sizeBytes = sizeOf(message);
  checkRoomFor(box, message);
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

const deletedPerPageMax = 250;

export function deletedEmails(
  view: View,
  { after, areDrafts }: Query<'deletedEmails'>,
): MailboxAnswers['deletedEmails'] {
  const from = after === null ? null : { from: keptKey(after) };
  const rows = view.range<KeptRow>({ prefix: ['k'], ...from, reverse: true, limit: deletedPerPageMax });
  const emails = rows
    .filter(({ value }) => isDraft(value) === areDrafts && !isPresent(view, value.message))
    .map(({ key, value: { folderName, message } }) => ({
      id: keptIdOf(key),
      key: (areDrafts && message.header.messageId) || message.emailId,
      folderName,
      from: message.header.from,
      subject: message.header.subject,
      receivedMs: message.internalDateMs,
      sizeBytes: sizeOf(message),
    }));
  return { emails, next: rows.length < deletedPerPageMax ? null : keptIdOf(rows.at(-1)!.key) };
}

/** Reads in the order of the change feed, so a message that is moved between two pages is not missed. */
export function identities(view: View, { since, limit }: Query<'identities'>): MailboxAnswers['identities'] {
  const feed = view.range<FeedRow>({ prefix: ['c'], from: feedKey(since), limit: rowsAsked(limit) });
  return feed.flatMap(({ value: [folderId, uid] }) => {
    const row = skipIfCold(() => view.get<MessageRow>(messageKey(folderId, uid)));
    if (row === undefined) return [];
    return [{ folderId, uid, modSeq: row.modSeq, emailId: row.emailId, contentKey: contentKeyOf(row) }];
  });
}
