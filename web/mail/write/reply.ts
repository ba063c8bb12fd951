/** Decides the sender, the recipients, the subject and the threading of a reply or a forward. */
import type { Address, Identity, Message } from '../data/objects.ts';
import { addressKey, withoutRepeats } from './addresses.ts';

export interface Sender {
  readonly identity: Identity;
  /** It differs from the identity's address for a plus address, and for an identity of a whole domain. */
  readonly from: Address;
}

export const isWildcard = ({ email }: Identity): boolean => email.startsWith('*@');

export const senderAs = (identity: Identity, email = identity.email): Sender => ({
  identity,
  from: { name: identity.name || null, email },
});

/** An identity of a whole domain does not count: its addresses are also those of colleagues. */
function identityOf(address: Address, identities: readonly Identity[]): Identity | undefined {
  const find = (key: string): Identity | undefined => identities.find((each) => addressKey(each) === key);
  return find(addressKey(address)) ?? find(addressKey(address).replace(/^([^+@]+)\+[\w.+=-]*@/, '$1@'));
}

function ownAmong(addresses: readonly Address[], identities: readonly Identity[]): Sender | undefined {
  for (const address of addresses) {
    const identity = identityOf(address, identities);
    if (identity)
      return senderAs(identity, addressKey(address) === addressKey(identity) ? identity.email : address.email);
  }
  return undefined;
}

/** A message from one of the user's identities to another, such as from a manager to her deputy, counts as received. */
function ownAuthor({ from, to }: Message, identities: readonly Identity[]): Sender | undefined {
  const author = ownAmong(from ?? [], identities);
  const isToOther = to?.some((each) => (identityOf(each, identities) ?? author?.identity) !== author?.identity);
  return isToOther ? undefined : author;
}

/**
 * Returns undefined if the message does not name the user.
 * @param sharedAddress the address of the shared mailbox that holds the message
 */
export function senderFor(
  message: Message,
  identities: readonly Identity[],
  sharedAddress?: string,
): Sender | undefined {
  if (sharedAddress !== undefined) {
    const domain = `*${sharedAddress.slice(sharedAddress.lastIndexOf('@'))}`;
    const identity = ownAmong(
      [
        { name: null, email: sharedAddress },
        { name: null, email: domain },
      ],
      identities,
    )?.identity;
    if (identity) return senderAs(identity, sharedAddress);
  }
  const recipients = [message.to, message.cc, message.bcc].flatMap((each) => each ?? []);
  return ownAuthor(message, identities) ?? ownAmong(recipients, identities);
}

export function replyRecipients(
  message: Message & { readonly 'header:Mail-Followup-To:asAddresses'?: readonly Address[] | null },
  isToAll: boolean,
  identities: readonly Identity[],
  from: Address,
): Record<'to' | 'cc' | 'bcc', Address[]> {
  const others = (addresses: readonly Address[] | null | undefined, taken: readonly Address[] = []): Address[] => {
    const keys = new Set([from, ...taken].map(addressKey));
    return withoutRepeats(addresses ?? []).filter(
      (each) => each.email !== '' && !keys.has(addressKey(each)) && !identityOf(each, identities),
    );
  };
  const author = withoutRepeats((message.replyTo?.length ? message.replyTo : message.from) ?? []);
  const isOwn = ownAuthor(message, identities) !== undefined;
  const followUp = isToAll && !isOwn ? others(message['header:Mail-Followup-To:asAddresses']) : [];
  if (followUp.length > 0) return { to: followUp, cc: [], bcc: [] };
  const first = isOwn ? others(message.to) : [];
  const to = first.length > 0 ? first : author;
  if (!isToAll) return { to, cc: [], bcc: [] };
  const cc = others([...(message.to ?? []), ...(message.cc ?? [])], to);
  return { to, cc, bcc: isOwn ? others(message.bcc, [...to, ...cc]) : [] };
}

/** The marks of a reply and a forward in the languages of common mail clients, also numbered: "Re[2]:". */
const prefixes =
  /^(\[[^\]]{1,40}\] )?(?:(?:re|aw|sv|vs|antw|odp|ynt|rif|fwd?|wg|tr|vb|vl|rv|enc|doorst|回复|答复|回覆|转发|轉寄)(?:\[\d+\]|\(\d+\)|\^\d+)? ?[:：] ?)+/i;

/** The prefixes are not translated, because other clients recognise only these (RFC 5322 §3.6.5). */
export function subjectWith(prefix: 'Re:' | 'Fwd:', subject: string | null): string {
  const line = (subject ?? '').replace(/[\s\p{Cc}]+/gu, ' ').trim();
  return `${prefix} ${line.replace(prefixes, '$1').replace(prefixes, '$1')}`.trim();
}

const referencesMax = 20;

/** RFC 5322 §3.6.4. A long chain keeps its start and its end. */
export function referencesFor({ references, inReplyTo, messageId }: Message): string[] {
  const parents = references?.length ? references : inReplyTo?.length === 1 ? inReplyTo : [];
  const all = [...new Set([...parents, ...(messageId ?? [])])];
  return all.toSpliced(1, Math.max(0, all.length - referencesMax));
}
