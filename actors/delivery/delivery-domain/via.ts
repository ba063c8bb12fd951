/** Reports which hosted addresses the recipients of an item came through. Direct recipients add nothing to a row or an event. */
import type { RemoteRecipient } from '../../mail/outgoing.ts';
import type { RecipientsVia } from './protocol.ts';

/** A `via` is a normalised address, or at least ends in its domain. */
const domainOfVia = ({ via }: RemoteRecipient): string | null => via?.slice(via.lastIndexOf('@') + 1) ?? null;

export function viaList(recipients: readonly RemoteRecipient[]): RecipientsVia {
  return recipients.some(({ via }) => via !== undefined) ? { via: recipients.map(({ via }) => via ?? null) } : {};
}

/** Returns true if the recipients can belong to different domain admins. */
export const isMixed = (recipients: readonly RemoteRecipient[]): boolean =>
  new Set(recipients.map(domainOfVia)).size > 1;

/** Returns the detail of a trace event that decides which domain admin sees it. */
export function viaDetail(recipient: RemoteRecipient): { readonly viaDomains?: string } {
  const viaDomains = domainOfVia(recipient);
  return viaDomains === null ? {} : { viaDomains };
}
