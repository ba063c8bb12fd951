/**
 * How a mail that an address here sent on is known when it comes back: `ann@` sends on to another server, which sends on
 * to `ann@`. What leaves has a line in front with marks, each of which says: whoever this leads to was given the mail.
 *
 * Promises: a mailbox that has the mail gets no second copy, and its author no report of a failure that was none; what
 * never reached a mailbox here is never dropped, but refused, so that its author hears of it.
 *
 * A mark tells nobody to whom else a mail went, and no stranger can make one: it is a digest with the ids of the
 * mailboxes, which are chance and stay here, and it leaves only after the commit to just these. Who copies it must have
 * been sent that mail, and it counts only beside the same Message-ID. So all that he can keep from a mailbox is a mail of
 * his own, or one that goes through his hands anyway.
 * An address without a mailbox has no such secret, so it is marked only where the Received line names it too. A forged
 * mark of this kind has the mail refused that it stands in, and no other.
 *
 * Leaves to others: mail without Message-ID, and servers that take the line out. The limit on hops ends those.
 */
import { digest } from '../mail/fingerprint.ts';
import { type ScannedHeader, seenByName } from '../mail/header-facts.ts';
import type { RoutedRecipient } from './copies.ts';

/** Recipients that are marked. Mail to more comes back for one at a time, and that one is marked then. */
const markedMax = 50;
/** 132 bits. */
const markCharacters = 22;

type Leading = Pick<RoutedRecipient, 'normalised' | 'mailboxIds' | 'remote'>;

/** A header line with its CRLF for what leaves; '' where no address here sends the mail on. */
export function seenByLine(messageId: string | null, routed: readonly RoutedRecipient[]): string {
  if (messageId === null) return '';
  const marked = routed.filter((each) => sendsOn(each) && (each.mailboxIds.length > 0 || routed.length === 1));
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
  const left = routed.filter((each) => each.mailboxIds.length === 0 || !back.has(each));
  return back.size === routed.length && left.length === routed.length ? 'loops' : left;
}

/** It is an address here; one elsewhere leads to itself. */
function sendsOn({ normalised, remote }: Leading): boolean {
  return remote.some((each) => each.normalised !== normalised);
}

/** The second one is of other addresses that lead to the same mailboxes, and no further. */
function ngramFilterOf(messageId: string, each: Leading): string[] {
  const own = markOf(messageId, each);
  return each.mailboxIds.length === 0 ? [own] : [own, markOf(messageId, { ...each, remote: [] })];
}

/** By all that it leads to, not by its name: `ann+shop@` is `ann@`, and a mailbox that was added since lacks the mail. */
function markOf(messageId: string, { normalised, mailboxIds, remote }: Leading): string {
  const leadsTo = mailboxIds.length === 0 ? [normalised] : [...mailboxIds, ...remote.map(({ address }) => address)];
  return digest(['seen', messageId, ...leadsTo]).slice(0, markCharacters);
}
