/**
 * A validated message from a JSON or raw request, before it has an id and a time.
 *
 * The same seed always produces the same bytes. `send.ts` checks the sender, and `routing/` resolves the recipients.
 */
import { hash } from 'node:crypto';
import type { AccountFacts } from '../../../directory/account/protocol.ts';
import { conformantAddress, hasNonAsciiLocalPart, parseSender } from '../../../mail/address.ts';
import { authorsOf, resendersOf } from '../../../mail/authors.ts';
import { completeHeader } from '../../../mail/complete-header.ts';
import { compose, type MailSeed } from '../../../mail/compose.ts';
import { readRawMessage } from '../../../mail/raw-message.ts';
import { streamOf } from '../../../mail/stream-header.ts';
import { badRequest } from './codes.ts';
import { parsedJson } from './json-body.ts';
import { newMessage, recipientsMax } from './new-message.ts';

export interface Draft {
  readonly reversePath: string;
  /** Each must be the sender's own, unless the message is a redirect (`routing/redirect.ts`). */
  readonly authors: readonly string[];
  /** Who redirects the message; empty if nobody does. */
  readonly resenders: readonly string[];
  readonly recipients: readonly string[];
  readonly smtpUtf8: boolean;
  readonly stream: string | null;
  readonly tags: readonly string[];
  /** As the client wrote it. A raw message has it in its header. */
  readonly sendAt?: string | undefined;
  /** Undefined: as the account is set. */
  readonly savesSent: boolean | undefined;
  readonly contentHash: string | null;
  messageId(seed: MailSeed): string;
  bytes(seed: MailSeed): Promise<Uint8Array<ArrayBuffer>>;
}

/**
 * @param account gives its name to a `from` that is its primary address and has no name
 * @throws {OperationError} `badRequest`, `tooIntricate`
 */
export function draftOfJson(bytes: Uint8Array, account?: Pick<AccountFacts, 'address' | 'displayName'>): Draft {
  const parts = parsedJson(bytes, newMessage);
  const { from, to, cc, bcc, stream, tags } = parts;
  const recipients = [...to, ...cc, ...bcc].map(({ address }) => address);
  const attachments = parts.attachments.map(({ contentBase64: content, ...rest }) => ({ ...rest, content }));
  const messageId = ({ id }: MailSeed): string => messageIdOf(id, from.address);
  const usesOwnName = from.name === '' && parseSender(from.address).normalised === account?.address;
  const author = usesOwnName ? { ...from, name: account.displayName } : from;
  return {
    reversePath: conformantAddress(from.address),
    authors: [from.address],
    resenders: [],
    recipients,
    smtpUtf8: [from, ...to, ...cc, ...bcc, ...parts.replyTo].some(({ address }) => hasNonAsciiLocalPart(address)),
    stream,
    tags,
    sendAt: parts.sendAt,
    savesSent: parts.saveToSent,
    contentHash: null,
    messageId,
    bytes: (seed) => compose({ ...parts, from: author, attachments }, messageId(seed), seed),
  };
}

/** @throws {OperationError} `badRequest`, what `readRawMessage` refuses, and what `parseSender` does of the reverse-path */
export function draftOfRaw(given: Uint8Array<ArrayBuffer>, query: URLSearchParams): Draft {
  const mail = readRawMessage(given);
  const recipients = query.getAll('to').flatMap((list) => list.split(',').map((one) => one.trim()));
  if (recipients.length === 0 || recipients.length > recipientsMax) {
    throw badRequest({
      problem: `A raw message needs 1 to ${recipientsMax} recipients in the query string, but has ${recipients.length}.`,
      fix: 'add ?from=ADDRESS&to=ADDRESS&to=ADDRESS to the URL.',
    });
  }
  const { from, sender, resent } = authorsOf(mail.bytes);
  const [author] = from ?? [];
  if (from === null || author === undefined || sender === null || resent === null) {
    throw badRequest({
      problem: 'The From, Sender or Resent- fields of the message are missing or malformed.',
      fix: 'use exactly one From field and at most one Sender field, with addresses and no groups.',
    });
  }
  const resenders = resendersOf(mail.bytes);
  const responsible = resenders[0] ?? author;
  const reversePath = conformantAddress(query.get('from') ?? responsible);
  const messageId = ({ id }: MailSeed): string => mail.messageId ?? messageIdOf(id, responsible);
  return {
    reversePath,
    authors: [...from, ...sender, ...resent],
    resenders,
    recipients,
    smtpUtf8: mail.isInternational || [reversePath, ...recipients].some(hasNonAsciiLocalPart),
    stream: streamOf(mail.bytes),
    tags: [],
    savesSent: undefined,
    contentHash: hash('sha256', given, 'base64url'),
    messageId,
    bytes: (seed) => {
      const completion = { nowMs: seed.atMs, messageId: messageId(seed) };
      return Promise.resolve(completeHeader(mail.bytes, completion));
    },
  };
}

/** Asked for the sender's own addresses only, so it parses. */
const messageIdOf = (id: string, author: string): string => `${id}@${parseSender(author).domain}`;
