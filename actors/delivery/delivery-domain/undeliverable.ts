/**
 * Hands a message that leaves the queue undelivered to the quarantine, which keeps it as deleted mail. A bounce seldom has a full
 * copy, and may reach no person.
 */
import { domainOfAddress } from '../../mail/address.ts';
import { isBulk, listOf } from '../../mail/tracking.ts';
import { noticeTag, quarantineOf } from '../held-mail/protocol.ts';
import { heldIn, type SpoolCommand } from '../spool/protocol.ts';
import { accountsOf } from './accounts.ts';
import type { Item, Queue } from './queue.ts';

export function keepUndeliverable({ turn, head, domain }: Queue, { row }: Item, positions: readonly number[]): void {
  if (head.policy?.keepsUndeliverable !== true || positions.length === 0) return;
  const { prefix, dsn, smtpUtf8, ...message } = row.message;
  const { envelope } = message;
  // Without fingerprints, a release is never taken for a resend.
  const recipients = positions.map((position) => ({ ...row.recipients[position]!, fingerprint: null }));
  const isForwarded = recipients.some(({ forwarder }) => forwarder !== undefined);
  // A redirect or a post also has no submitter, but keeps the tags that its sender chose.
  const isOfServer = envelope.reversePath === '' && envelope.submitter === null && !isForwarded;
  const noticeFor = isOfServer && envelope.tags[0] === noticeTag ? envelope.tags[1] : undefined;
  // Bulk and list mail has other copies. The server's own reports and notices have the null sender.
  if (isBulk(envelope) || listOf(envelope.tracking?.sender) !== null) return;
  if (isOfServer && noticeFor === undefined) return;

  // As in the queue, it belongs to the address that passed it on or sent it. Mail of several domains belongs to none of them.
  const sender = envelope.submitter === null ? '' : envelope.reversePath;
  const owners = recipients.map(({ via, address }) => (noticeFor ?? via ?? (sender || address)).toLowerCase());
  const address = new Set(owners.map(domainOfAddress)).size === 1 ? owners[0]! : recipients[0]!.address.toLowerCase();
  const accountId = accountsOf(row).accountIds?.at(-1) ?? null;
  const cause = {
    reason: 'undeliverable',
    isPassedOn: noticeFor === undefined && (isForwarded || sender === ''),
    accountId,
    ...(noticeFor !== undefined && { isNotice: true as const }),
  } as const;

  const outgoing = { prefix, dsn, smtpUtf8 };
  const accept: SpoolCommand = { kind: 'accept', message, recipients: [], remote: [{ domain, recipients }], outgoing };
  const facts = { contentHash: message.body.hash, dsn, smtpUtf8, isSenderKnown: false };
  const notice = heldIn(
    [{ address, isOutbound: true, cause }],
    accept,
    facts,
    recipients.map((each) => each.address),
  );
  turn.tell(quarantineOf(notice), notice, [message.body]);
}
