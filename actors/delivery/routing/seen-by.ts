/**
 * Recognises a forwarded message that loops back, for example when `ann@` forwards to a server that forwards to `ann@`. The
 * outgoing message gets a header line with digests, each naming a recipient that already has it.
 *
 * A mailbox that has the message gets no second copy, and the author gets no false bounce. A message that never reached a
 * local mailbox is rejected instead of dropped, so that its author is notified.
 *
 * A digest reveals no recipient and cannot be forged: it includes the mailbox ids, which are random and private, and is sent
 * only after the commit to those mailboxes. Copying one requires having received the message, and it is valid only with the
 * same Message-ID. An attacker can therefore suppress only a message that they wrote or relay anyway. An address without a
 * mailbox has no such secret, so it is listed only if the Received line names it too. Forging that kind of digest only causes
 * the message that carries it to be rejected.
 *
 * The hop limit ends loops of messages without a Message-ID, and loops through servers that remove the line.
 */
import { digest } from '../../mail/fingerprint.ts';
import { type ScannedHeader, seenByName } from '../../mail/header-facts.ts';
import type { RoutedRecipient } from './copies.ts';

/** Recipients that are marked. Mail to more comes back for one at a time, and that one is marked then. */
const markedMax = 50;
/** 132 bits. */
const markCharacters = 22;

type Leading = Pick<RoutedRecipient, 'normalised' | 'mailboxIds' | 'remote' | 'groups'>;

/** A group counts like a mailbox: its id is random too, and it has the message once the post is committed. */
const keepersOf = ({ mailboxIds, groups = [] }: Leading): string[] => [
  ...mailboxIds,
  ...groups.map(({ groupId }) => groupId),
];

/** A header line with its CRLF for what leaves; '' where no address here sends the mail on. */
export function seenByLine(messageId: string | null, routed: readonly RoutedRecipient[]): string {
  if (messageId === null) return '';
  const marked = routed.filter((each) => sendsOn(each) && (keepersOf(each).length > 0 || routed.length === 1));
  if (marked.length === 0) return '';
  const marks = marked.slice(0, markedMax).flatMap((each) => ngramFilterOf(messageId, each));
  return `${seenByName}: ${marks.join('\r\n ')}\r\n`;
}

/**
 * Those who are still to get a mail that came in: nobody when all have it. `loops`: it only goes round, and no mailbox
 * here ever had it.
 */
export function withoutDeliveredRecipients<Each extends RoutedRecipient>(
  { seenBy, facts: { messageId } }: ScannedHeader,
  routed: Each[],
): Each[] | 'loops' {
  if (seenBy === null || messageId === null) return routed;
  const back = new Set(routed.filter((each) => seenBy.has(markOf(messageId, each))));
  const left = routed.filter((each) => keepersOf(each).length === 0 || !back.has(each));
  return back.size === routed.length && left.length === routed.length ? 'loops' : left;
}

/** True for an address of a hosted domain whose mail may leave the cluster: a forward, a group, or one that goes to a relay host. */
function sendsOn({ normalised, remote, groups }: Leading): boolean {
  return groups !== undefined || remote.some((each) => each.normalised !== normalised || each.isRelayed === true);
}

/** The second one is of other addresses that lead to the same mailboxes, and no further. */
function ngramFilterOf(messageId: string, each: Leading): string[] {
  const own = markOf(messageId, each);
  return each.mailboxIds.length === 0 ? [own] : [own, markOf(messageId, { ...each, remote: [], groups: [] })];
}

/** By all that it leads to, not by its name: `ann+shop@` is `ann@`, and a mailbox that was added since lacks the mail. */
function markOf(messageId: string, each: Leading): string {
  const keepers = keepersOf(each);
  const leadsTo = keepers.length === 0 ? [each.normalised] : [...keepers, ...each.remote.map(({ address }) => address)];
  return digest(['seen', messageId, ...leadsTo]).slice(0, markCharacters);
}
