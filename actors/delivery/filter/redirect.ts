/**
 * Prepares a Sieve redirect (RFC 5228 §4.2). The message keeps its bytes and its reverse-path, and gets header lines in front.
 *
 * A redirect that would loop fails, so the message stays in the mailbox. Within the cluster, the path is known. A loop through
 * another server is detected by a header field, and if that server removes the field, by the mailbox's record of the Message-ID.
 */
import { localDomains } from '../../directory/local-domain/protocol.ts';
import { hasNonAsciiLocalPart, parseSender } from '../../mail/address.ts';
import { nothingWished } from '../../mail/dsn-wishes.ts';
import type { Onward } from '../../mail/filter-plan.ts';
import { digest } from '../../mail/fingerprint.ts';
import { returnPathLine } from '../../mail/received.ts';
import { headerLines, originalOf, type RoutedRecipient, withoutSuccess } from '../routing/copies.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';
import { type Arrival, type FilterRun, isSpam } from './filtered-mail.ts';
import { allowsForward, forwardPolicyOf } from './forward-policy.ts';
import { headerValues } from './header-values.ts';
import { actionFailed, onwardCopies, routeOnward, withForwarder } from './onward-route.ts';

const fieldName = 'X-Ringpost-Redirected-By';
/** Over all Ringpost servers that the message has passed. */
const redirectsMax = 10;
const rememberedMs = 24 * 3_600_000;

/** @throws {OperationError} permanent if the message must not or cannot be redirected */
export async function prepareRedirect(run: FilterRun, arrival: Arrival, address: string): Promise<Onward> {
  const { mail, recipient, through } = arrival;
  const { header, envelope } = mail.message;
  if (isSpam(arrival)) throw actionFailed('spam is not redirected');
  await requireAllowed(run, address);
  // A digest, so that the field reveals nothing about the mailbox.
  const stamp = digest(['redirected', recipient.mailboxId, header.messageId ?? '']).slice(0, 22);
  const stamps = headerValues(mail.bytes)(fieldName.toLowerCase());
  if (stamps.includes(stamp)) throw actionFailed('the message has come back after a redirect by this mailbox');
  if (stamps.length + through.length >= redirectsMax) throw actionFailed('the message was redirected too often');
  // This mailbox reports the success. The target would only reveal itself.
  const wishes = withoutSuccess(recipient.wishes ?? nothingWished);
  // A report names the address that the sender used, and not the target of an earlier redirect.
  const orcpt = recipient.isRedirected ? wishes.orcpt : originalOf(recipient.address);
  const found = await routeOnward(run, address, { notify: wishes.notify, orcpt });
  const isOnPath = (id: string): boolean => id === recipient.mailboxId || through.includes(id);
  if (found.mailboxIds.some(isOnPath)) {
    throw actionFailed('it leads back to a mailbox that has redirected the message');
  }
  const routed = await charge(run, arrival, await withForwarder(run, recipient.mailboxId, found));
  if (routed.mailboxIds.some(isOnPath)) throw actionFailed('the account has reached a sending limit');
  const trace = Buffer.from(recipient.prefix).toString().slice(returnPathLine(envelope.reversePath).length);
  const lines = `${fieldName}: ${stamp}\r\n${trace}`;
  const signature = routed.remote.length === 0 ? '' : ((await mail.signature?.()) ?? '');
  const smtpUtf8 = mail.smtpUtf8 || routed.remote.some((each) => hasNonAsciiLocalPart(each.address));
  const key = header.messageId === null ? null : digest(['redirect', header.messageId, routed.normalised]);
  return {
    address,
    mark: key === null ? null : { key, periodMs: rememberedMs },
    ...onwardCopies(mail, await withVia(run, arrival, routed), lines, [...through, recipient.mailboxId]),
    outgoing: { prefix: headerLines(signature + lines), dsn: mail.dsn, smtpUtf8 },
  };
}

/** Replaces the outside targets of each account that is at a sending limit with its mailbox. */
async function charge(
  { charges }: FilterRun,
  { mail, recipient }: Arrival,
  routed: RoutedRecipient,
): Promise<RoutedRecipient> {
  if (mail.sendLimiter === undefined) return routed;
  const key = `${recipient.mailboxId} ${routed.given}`;
  const charged = charges.get(key) ?? mail.sendLimiter.chargeForwards(mail, [routed]).then(([left]) => left!);
  charges.set(key, charged);
  return { ...(await charged), notify: routed.notify, orcpt: routed.orcpt };
}

/** Marks an outside target with the account that owns the script. The recipient's address can be an alias in another domain. */
async function withVia(run: FilterRun, { recipient }: Arrival, routed: RoutedRecipient): Promise<RoutedRecipient> {
  const [target] = routed.remote;
  // The targets of a hosted address have their own `via`.
  if (target === undefined || target.via !== undefined || target.isRelayed === true) return routed;
  const owner = target.forwarder === undefined ? null : await run.router.primaryAddressOf(target.forwarder);
  return { ...routed, remote: [{ ...target, via: owner ?? recipient.address }] };
}

/** Checked at delivery, because a script can compute its address and may be older than the limit. */
async function requireAllowed({ core, options }: FilterRun, address: string): Promise<void> {
  // Not the query for one setting: a leader of an earlier version refuses a key that it does not know.
  const settings = await core.query(clusterSettings, { kind: 'all' }, options);
  const policy = forwardPolicyOf((key) => settings[key]?.value ?? '');
  const { domain } = parseSender(address);
  const isHosted = async (): Promise<boolean> =>
    (await core.query(localDomains.ref(domain), { kind: 'policy' }, options)).exists;
  if (!(await allowsForward(policy, domain, isHosted))) throw actionFailed('selfService.forwards does not allow it');
}
