/**
 * The spool actor accepts a message for several mailboxes and remote domains in one commit, then notifies each of them.
 *
 * Either all recipients get the message or none does. For 24 hours, a resend gets the original answer. Mailboxes and
 * delivery domains are notified again: they skip recipients that are delivered or queued, and retry those that were rejected or
 * have failed since. The fan-out skips the groups that have the post, and the quarantine the parcels that it has seen. The notices hold
 * the bodies until they are delivered.
 */
import type { ActorKind, Turn } from '../../../runtime/actor/actor.ts';
import { limits } from '../../../runtime/base/limits.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { withTraceId } from '../../../runtime/observe/tracing/traceparent.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import { addressingOfParcel } from '../addressees.ts';
import { deliveryDomains, enqueueRecipientsMaxOf } from '../delivery-domain/protocol.ts';
import { bodiesOfPost, fanOutOf } from '../fan-out/protocol.ts';
import { recordInspection } from '../../mail/inspection-record.ts';
import { bodiesOfDelivery } from '../../mail/filter-plan.ts';
import { type IncomingMessage, recipientsOf } from '../../mail/message.ts';
import type { OutgoingMessage } from '../../mail/outgoing.ts';
import { type Post, unknownPoster } from '../../mail/post.ts';
import { tlsRequestOf } from '../../mail/tls-request.ts';
import { senderLine } from '../../mail/sender-line.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import { tellAccepted, tellOutcomes } from '../../tracking/client/tell-events.ts';
import { quarantineOf } from '../held-mail/protocol.ts';
import { tellRejection } from '../not-released.ts';
import {
  bodiesOfAccept,
  type Branch,
  branchesOf,
  noticesOf,
  type RemoteShare,
  type SpoolAnswers,
  type SpoolCommand,
  type SpoolProtocol,
} from './protocol.ts';
import { addToReceipt, claimRecipients, expireReceipt } from './receipt.ts';
import { nextCheckMs, isFuture } from '../../../runtime/base/time-range.ts';

interface AcceptedRow {
  /** Absent in rows of earlier releases. */
  readonly atMs?: number;
  readonly mailId: string;
}

const acceptedKey = ['r'];
const forgetTimer = 'forget';
/** How long a resend is recognised. */
const keptMs = 24 * 3_600_000;
/** Limit on the total size of the MIME structures in one log entry, where each notice carries its own copy. */
const structureCharactersMax = 1024 * 1024;

