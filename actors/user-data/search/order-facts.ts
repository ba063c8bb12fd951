/** The values by which SORT and THREAD order a message (RFC 5256 §3, RFC 5957), each of bounded size. */
import { messageIdKey } from '../../mail/message-ids.ts';
import type { AddressEntry, EnvelopeFields } from '../../mail/mime/structure.ts';
import { fieldText } from '../../mail/mime/text.ts';
import { sentSecondsOf } from '../../mail/sent-date.ts';
import type { MessageFacts, Uid } from '../mailbox/protocol.ts';
import { baseSubjectOf } from './base-subject.ts';

/** Texts are collation keys: they compare with `<`. Times are in seconds, the precision that IMAP shows. */
export interface OrderFacts {
  readonly uid: Uid;
  readonly arrival: number;
  /** The Date field, or else the arrival. */
  readonly date: number;
  readonly size: number;
  /** The base subject. */
  readonly subject: string;
  readonly isReply: boolean;
  readonly from: string;
  readonly to: string;
  readonly cc: string;
  readonly displayFrom: string;
  readonly displayTo: string;
  /** Key of the Message-ID; null if there is none. */
  readonly id: string | null;
  /** Keys of the ancestors, oldest first, joined by spaces: one string takes less memory than an array of them. */
  readonly references: string;
}

/** Texts that agree this far sort as equal. */
const keyBytesMax = 256;

export function orderFactsOf(
  { uid, internalDateMs, sizeBytes, header }: MessageFacts,
  envelope: EnvelopeFields,
  charset: string | null,
): OrderFacts {
  const arrival = Math.floor(internalDateMs / 1_000);
  const sent = sentSecondsOf(envelope.date);
  const { text, isReply } = baseSubjectOf(fieldText(envelope.subject ?? '', charset));
  return {
    uid,
    arrival,
    date: Number.isNaN(sent) ? arrival : sent,
    size: sizeBytes,
    subject: collationKey(text),
    isReply,
    from: mailboxKey(envelope.from[0]),
    to: mailboxKey(envelope.to[0]),
    cc: mailboxKey(envelope.cc[0]),
    displayFrom: displayKey(envelope.from[0], charset),
    displayTo: displayKey(envelope.to[0], charset),
    id: header.messageId === null ? null : messageIdKey(header.messageId),
    references: header.referenceKeys?.join(' ') ?? '',
  };
}

const mailboxKey = (address: AddressEntry | undefined): string => collationKey(fieldText(address?.mailbox ?? ''));

/** RFC 5957 §3: the display name, or else the address. */
function displayKey(address: AddressEntry | undefined, charset: string | null): string {
  if (address === undefined) return '';
  const { name, mailbox, host } = address;
  return collationKey(
    fieldText(name ?? '', charset).trim() || fieldText(host ? `${mailbox}@${host}` : (mailbox ?? '')),
  );
}

/** RFC 5051 i;unicode-casemap: upper case, decomposed, compared as UTF-8 bytes. */
function collationKey(text: string): string {
  if (text === '') return '';
  const mapped = text.slice(0, keyBytesMax).normalize('NFKD').toUpperCase();
  return Buffer.from(mapped).toString('latin1', 0, keyBytesMax);
}
