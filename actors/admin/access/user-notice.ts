/**
 * Tells a user that an operator, or someone who is logged in, is about to do something that can give access to their mail.
 *
 * The notice is stored in INBOX before the request runs, and the request fails if it cannot be stored. It goes straight to the
 * mailbox, so no forward, Sieve script, relay host, spam check or quota applies to it.
 */
import { formatTime } from '../../../runtime/cli/units.ts';
import { accounts } from '../../directory/account/protocol.ts';
import { mailboxBehind, onwardTargets } from '../../directory/address/protocol.ts';
import { groups } from '../../directory/group/protocol.ts';
import type { AdminContext } from '../admin-context.ts';
import { targetOf } from '../directory.ts';
import { importedMessage } from '../mailbox/mailbox-transfer.ts';
import { mapBounded } from '../map-bounded.ts';
import { timeOrderedId } from '../../../runtime/base/ids.ts';
import { parseAddress, parseSender } from '../../mail/address.ts';
import { compose } from '../../mail/compose.ts';
import { digest } from '../../mail/fingerprint.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import { AddressLookup } from '../../delivery/routing/lookup.ts';
import type { UserNotice } from './access.ts';
import { domainOfAddress } from './scope.ts';

const atOnceMax = 32;
const actsListedMax = 20;
const membersNotifiedMax = 50;
const actCharactersMax = 1_000;

export type NoticeContext = Pick<AdminContext, 'core' | 'clock' | 'random' | 'principal'>;

interface Notice {
  /** Completes "… asked to". */
  readonly requester: string;
  readonly acts: readonly string[];
  /** The mailbox stores one notice for equal keys, requesters and acts, for a day. Null stores each. */
  readonly repeatKey: string | null;
}

/** Stores one message in each mailbox that now receives the mail of one of the addresses. */
export async function notifyUsers(context: AdminContext, notices: readonly UserNotice[]): Promise<void> {
  const reached = await mapBounded(
    notices,
    atOnceMax,
    async ({ address, act, isNewAddress = false, isBulk = false }) => {
      if (isNewAddress && (await targetOf(context, parseAddress(address))) !== null) return [];
      return (await mailboxesReached(context, address)).map((mailboxId) => ({ mailboxId, act, isBulk }));
    },
  );
  const byMailbox = Map.groupBy(reached.flat(), ({ mailboxId }) => mailboxId);
  await mapBounded([...byMailbox], atOnceMax, ([mailboxId, each]) =>
    storeNotice(context, mailboxId, {
      requester: `the operator "${context.caller.name}" of your mail server`,
      acts: [...new Set(each.map(({ act }) => act))],
      repeatKey: each.every(({ isBulk }) => isBulk) ? 'bulk' : null,
    }),
  );
}

/** Follows aliases, groups, details and the catch-all, but not the forward of an account: its targets are not the owners. */
export async function mailboxesReached(context: NoticeContext, start: string): Promise<string[]> {
  const lookup = new AddressLookup(context.core, { principal: context.principal }, null);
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
    if (found.target.type === 'group')
      for (const next of await groupContacts(context, found.target.groupId)) addresses.add(next);
  }
  return [...mailboxIds];
}

/** Returns the enabled owners, or else the first members. The postmaster stands for `@domain`. */
async function groupContacts({ core, principal }: NoticeContext, groupId: string): Promise<string[]> {
  const [ref, options] = [groups.ref(groupId), { principal }];
  const { owners: ids = [] } = (await core.query(ref, { kind: 'facts' }, options)) ?? {};
  const all = await Promise.all(ids.map((id) => core.query(accounts.ref(id), { kind: 'facts' }, options)));
  const owners = all.flatMap((owner) => (owner.exists && owner.enabled ? [owner.address] : []));
  if (owners.length > 0) return owners;
  const { members } = await core.query(ref, { kind: 'members', after: null, limit: membersNotifiedMax }, options);
  return members
    .filter(({ suspended }) => suspended === undefined)
    .map(({ address }) => (address.startsWith('@') ? `postmaster${address}` : address));
}

export async function storeNotice(context: NoticeContext, mailboxId: string, notice: Notice): Promise<void> {
  const { requester, acts, repeatKey } = notice;
  const fingerprint = repeatKey === null ? null : `notice ${digest([repeatKey, requester, ...acts])}`;
  const lines = [
    `At ${formatTime(context.clock.nowMs())}, ${requester} asked to:`,
    '',
    ...acts.slice(0, actsListedMax).map(listItem),
    ...(acts.length > actsListedMax ? [`- make ${acts.length - actsListedMax} more changes of this kind`] : []),
    '',
    'This can give another person access to your mail, or let them send mail in your name.',
    'If you did not expect it, contact the administrator of your mail server. The audit log shows the outcome of the request.',
  ];
  await storeInInbox(context, mailboxId, fingerprint, (to) => ({ subject: `Security notice for ${to}`, lines }));
}

/** An act can quote an intruder's text, which must not add lines or reorder the others. */
const listItem = (act: string): string =>
  `- ${act.slice(0, actCharactersMax).replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, '?')}`;

/** Stores a message from the server, unless the mailbox has no account or has got that fingerprint within a day. */
export async function storeInInbox(
  context: NoticeContext,
  mailboxId: string,
  fingerprint: string | null,
  textFor: (to: string) => { readonly subject: string; readonly lines: readonly string[] },
): Promise<void> {
  const { core, clock, random, principal } = context;
  const mailbox = mailboxes.ref(mailboxId);
  const { accountId } = await core.query(mailbox, { kind: 'summary' }, { principal });
  const facts = accountId === null ? null : await core.query(accounts.ref(accountId), { kind: 'facts' }, { principal });
  if (facts?.exists !== true) return;
  const { subject, lines } = textFor(facts.address);
  const atMs = clock.nowMs();
  const id = timeOrderedId(atMs, random);
  const domain = domainOfAddress(facts.address);
  const parts = {
    from: { name: 'Ringpost', address: `postmaster@${domain}` },
    to: [{ name: '', address: facts.address }],
    cc: [],
    replyTo: [],
    subject,
    text: `${lines.join('\n')}\n`,
    headers: { 'Auto-Submitted': 'auto-generated' },
    attachments: [],
  };
  const bytes = await compose(parts, `${id}@${domain}`, { id, atMs });
  const message = importedMessage(context, bytes);
  // Without an address the mailbox expects no Sieve plan, as for a copy in Sent.
  const recipient = { mailboxId, address: '', prefix: new Uint8Array(0), folder: 'INBOX', fingerprint };
  const options = { principal, bodies: [{ hash: message.body.hash, bytes }] };
  await core.ask(mailbox, { kind: 'deliver', message, recipient }, options);
}