const commands: CommandTable<Turn, SpoolProtocol['command'], SpoolAnswers> = {
  receipt: (turn, { mask }) => addToReceipt(turn, mask),

  accept(turn, command) {
    const { held = [], hidden = [], rejections = [], isHeld, isReleased, callMask } = command;
    const { inspection, acceptance, ...given } = command.message;
    const known = isReleased ? undefined : turn.get<AcceptedRow>(acceptedKey);
    // Unlike a deliberate resend, the retry of an API call does not go to the recipients that failed or were left out.
    if (known !== undefined && given.envelope.tracking?.isSingleCall) return { mailId: known.mailId, resend: true };
    const message = known === undefined ? given : { ...given, mailId: known.mailId };
    const { mailId, receivedAtMs } = message;
    checkRecipients(command);
    if (callMask !== undefined) claimRecipients(turn, callMask);
    // A message without a Message-ID has no fingerprint. Its key is its unique id, so there is nothing to remember.
    else if (known === undefined && !isReleased && message.header.messageId !== null) {
      turn.put(acceptedKey, { mailId, atMs: turn.latestMs } satisfies AcceptedRow);
      turn.setTimer(forgetTimer, turn.nowMs + keptMs);
    }
    const branches = branchesOf(command).map((branch): Branch => {
      const { inspection: _recorded, acceptance: _told, ...form } = branch.message;
      return { ...branch, message: { ...form, receivedAtMs, ...(!branch.isReport && { mailId }) } };
    });
    const copies = branches.reduce((sum, { recipients }) => sum + recipients.length, 0);
    for (const branch of branches) {
      for (const post of postsOf(branch, branches))
        turn.tell(fanOutOf(mailId), { kind: 'post', post, ...(isHeld && { isRestored: true }) }, bodiesOfPost(post));
      const delivered = withoutRepeats(branch.message, copies);
      for (const recipient of branch.recipients) {
        // Without a fingerprint, the mailbox could not recognise the resend.
        if (known !== undefined && recipient.fingerprint === null) continue;
        const notice = { kind: 'deliver', message: delivered, recipient } as const;
        turn.tell(mailboxes.ref(recipient.mailboxId), notice, bodiesOfDelivery(delivered, recipient));
      }
      enqueue(turn, branch, isHeld);
    }
    for (const notice of held) {
      const addressing = command.addressing && addressingOfParcel(command.addressing, notice);
      const accept = { ...notice.parcel.accept, ...(addressing && { addressing }) };
      const parcel = { ...notice.parcel, accept: { ...accept, message: { ...accept.message, mailId, receivedAtMs } } };
      turn.tell(
        quarantineOf(notice),
        { ...notice, parcel, ...(isHeld && { isRestored: true }) },
        bodiesOfAccept(accept),
      );
    }
    for (const copy of hidden) {
      const notice = { kind: 'preserve', message: withoutRepeats(message, copies + hidden.length), copy } as const;
      turn.tell(mailboxes.ref(copy.mailboxId), notice, [message.body]);
    }
    for (const rejection of rejections) tellRejection(turn, message, rejection);
    if (known !== undefined) return { mailId, resend: true };
    if (isReleased) {
      const outcomes = (command.outcomes ?? []).map((outcome) => ({ ...outcome, address: outcome.recipient }));
      tellOutcomes(turn, message, outcomes, ({ address: _address, ...outcome }) => outcome);
    } else {
      tellAccepted(turn, message, acceptance);
      recordInspection(turn, mailId, inspection);
      recordAccepted(turn, message, command);
    }
    recordExtras(turn, message, command);
    return { mailId, resend: false };
  },
};

export const spool: ActorKind<SpoolProtocol> = {
  kind: 'spool',
  rowVersion: 1,
  harmless: 'Its timer forgets receipts, but no message.',
  command: (turn, command) => runCommand(commands, turn, command),
  query: () => null,
  notice: (turn, notice) => void runCommand(commands, turn, notice),
  timer(turn, name) {
    if (name !== forgetTimer) return expireReceipt(turn, name);
    const atMs = turn.get<AcceptedRow>(acceptedKey)?.atMs ?? 0;
    if (atMs + keptMs <= turn.earliestMs || isFuture(turn, atMs)) turn.delete(acceptedKey);
    else turn.setTimer(forgetTimer, nextCheckMs(turn, atMs + keptMs, keptMs));
  },
};

function enqueue(turn: Turn, { message, remote = [], outgoing }: Branch, isHeld: true | undefined): void {
  if (remote.length === 0) return;
  if (outgoing === undefined)
    throw refused('noOutgoing', 'A message with remote recipients requires its outgoing header lines.');
  // Only mailboxes need the MIME structure.
  const { structure: _shown, ...mail } = message;
  const leaving: OutgoingMessage = { ...mail, ...outgoing };
  for (const share of remote) {
    for (const { domain, recipients } of inParts(share, enqueueRecipientsMaxOf(message.envelope, share.recipients))) {
      const notice = { kind: 'enqueue', message: leaving, recipients, ...(isHeld && { isHeld }) } as const;
      turn.tell(deliveryDomains.ref(domain), notice, [leaving.body]);
    }
  }
}

function recordAccepted(turn: Turn, { mailId, envelope, header, body }: IncomingMessage, command: SpoolCommand): void {
  const { discarded = [], rejections = [], held = [], branches = [] } = command;
  let count = held.reduce((sum, { recipients }) => sum + recipients.length, discarded.length + rejections.length);
  for (const { recipients, remote = [], post } of [command, ...branches.filter(({ isReport }) => !isReport)]) {
    count += recipients.flatMap(recipientsOf).length + (post?.targets.length ?? 0);
    for (const share of remote) count += share.recipients.length;
  }
  const detail = {
    from: envelope.reversePath,
    sizeBytes: body.sizeBytes,
    recipients: count,
    submitter: envelope.submitter,
    messageId: header.messageId,
    ...tlsRequestOf(envelope),
  };
  turn.record({ subject: mailId, kind: 'accepted', detail: withTraceId(detail, envelope) });
}

