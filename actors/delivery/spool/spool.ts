/**
 * The spool actor accepts a message for several mailboxes and remote domains in one commit, then notifies each of them.
 *
 * Either all recipients get the message or none does. For 24 hours, a resend gets the original answer. Mailboxes and
 * delivery domains are notified again: they skip recipients that are delivered or queued, and retry those that were rejected or
 * have failed since. The fan-out skips the groups that have the post. The notices hold the body until they are delivered.
 */
import type { ActorKind, Turn } from '../../../runtime/actor/actor.ts';
import { limits } from '../../../runtime/base/limits.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { withTraceId } from '../../../runtime/observe/tracing/traceparent.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import { deliveryDomains, enqueueRecipientsMaxOf } from '../delivery-domain/protocol.ts';
import { bodiesOfPost, fanOutOf } from '../fan-out/protocol.ts';
import { recordInspection } from '../../mail/inspection-record.ts';
import { bodiesOfDelivery } from '../../mail/filter-plan.ts';
import { type IncomingMessage, type Recipient, recipientsOf } from '../../mail/message.ts';
import type { OutgoingMessage } from '../../mail/outgoing.ts';
import { type Post, unknownPoster } from '../../mail/post.ts';
import { tlsRequestOf } from '../../mail/tls-request.ts';
import { senderLine } from '../../mail/sender-line.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import { tellAccepted } from '../../tracking/client/tell-events.ts';
import type { RemoteShare, SpoolAnswers, SpoolCommand, SpoolProtocol } from './protocol.ts';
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
    const { recipients, remote = [], discarded = [], outgoing, isHeld, callMask } = command;
    const { inspection, acceptance, ...given } = command.message;
    const known = turn.get<AcceptedRow>(acceptedKey);
    // Unlike a deliberate resend, the retry of an API call does not go to the recipients that failed or were left out.
    if (known !== undefined && given.envelope.tracking?.isSingleCall) return { mailId: known.mailId, resend: true };
    const message = known === undefined ? given : { ...given, mailId: known.mailId };
    const parts = remote.flatMap((share) => inParts(share, enqueueRecipientsMaxOf(message.envelope, share.recipients)));
    const reports = acceptance === undefined ? 0 : 1 + Number(message.envelope.reportTo !== undefined);
    const posts = postsOf(command, message);
    checkRecipients(recipients, remote, parts.length + reports + posts.length, discarded.length);
    if (callMask !== undefined) claimRecipients(turn, callMask);
    // A message without a Message-ID has no fingerprint. Its key is its unique id, so there is nothing to remember.
    else if (known === undefined && message.header.messageId !== null) {
      turn.put(acceptedKey, { mailId: message.mailId, atMs: turn.latestMs } satisfies AcceptedRow);
      turn.setTimer(forgetTimer, turn.nowMs + keptMs);
    }
    for (const post of posts)
      turn.tell(
        fanOutOf(message.mailId),
        { kind: 'post', post, ...(isHeld && { isRestored: true }) },
        bodiesOfPost(post),
      );
    const delivered = withoutRepeats(message, recipients.length);
    for (const recipient of recipients) {
      // Without a fingerprint, the mailbox could not recognise the resend.
      if (known !== undefined && recipient.fingerprint === null) continue;
      turn.tell(
        mailboxes.ref(recipient.mailboxId),
        { kind: 'deliver', message: delivered, recipient },
        bodiesOfDelivery(message, recipient),
      );
    }
    if (remote.length > 0) {
      if (outgoing === undefined)
        throw refused('noOutgoing', 'A message with remote recipients requires its outgoing header lines.');
      // Only mailboxes need the MIME structure.
      const { structure: _shown, ...mail } = message;
      const leaving: OutgoingMessage = { ...mail, ...outgoing };
      for (const { domain, recipients: there } of parts) {
        turn.tell(
          deliveryDomains.ref(domain),
          { kind: 'enqueue', message: leaving, recipients: there, ...(isHeld && { isHeld }) },
          [leaving.body],
        );
      }
    }
    if (known !== undefined) return { mailId: known.mailId, resend: true };
    const { reversePath, submitter } = message.envelope;
    const { messageId } = message.header;
    const { sizeBytes } = message.body;
    const count = remote.reduce((sum, share) => sum + share.recipients.length, recipients.flatMap(recipientsOf).length);
    const detail = {
      from: reversePath,
      sizeBytes,
      recipients: count + discarded.length + (command.post?.targets.length ?? 0),
      submitter,
      messageId,
      ...tlsRequestOf(message.envelope),
    };
    tellAccepted(turn, message, acceptance);
    recordInspection(turn, message.mailId, inspection);
    turn.record({ subject: message.mailId, kind: 'accepted', detail: withTraceId(detail, message.envelope) });
    const reason = 'the address discards its mail';
    for (const address of discarded) {
      turn.record({
        subject: message.mailId,
        kind: 'discarded',
        detail: { address, reason },
        logLines: senderLine(message),
      });
    }
    return { mailId: message.mailId, resend: false };
  },
};

export const spool: ActorKind<SpoolProtocol> = {
  kind: 'spool',
  rowVersion: 1,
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

/** The groups behind a forward get a post of their own, without the rights of the author. */
function postsOf({ post, recipients, remote = [] }: SpoolCommand, message: IncomingMessage): Post[] {
  if (post === undefined) return [];
  const reached = {
    // The sender's copy in Sent has no address, and does not replace the copy of a member.
    mailboxIds: recipients.filter(({ address }) => address !== '').map(({ mailboxId }) => mailboxId),
    remote: remote.flatMap((share) => share.recipients.map(({ address }) => address)),
  };
  return [...Map.groupBy(post.targets, ({ isForwarded }) => isForwarded)].map(([isForwarded, targets]) => ({
    ...post,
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

/** @param others the notices to delivery domains, the fan-out and the event log. Tracked mail whose recipients are all suppressed has only the last. */
function checkRecipients(
  recipients: readonly Recipient[],
  remote: readonly RemoteShare[],
  others: number,
  discarded: number,
): void {
  const notices = recipients.length + others;
  if (notices + discarded === 0 || remote.some((share) => share.recipients.length === 0)) {
    throw refused('noRecipients', 'The message has no recipients.');
  }
  // All recipients are accepted in one turn, and a turn can send only a limited number of notices.
  if (notices > limits.turnNoticesMax) {
    throw refused('tooManyRecipients', {
      problem: `A message can go to at most ${limits.turnNoticesMax} mailboxes and domains.`,
      fix: 'split the recipients across several messages.',
    });
  }
  // The folder is part of the key: a sender who is also a recipient gets one copy in Sent and one in INBOX.
  if (new Set(recipients.map(({ mailboxId, folder }) => `${mailboxId} ${folder}`)).size < recipients.length) {
    throw refused('sameMailboxTwice', 'The recipients list the same folder of a mailbox twice.');
  }
  if (new Set(remote.map(({ domain }) => domain)).size < remote.length) {
    throw refused('sameDomainTwice', 'The recipients list the same remote domain twice.');
  }
}
