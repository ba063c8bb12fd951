/**
 * Tells a user that an operator is about to do something that can give access to their mail.
 *
 * The notice is stored in INBOX before the request runs, and the request fails if it cannot be stored. It goes straight to the
 * mailbox, so no forward, Sieve script, relay host, spam check or quota applies to it.
 */
import { formatTime } from '../../../runtime/cli/units.ts';
import { accounts } from '../../directory/account/protocol.ts';
import { mailboxBehind, onwardTargets } from '../../directory/address/protocol.ts';
import type { AdminContext } from '../admin-context.ts';
import { query, targetOf } from '../directory.ts';
import { importedMessage } from '../mailbox/mailbox-transfer.ts';
import { mapBounded } from '../map-bounded.ts';
import { timeOrderedId } from '../../../runtime/base/ids.ts';
import { parseAddress, parseSender } from '../../mail/address.ts';
import { compose } from '../../mail/compose.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import { AddressLookup } from '../../delivery/routing/lookup.ts';
import type { UserNotice } from './access.ts';
import { domainOfAddress } from './scope.ts';

const atOnceMax = 32;
const actsListedMax = 20;

/** Stores one message in each mailbox that now receives the mail of one of the addresses. */
export async function notifyUsers(context: AdminContext, notices: readonly UserNotice[]): Promise<void> {
  const lookup = new AddressLookup(context.core, { principal: context.principal }, null);
  const reached = await mapBounded(notices, atOnceMax, async ({ address, act, isNewAddress = false }) => {
    if (isNewAddress && (await targetOf(context, parseAddress(address))) !== null) return [];
    return (await mailboxesReached(lookup, address)).map((mailboxId) => ({ mailboxId, act }));
  });
  const byMailbox = Map.groupBy(reached.flat(), ({ mailboxId }) => mailboxId);
  await mapBounded([...byMailbox], atOnceMax, ([mailboxId, each]) =>
    store(context, mailboxId, [...new Set(each.map(({ act }) => act))]),
  );
}

/** Follows aliases, details and the catch-all, but not the forward of an account: its targets are not the owners. */
async function mailboxesReached(lookup: AddressLookup, start: string): Promise<string[]> {
  const mailboxIds = new Set<string>();
  // Iterating a Set also visits what is added meanwhile, and each address only once.
  const addresses = new Set([start]);
  for (const address of addresses) {
    const result = await lookup.find(parseSender(address));
    const found = result.kind === 'relay' ? result.otherwise : result;
    if (found.kind !== 'target') continue;
    const mailboxId = mailboxBehind(found.target);
    if (mailboxId !== null) mailboxIds.add(mailboxId);
    if (found.target.type !== 'mailbox') for (const next of onwardTargets(found.target)) addresses.add(next);
  }
  return [...mailboxIds];
}

async function store(context: AdminContext, mailboxId: string, acts: readonly string[]): Promise<void> {
  const mailbox = mailboxes.ref(mailboxId);
  const { accountId } = await query(context, mailbox, { kind: 'summary' });
  const facts = accountId === null ? null : await query(context, accounts.ref(accountId), { kind: 'facts' });
  if (facts?.exists !== true) return;
  const bytes = await noticeMessage(context, facts.address, acts);
  const message = importedMessage(context, bytes);
  // Without an address the mailbox expects no Sieve plan, as for a copy in Sent.
  const recipient = { mailboxId, address: '', prefix: new Uint8Array(0), folder: 'INBOX', fingerprint: null };
  const options = { principal: context.principal, bodies: [{ hash: message.body.hash, bytes }] };
  await context.core.ask(mailbox, { kind: 'deliver', message, recipient }, options);
}

function noticeMessage({ caller, clock, random }: AdminContext, to: string, acts: readonly string[]) {
  const atMs = clock.nowMs();
  const id = timeOrderedId(atMs, random);
  const domain = domainOfAddress(to);
  const lines = [
    `At ${formatTime(atMs)}, the operator "${caller.name}" of your mail server asked to:`,
    '',
    ...acts.slice(0, actsListedMax).map((act) => `- ${act}`),
    ...(acts.length > actsListedMax ? [`- make ${acts.length - actsListedMax} more changes of this kind`] : []),
    '',
    'This can give another person access to your mail, or let them send mail in your name.',
    'If you did not expect it, contact the administrator of your mail server. The audit log shows the outcome of the request.',
  ];
  const parts = {
    from: { name: 'Ringpost', address: `postmaster@${domain}` },
    to: [{ name: '', address: to }],
    cc: [],
    replyTo: [],
    subject: `Security notice for ${to}`,
    text: `${lines.join('\n')}\n`,
    headers: { 'Auto-Submitted': 'auto-generated' },
    attachments: [],
  };
  return compose(parts, `${id}@${domain}`, { id, atMs });
}
