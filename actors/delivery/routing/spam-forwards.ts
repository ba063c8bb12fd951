/**
 * Keeps spam from being forwarded, because the destination would count it against this server. The relay host of a hosted domain
 * still gets it, with the header fields that mark it.
 */
import { type Assessment, isJunkFor, withVerdict } from '../../inbound/inspect/assessment.ts';
import type { Verdict } from '../../inbound/inspect/inspector.ts';
import type { RoutedRecipient } from './copies.ts';
import { destinationCount } from './recipient-router.ts';

const refusal: Verdict = {
  kind: 'refuse',
  enhanced: '5.7.1',
  text: 'Message looks like spam, and is not forwarded',
  reasons: [{ check: 'forward', result: 'refused' }],
};
const withheld: Verdict = { kind: 'accept', reasons: [{ check: 'forward', result: 'withheld' }] };

/**
 * Removes the outside targets of the recipients for which the message is spam. An account that forwards without a copy gets the
 * message itself. If a recipient would be left with no destination, the message is refused instead of being lost.
 */
export function withoutSpamForwards<Recipient extends RoutedRecipient>(
  assessment: Assessment,
  recipients: Recipient[],
): { readonly assessment: Assessment; readonly recipients: Recipient[] } {
  if (assessment.junk === null || assessment.objection !== null) return { assessment, recipients };
  const isSpamFor = (mailboxId: string | null): boolean => isJunkFor(assessment, mailboxId);
  const kept = recipients.map((recipient) => {
    const remote = recipient.remote.filter(({ isRelayed }) => isRelayed === true);
    if (remote.length === recipient.remote.length) return recipient;
    const mailboxIds = [...new Set([...recipient.mailboxIds, ...(recipient.bypassedMailboxIds ?? [])])];
    const isSpam = mailboxIds.length === 0 ? isSpamFor(null) : mailboxIds.some(isSpamFor);
    return isSpam ? { ...recipient, mailboxIds, remote } : recipient;
  });
  if (kept.every((recipient, i) => recipient === recipients[i])) return { assessment, recipients };
  const isLost = kept.some((recipient) => destinationCount(recipient) === 0);
  return { assessment: withVerdict(assessment, 'forward', isLost ? refusal : withheld, true), recipients: kept };
}
