/** The authors of a message (RFC 5322 §3.6.2). They decide whether an account may submit it, and which domain signs it. */
import { addressList } from './address-list.ts';
import { type HeaderFields, headerFields } from './header-fields.ts';

export interface Authors {
  /** Of the one From field; null when there is none, more than one, or one that is malformed. */
  readonly from: readonly string[] | null;
  /** Of Sender; empty when there is none, null as with `from`. */
  readonly sender: readonly string[] | null;
  /** Of all Resent-From and Resent-Sender (RFC 5322 §3.6.6); empty when there is none, null when one is malformed. */
  readonly resent: readonly string[] | null;
}

export function authorsOf(bytes: Uint8Array, { fields }: HeaderFields = headerFields(bytes)): Authors {
  const values = (wanted: string): (readonly string[] | null)[] =>
    fields.filter(({ name }) => name === wanted).map(({ valueFrom, to }) => addressesIn(bytes.subarray(valueFrom, to)));
  const [from = null, ...otherFrom] = values('from');
  const [sender = [], ...otherSender] = values('sender');
  const resent = [...values('resent-from'), ...values('resent-sender')];
  return {
    from: otherFrom.length > 0 ? null : from,
    sender: otherSender.length > 0 || (sender?.length ?? 0) > 1 ? null : sender,
    resent: resent.every((list) => list !== null) ? resent.flat() : null,
  };
}

/**
 * Returns who redirected the message last (RFC 5322 §3.6.6): the addresses of the first Resent-From, and of a
 * Resent-Sender in the same block. Empty if the message has no valid Resent-From.
 */
export function resendersOf(bytes: Uint8Array): readonly string[] {
  const resent = headerFields(bytes).fields.filter(({ name }) => name === 'resent-from' || name === 'resent-sender');
  const [newest, older] = resent.filter(({ name }) => name === 'resent-from');
  if (newest === undefined) return [];
  return resent
    .filter(({ from }) => older === undefined || from < older.from)
    .flatMap(({ valueFrom, to }) => addressesIn(bytes.subarray(valueFrom, to)) ?? []);
}

/**
 * Returns the addresses of a field value, or null if it is malformed. A display name may be in any 8-bit charset; an
 * address must be ASCII or UTF-8 (RFC 6532).
 */
export function addressesIn(value: Uint8Array): readonly string[] | null {
  // Bytes that are not UTF-8 become U+FFFD. ASCII bytes are never replaced, so the structure of the field is kept.
  const addresses = addressList(Buffer.from(value).toString('utf8'));
  return addresses?.some((address) => address.includes('\uFFFD')) ? null : addresses;
}

/** RFC 7489 §3.1: the domain that the reader of a mail sees as its author's. '' when there is none. */
export function signingDomain({ from }: Authors): string {
  const author = from?.[0] ?? '';
  return author.slice(author.lastIndexOf('@') + 1);
}
