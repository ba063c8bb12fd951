/** Turns a message into a `Document`. The indexer and the scan of unindexed mail both use it, so their results agree. */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { headerFacts } from '../../mail/header-facts.ts';
import { headerBytesMax } from '../../mail/header-fields.ts';
import type { HeaderFacts } from '../../mail/message.ts';
import { decodeOutline } from '../../mail/mime/outline.ts';
import { isUsable, packStructure, unpackStructure } from '../../mail/mime/packed.ts';
import { structureOf } from '../../mail/mime/read-structure.ts';
import type { AddressEntry, Structure } from '../../mail/mime/structure.ts';
import { fieldCharsetOf, fieldText } from '../../mail/mime/text.ts';
import { sentDayOf } from '../../mail/sent-date.ts';
import { mailboxes, type MessageFacts, nullIfUnsupported } from '../mailbox/protocol.ts';
import { folded, foldedField, textSeparator } from './fold.ts';
import type { Document, Facts, HeaderField } from './index-types.ts';
import { filesByLabels, type MessageText } from './message-text.ts';
import { orderFactsOf } from './order-facts.ts';

type Core = Pick<CoreApi, 'readBody' | 'query'>;

const principal = { kind: 'node', id: 'search' } as const;

/** The MIME parser keeps at most half as many bytes of a field, so this cuts only text that folding expands. */
const columnCharactersMax = 256 * 1024;
const headerColumns: ReadonlySet<string> = new Set<HeaderField>([
  'subject',
  'from',
  'to',
  'cc',
  'bcc',
  'message-id',
  'in-reply-to',
]);

/** @param name in lower case */
export const isHeaderField = (name: string): name is HeaderField => headerColumns.has(name);

export const documentOf = (facts: Facts, { header, content, attachment }: MessageText): Document => ({
  ...facts,
  texts: { header: foldedField(header), content: foldedField(content), attachment: foldedField(attachment) },
});

/**
 * Reads nothing if the row has a structure and references. If the body is needed but damaged, the facts are those of the row.
 * @param hasFiles without it, `hasAttachment` is NaN if it depends on the content
 * @throws {OperationError} a transient error
 */
export async function factsOf(
  core: Core,
  mailboxId: string,
  message: MessageFacts,
  hasFiles?: boolean,
): Promise<Facts> {
  const { structure, header } = await completeRow(core, mailboxId, message);
  const { envelope, root } = structure;
  const charset = fieldCharsetOf(root);
  const column = (field: string | null): string | null =>
    field === null ? null : foldedField(fieldText(field, charset).replaceAll(textSeparator, ' '), columnCharactersMax);

  const order = orderFactsOf({ ...message, header }, envelope, charset);
  const from = column(listText(envelope.from));
  // The envelope drops comments, and in From they often name the sender. No folded term contains a line feed.
  const comments = message.header.from.includes('(') ? `\n${folded(message.header.from)}` : '';
  return {
    numbers: {
      arrival: order.arrival,
      date: order.date,
      sentDay: sentDayOf(envelope.date),
      size: order.size,
      isReply: Number(order.isReply),
      hasAttachment: Number(hasFiles ?? filesByLabels(root) ?? NaN),
    },
    strings: {
      subject: column(envelope.subject),
      from: from === null ? null : from + comments,
      to: column(listText(envelope.to)),
      cc: column(listText(envelope.cc)),
      bcc: column(listText(envelope.bcc)),
      'message-id': column(envelope.messageId),
      'in-reply-to': column(envelope.inReplyTo),
      emailId: message.emailId,
      threadId: message.threadId,
      'order.subject': order.subject,
      'order.from': order.from,
      'order.to': order.to,
      'order.cc': order.cc,
      'order.displayFrom': order.displayFrom,
      'order.displayTo': order.displayTo,
      'order.id': order.id,
      'order.references': order.references,
    },
  };
}

/** Rows of earlier releases lack the structure or the references. Both come from the body's outline, or else from the body. */
async function completeRow(
  core: Core,
  mailboxId: string,
  { structure, header, body }: MessageFacts,
): Promise<{ readonly structure: Structure; readonly header: HeaderFacts }> {
  const lacksStructure = (): boolean => structure === null || !isUsable(structure);
  const isIncomplete = (): boolean => body.sizeBytes > 0 && (lacksStructure() || header.referenceKeys === undefined);
  try {
    const query = { kind: 'bodyOutline', hash: body.hash } as const;
    const stored = isIncomplete()
      ? await core.query(mailboxes.ref(mailboxId), query, { principal }).catch(nullIfUnsupported)
      : null;
    if (stored !== null) {
      const { structure: outlined, referenceKeys } = decodeOutline(stored);
      if (lacksStructure() && isUsable(outlined)) structure = outlined;
      if (header.referenceKeys === undefined && referenceKeys !== undefined) header = { ...header, referenceKeys };
    }
    if (isIncomplete()) {
      const range = lacksStructure() ? undefined : { offset: 0, length: Math.min(body.sizeBytes, headerBytesMax) };
      const raw = await core.readBody(body.hash, range);
      if (lacksStructure()) structure = packStructure(structureOf(raw));
      if (header.referenceKeys === undefined) header = headerFacts(raw).facts;
    }
  } catch (error) {
    if (!(error instanceof OperationError) || error.transient) throw error;
  }
  return {
    structure: (structure === null ? null : unpackStructure(structure)) ?? structureOf(new Uint8Array(0)),
    header,
  };
}

function listText(list: readonly AddressEntry[]): string | null {
  if (list.length === 0) return null;
  return list.map(entryText).join(', ');
}

/** An address in the form that clients show, so that a user can paste it into a search. */
function entryText({ name, mailbox, host }: AddressEntry): string {
  // A group begins with its name, and has an end without one.
  if (host === null) return mailbox === null ? ';' : `${mailbox}:`;
  const local = /[ "(),:;<>]/.test(mailbox ?? '') ? `"${mailbox}"` : mailbox;
  const address = host === '' ? `<${local}>` : `<${local}@${host}>`;
  if (name === null) return address;
  return /[(),:;<>@]/.test(name) ? `"${name}" ${address}` : `${name} ${address}`;
}
