/**
 * Adds a message to a mailbox, from SMTP (`deliver`) or from IMAP APPEND and import (`append`).
 *
 * A message that is resent within a day is stored once. A delivery writes the same few rows regardless of the mailbox's size.
 */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { withTraceId } from '../../../runtime/observe/tracing/traceparent.ts';
import type { OutcomeDetail } from '../../mail/outcome.ts';
import { isCanaryMailbox } from '../../mail/canary.ts';
import { recordInspection } from '../../mail/inspection-record.ts';
import type { IncomingMessage, Recipient } from '../../mail/message.ts';
import { duplicate, tellAccepted, tellOutcomes } from '../../tracking/client/tell-events.ts';
import { applyPlan, noteIfUnfiltered } from './filter/apply.ts';
import { knownDelivery, rememberDelivery } from './fingerprints.ts';
import { normaliseFlags } from './flag-names.ts';
import { findFolder } from './folder-names.ts';
import { folderNamed } from './folders.ts';
import { canKeepUid } from './kept-uids.ts';
import { addMessage } from './messages.ts';
import { findMailbox, type OpenFolder, type OpenMailbox, openMailbox } from './open-mailbox.ts';
import type { FolderId, MailboxAnswers, MailboxCommand, MailboxNotice, Uid } from './protocol.ts';
import { checkRoom, hasRoom } from './quota.ts';
import { noSuchFolder } from './refusals.ts';
import { inboxId, messageKey, type MessageRow, rootId } from './rows.ts';
import { isOwnCopy, tellSender } from './tell-sender.ts';
import { findThread } from './threads.ts';
import { senderLine } from '../../mail/sender-line.ts';

/** The folder id and UID of a message that a script has discarded, rejected or only redirected. */
const notStored = [0, 0] as const;

/** Neither is a hard bounce: the address may be an alias with other members. */
const removed: OutcomeDetail = { type: 'bounced', class: 'soft', reason: 'noSuchMailbox', enhanced: '5.1.1' };
const rejected: OutcomeDetail = { type: 'bounced', class: 'blocked', reason: 'rejectedByFilter', enhanced: '5.7.1' };

/** Accepts a message with a single recipient, directly from an edge. @throws `noSuchMailbox` */
export function deliver(
  turn: Turn,
  { message, recipient }: MailboxCommand & { readonly kind: 'deliver' },
): MailboxAnswers['deliver'] {
  return receive(openMailbox(turn), message, recipient, true);
}

/**
 * Delivers a message from the spool. It has already been accepted, so the quota does not apply. The exception is the sender's
 * own copy in Sent, which is skipped when over quota, because a sender could otherwise fill the disk.
 */
export function receiveNotice(turn: Turn, { message, recipient }: MailboxNotice): void {
  const box = findMailbox(turn);
  if (box === null) {
    const detail = { address: recipient.address, mailboxId: turn.key, reason: 'noSuchMailbox' };
    turn.record({
      subject: message.mailId,
      kind: 'failed',
      detail: withTraceId(detail, message.envelope),
      logLines: senderLine(message),
    });
    tellOutcomes(turn, message, [recipient], () => removed);
    tellSender(turn, 'failure', message, recipient);
    return;
  }
  if (isOwnCopy(recipient) && !hasRoom(box.head, message.body.sizeBytes)) {
    const detail = { mailboxId: turn.key, folder: recipient.folder, reason: 'overQuota' };
    turn.record({
      subject: message.mailId,
      kind: 'leftOut',
      detail: withTraceId(detail, message.envelope),
      logLines: senderLine(message),
    });
    return;
  }
  const { mailId } = receive(box, message, recipient, false);
  if (mailId !== message.mailId) tellOutcomes(turn, message, [recipient], () => duplicate(mailId));
}

function receive(
  box: OpenMailbox,
  { acceptance, ...message }: IncomingMessage,
  recipient: Recipient,
  isAccepted: boolean,
): MailboxAnswers['deliver'] {
  const { turn } = box;
  const known = knownDelivery(box, recipient.fingerprint);
  if (known !== null) return { folderId: known[0], uid: known[1], mailId: known[2], resend: true };
  // The trace, the mail log and the latency are derived from these records.
  const isCanary = isCanaryMailbox(turn.key);
  if (isAccepted && !isCanary) recordAccepted(turn, message);
  tellAccepted(turn, message, acceptance);
  const { prefix, address, filter } = recipient;
  // RFC 8474 §5.1: the copies that a script files have one email id.
  let content: Omit<MessageRow, 'modSeq'> | undefined;
  const places: (readonly [FolderId, Uid])[] = [];
  const store = (folder: OpenFolder, flags: readonly string[]): void => {
    content ??= { ...contentOf(box, message), prefix, address };
    const uid = addMessage(box, folder, { ...content, flags });
    places.push([folder.id, uid]);
    if (isCanary) return;
    const detail = { address, mailboxId: turn.key, folder: pathOf(box, folder), uid };
    turn.record({
      subject: message.mailId,
      kind: 'delivered',
      detail: withTraceId(detail, message.envelope),
      logLines: senderLine(message),
    });
  };
  const defaultFolder = (): OpenFolder => targetFolder(box, recipient);
  let isRejected = false;
  if (filter !== undefined) ({ isRejected } = applyPlan({ box, message, recipient, defaultFolder, store }, filter));
  else {
    store(defaultFolder(), normaliseFlags(recipient.flags ?? []));
    if (!isOwnCopy(recipient)) noteIfUnfiltered(turn, message, recipient);
  }
  const [folderId, uid] = places[0] ?? notStored;
  rememberDelivery(box, recipient.fingerprint, [folderId, uid, message.mailId]);
  box.save();
  tellOutcomes(turn, message, [recipient], () => (isRejected ? rejected : { type: 'delivered' }));
  if (!isRejected) tellSender(turn, 'success', message, recipient);
  return { folderId, uid, mailId: message.mailId, resend: false };
}

