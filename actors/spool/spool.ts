/**
 * The spool actor: takes one mail for several mailboxes and remote domains in one commit, and tells each of them.
 *
 * Promises: all recipients or none; a client's resend gets the first answer for a day, and no mailbox is told again. Queues are:
 * they know who has the mail or waits for it, and take it for those who were given up since.
 * Leaves to others: keeping the body (the notices do, while they are on their way).
 */
import type { ActorKind, Turn } from '../../runtime/actor/actor.ts';
import { limits } from '../../runtime/base/limits.ts';
import { refused } from '../../runtime/base/errors.ts';
import { type CommandTable, runCommand } from '../command-table.ts';
import { deliveryDomains, enqueueRecipientsMax } from '../delivery-domain/protocol.ts';
import type { IncomingMessage, Recipient } from '../mail/message.ts';
import type { OutgoingMessage } from '../mail/outgoing.ts';
import { mailboxes } from '../mailbox/protocol.ts';
import type { RemoteShare, SpoolAnswers, SpoolCommand, SpoolProtocol } from './protocol.ts';

interface AcceptedRow {
  readonly mailId: string;
}

const acceptedKey = ['r'];
const forgetTimer = 'forget';
/** Plan §9: how long a resend is known. */
const keptMs = 24 * 3_600_000;
/** Of all copies of one mail's structure, which go into one entry. */
const structureCharactersMax = 1024 * 1024;

const commands: CommandTable<Turn, SpoolCommand, SpoolAnswers> = {
  accept(turn, { message: given, recipients, remote = [], outgoing }) {
    const known = turn.get<AcceptedRow>(acceptedKey);
    const message = known === undefined ? given : { ...given, mailId: known.mailId };
    const parts = remote.flatMap(inParts);
    checkRecipients(recipients, remote, parts.length);
    // A mail without Message-ID has no fingerprint: the key is its own id, which comes once.
    if (known === undefined && message.header.messageId !== null) {
      turn.put(acceptedKey, { mailId: message.mailId } satisfies AcceptedRow);
      turn.setTimer(forgetTimer, turn.nowMs + keptMs);
    }
    const delivered = withoutRepeats(message, recipients.length);
    for (const recipient of known === undefined ? recipients : []) {
      turn.tell(mailboxes.ref(recipient.mailboxId), { kind: 'deliver', message: delivered, recipient }, [message.body]);
    }
    if (remote.length > 0) {
      if (outgoing === undefined)
        throw refused('noOutgoing', 'A message with remote recipients requires its outgoing header lines.');
      // What IMAP tells of a mail is for mailboxes.
      const { structure: _shown, ...mail } = message;
      const leaving: OutgoingMessage = { ...mail, ...outgoing };
      for (const { domain, recipients: there } of parts) {
        turn.tell(deliveryDomains.ref(domain), { kind: 'enqueue', message: leaving, recipients: there }, [
          message.body,
        ]);
      }
    }
    if (known !== undefined) return { mailId: known.mailId, resend: true };
    const { reversePath, submitter } = message.envelope;
    const { messageId } = message.header;
    const { sizeBytes } = message.body;
    const count = remote.reduce((sum, share) => sum + share.recipients.length, recipients.length);
    const detail = { from: reversePath, sizeBytes, recipients: count, submitter, messageId };
    turn.record({ subject: message.mailId, kind: 'accepted', detail });
    return { mailId: message.mailId, resend: false };
  },
};

export const spool: ActorKind<SpoolProtocol> = {
  kind: 'spool',
  rowVersion: 1,
  command: (turn, command) => runCommand(commands, turn, command),
  query: () => null,
  timer: (turn) => turn.delete(acceptedKey),
};

/** Each notice repeats the mail's facts. A long structure is left out where there are many: it is made when somebody asks for it. */
function withoutRepeats(message: IncomingMessage, times: number): IncomingMessage {
  const characters = (message.structure?.length ?? 0) * times;
  return characters <= structureCharactersMax ? message : { ...message, structure: null };
}

/** As much as one turn of the domain may take. */
function inParts({ domain, recipients }: RemoteShare): RemoteShare[] {
  const parts: RemoteShare[] = [];
  for (let from = 0; from < recipients.length; from += enqueueRecipientsMax) {
    parts.push({ domain, recipients: recipients.slice(from, from + enqueueRecipientsMax) });
  }
  return parts;
}

function checkRecipients(recipients: readonly Recipient[], remote: readonly RemoteShare[], parts: number): void {
  const notices = recipients.length + parts;
  if (notices === 0 || remote.some((share) => share.recipients.length === 0)) {
    throw refused('noRecipients', 'The message has no recipients.');
  }
  // One commit takes all of them or none, and one turn sends so many notices at most.
  if (notices > limits.turnNoticesMax) {
    throw refused('tooManyRecipients', {
      problem: `A message can go to at most ${limits.turnNoticesMax} mailboxes and domains.`,
      fix: 'split the recipients across several messages.',
    });
  }
  // A sender's own copy in Sent is another one than what he sent himself.
  if (new Set(recipients.map(({ mailboxId, folder }) => `${mailboxId} ${folder}`)).size < recipients.length) {
    throw refused('sameMailboxTwice', 'The recipients list the same folder of a mailbox twice.');
  }
  if (new Set(remote.map(({ domain }) => domain)).size < remote.length) {
    throw refused('sameDomainTwice', 'The recipients list the same remote domain twice.');
  }
}