function recordExtras(turn: Turn, message: IncomingMessage, command: SpoolCommand): void {
  const { discarded = [], rejections = [], events = [], branches = [] } = command;
  const subject = message.mailId;
  const record = (kind: string, address: string, reason: string): void =>
    turn.record({ subject, kind, detail: { address, reason }, logLines: senderLine(message) });
  for (const event of events) turn.record({ subject, ...event });
  for (const { address, text } of rejections) record('rejected', address, text);
  for (const address of discarded) record('discarded', address, 'the address discards its mail');
  for (const branch of branches)
    if (branch.isReport) recordAccepted(turn, branch.message, { kind: 'accept', ...branch });
}

/** The groups behind a forward get a post of their own, without the rights of the author. */
function postsOf({ message, post }: Branch, branches: readonly Branch[]): Post[] {
  if (post === undefined) return [];
  const forms = branches.filter(({ isReport }) => !isReport);
  const reached = {
    // The sender's copy in Sent has no address, and does not replace the copy of a member.
    mailboxIds: forms.flatMap(({ recipients }) =>
      recipients.filter(({ address }) => address !== '').map(({ mailboxId }) => mailboxId),
    ),
    remote: forms.flatMap(({ remote = [] }) =>
      remote.flatMap((share) => share.recipients.map(({ address }) => address)),
    ),
  };
  const { leftOutMembers, ...planned } = post;
  reached.mailboxIds.push(...(leftOutMembers?.mailboxIds ?? []));
  reached.remote.push(...(leftOutMembers?.remote ?? []));
  return [...Map.groupBy(post.targets, ({ isForwarded }) => isForwarded)].map(([isForwarded, targets]) => ({
    ...planned,
    message,
    targets,
    reached,
    poster: isForwarded ? unknownPoster : post.poster,
  }));
}

/** Omits a MIME structure that would be too large when repeated in every notice. IMAP then computes it on demand. */
function withoutRepeats(message: IncomingMessage, times: number): IncomingMessage {
  const characters = (message.structure?.length ?? 0) * times;
  return characters <= structureCharactersMax ? message : { ...message, structure: null };
}

/** Splits a share into parts that each fit into one turn of the delivery domain. */
function inParts({ domain, recipients }: RemoteShare, partMax: number): RemoteShare[] {
  const parts: RemoteShare[] = [];
  for (let from = 0; from < recipients.length; from += partMax) {
    parts.push({ domain, recipients: recipients.slice(from, from + partMax) });
  }
  return parts;
}

/** Tracked mail whose recipients are all suppressed has only the notice to the event log. */
function checkRecipients(command: SpoolCommand): void {
  const branches = branchesOf(command);
  const notices = noticesOf(command);
  const isEmpty = notices === 0 && (command.discarded ?? command.events ?? []).length === 0 && !command.isReleased;
  if (isEmpty || branches.some(({ remote }) => remote?.some((share) => share.recipients.length === 0))) {
    throw refused('noRecipients', 'The message has no recipients.');
  }
  // All recipients are accepted in one turn, and a turn can send only a limited number of notices.
  if (notices > limits.turnNoticesMax) {
    throw refused('tooManyRecipients', {
      problem: `A message can go to at most ${limits.turnNoticesMax} mailboxes and domains.`,
      fix: 'split the recipients across several messages.',
    });
  }
  for (const { recipients, remote = [] } of branches) {
    // The folder is part of the key: a sender who is also a recipient gets one copy in Sent and one in INBOX.
    if (new Set(recipients.map(({ mailboxId, folder }) => `${mailboxId} ${folder}`)).size < recipients.length) {
      throw refused('sameMailboxTwice', 'The recipients list the same folder of a mailbox twice.');
    }
    if (new Set(remote.map(({ domain }) => domain)).size < remote.length) {
      throw refused('sameDomainTwice', 'The recipients list the same remote domain twice.');
    }
  }
}