export function append(turn: Turn, command: MailboxCommand & { readonly kind: 'append' }): MailboxAnswers['append'] {
  const { message, keptUid } = command;
  const box = openMailbox(turn);
  const known = knownDelivery(box, command.fingerprint);
  const there = known === null ? null : box.folderOrRemains(known[0]);
  // If the folder was deleted, a repeated import must store the messages again instead of reporting duplicates.
  if (known !== null && there !== null && !there.row.isGone) {
    const [folderId, uid] = known;
    const isGone = turn.get(messageKey(folderId, uid)) === undefined;
    if (!isGone || command.again !== true) {
      return { folderId, uid, uidValidity: there.row.uidValidity, resend: true, isGone };
    }
  }
  const flags = normaliseFlags(command.flags);
  const folder = appendFolder(box, command);
  checkRoom(box.head, message.body.sizeBytes);
  const content = contentOf(box, message);
  const wanted = keptUid !== undefined && canKeepUid(folder.row, keptUid.source, keptUid.uid) ? keptUid.uid : undefined;
  const uid = addMessage(box, folder, { ...content, flags, internalDateMs: command.internalDateMs }, wanted);
  rememberDelivery(box, command.fingerprint, [folder.id, uid, message.mailId]);
  const detail = { mailboxId: turn.key, folder: folder.row.name, uid, sizeBytes: message.body.sizeBytes };
  turn.record({ subject: message.mailId, kind: 'appended', detail });
  box.save();
  return { folderId: folder.id, uid, uidValidity: folder.row.uidValidity, resend: false, isGone: false };
}

function contentOf(box: OpenMailbox, message: IncomingMessage): Omit<MessageRow, 'modSeq'> {
  // RFC 8474 §5: different content needs different ids, and each delivery has its own prefix.
  const emailId = box.turn.newId();
  return {
    emailId,
    // RFC 8474 §5.2: a thread id must differ from every email id.
    threadId: findThread(box, message.header) ?? `T${emailId}`,
    mailId: message.mailId,
    flags: [],
    internalDateMs: message.receivedAtMs,
    prefix: new Uint8Array(0),
    body: message.body,
    header: message.header,
    address: '',
    reversePath: message.envelope.reversePath,
    structure: message.structure ?? null,
  };
}

/** Returns the requested folder, or INBOX if it is missing and cannot be created: accepted mail must be stored. */
function targetFolder(box: OpenMailbox, { folder: name, createsFolder }: Recipient): OpenFolder {
  if (name === 'INBOX') return box.folder(inboxId);
  try {
    if (createsFolder) return folderNamed(box, name);
    return box.folder(findFolder(box.turn, name) ?? inboxId);
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return box.folder(inboxId);
  }
}

/** Reads the open folders, because a parent that was created in this turn is not saved yet. */
function pathOf(box: OpenMailbox, { row }: OpenFolder): string {
  return row.parentId === rootId ? row.name : `${pathOf(box, box.folder(row.parentId))}/${row.name}`;
}

function appendFolder(box: OpenMailbox, command: MailboxCommand & { readonly kind: 'append' }): OpenFolder {
  if (command.createFolder) return folderNamed(box, command.folder);
  const folderId = findFolder(box.turn, command.folder);
  if (folderId === null) throw noSuchFolder();
  return box.folder(folderId);
}

function recordAccepted(turn: Turn, { mailId, body, envelope, header, inspection }: IncomingMessage): void {
  recordInspection(turn, mailId, inspection);
  const { reversePath: from, submitter } = envelope;
  // Record the Message-ID, so that a trace can start from the id that the sender knows.
  const detail = { from, sizeBytes: body.sizeBytes, recipients: 1, submitter, messageId: header.messageId };
  turn.record({ subject: mailId, kind: 'accepted', detail: withTraceId(detail, envelope) });
}
