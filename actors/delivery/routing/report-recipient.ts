/**
 * Decides who gets a bounce or delay notice. It quotes the message, and the reverse-path may have a new owner by then.
 *
 * A report about the mail of an account follows that account, unless it sent as another account that still has that address. Other
 * mail has no known owner, so its report is withheld only from an account that is newer than the message.
 */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { accounts } from '../../directory/account/protocol.ts';
import { addresses } from '../../directory/address/protocol.ts';
import { localDomains } from '../../directory/local-domain/protocol.ts';
import { type Address, formatAddress, isHostable, parseSender, splitDetail } from '../../mail/address.ts';
import type { Envelope } from '../../mail/message.ts';
import { AddressLookup } from './lookup.ts';
import { foreignAddress } from './own-address.ts';
import { RecipientRouter, routeLimits } from './recipient-router.ts';

export interface ReportedMessage extends Pick<Envelope, 'reversePath' | 'submitter'> {
  readonly acceptedMs: number;
}

/** Returns the address for the report, or null if the sender is gone. @throws {OperationError} */
export async function reportRecipient(
  { core, clock }: { readonly core: CoreApi; readonly clock: Clock },
  { reversePath, submitter, acceptedMs }: ReportedMessage,
  options: AskOptions,
): Promise<string | null> {
  const factsOf = (accountId: string) => core.query(accounts.ref(accountId), { kind: 'facts' }, options);
  const address = parseSender(reversePath);
  const found = await new AddressLookup(core, options, null).find(address);
  const ownerId = found.kind === 'target' && found.target.type === 'mailbox' ? found.target.accountId : null;
  if (ownerId === submitter) return reversePath;
  const createdMs = ownerId === null ? 0 : (await factsOf(ownerId)).createdMs;
  // A time in the future comes from a wrong clock. In a relay domain, a new account is a user who has moved here.
  const hasNewOwner =
    createdMs > acceptedMs &&
    createdMs <= clock.nowMs() &&
    (await core.query(localDomains.ref(address.domain), { kind: 'policy' }, options)).policy.relay == null;
  // Submitters without an account have a prefix, such as `network:`.
  if (submitter === null || submitter.includes(':')) return hasNewOwner ? null : reversePath;
  if (ownerId !== null && Math.max(createdMs, await ownedSinceMs(core, address, options)) <= acceptedMs)
    return reversePath;
  const sender = await factsOf(submitter);
  if (!sender.exists) return null;
  const router = new RecipientRouter(core, routeLimits, options, null);
  const isLost = hasNewOwner || (await foreignAddress(router, sender.mailboxId, [reversePath], sender.sendAs)) !== null;
  return isLost ? sender.address : reversePath;
}

/** Returns when the address came to its present mailbox, which can be long after that account was created. */
async function ownedSinceMs(core: CoreApi, { local, domain }: Address, options: AskOptions): Promise<number> {
  const { policy } = await core.query(localDomains.ref(domain), { kind: 'policy' }, options);
  for (const name of [local, splitDetail(local, policy.detailSeparator).base]) {
    const normalised = formatAddress(name, domain);
    if (!isHostable({ local: name, domain, normalised })) continue;
    const found = await core.query(addresses.ref(normalised), { kind: 'resolve', withSince: true }, options);
    if (found.known) return found.sinceMs ?? 0;
  }
  return Infinity;
}
