/**
 * Commits a message that originates here: completes its header and has it signed (RFC 6409).
 *
 * An account must own the author's address, or that of the resender of a redirect. Trusted networks and local programs may use
 * any. A message that a trusted host passes on to hosted addresses may come from anyone, so it is not signed, and is checked for
 * forwarding loops. The 250 reply reports the id that was committed. `accept/` builds the copies and chooses the command.
 */
import { timeOrderedId } from '../../../runtime/base/ids.ts';
import { authorsOf } from '../../mail/authors.ts';
import { completeHeader } from '../../mail/complete-header.ts';
import { headerFacts } from '../../mail/header-facts.ts';
import { headerFields } from '../../mail/header-fields.ts';
import { withHeaderEnd, withoutFilePrefix, withRepairedAuthors } from '../../mail/header-repair.ts';
import { streamOf } from '../../mail/stream-header.ts';
import { checkSubmittedHeader } from '../../mail/submitted-header.ts';
import { withoutDeliveredRecipients } from '../../delivery/routing/seen-by.ts';
import { type Submission, submitResolved } from '../../delivery/accept/submit.ts';
import { commitMsFor } from '../listener/commit-time.ts';
import type { BodyCollector } from '../listener/body-collector.ts';
import type { Client } from './client.ts';
import { deliveredBefore } from './commit.ts';
import type { Dialogue, TakenRecipient, Transaction } from './dialogue.ts';
import { isLooping } from './hops.ts';
import { withQualifiedHeader } from './local/qualify-header.ts';
import { needsSmtpUtf8 } from './mail.ts';
import { authorRefusal, freshAccount } from './sender-rights.ts';
import { type Reply, replies, sesAcceptedReply } from './replies.ts';
import { submittedReply, submitterOf } from './suppressed.ts';
import { mayBeReport, takeReport } from './return-paths.ts';
import { traceLine } from './trace-line.ts';
import { digest } from '../../mail/fingerprint.ts';
import { tlsRequestOf } from '../../mail/tls-request.ts';

type Submitter = Exclude<Client, { readonly kind: 'anonymous' }>;

/** The mailbox finds it by its special use, also under another name. */
const sentFolder = 'Sent';

/** @throws {OperationError} if the commit was refused or its outcome is unknown */
export async function submitMail(
  dialogue: Dialogue,
  client: Submitter,
  transaction: Transaction,
  collector: BodyCollector,
): Promise<Reply> {
  const { edge } = dialogue;
  const account = client.kind === 'authenticated' ? client.account : null;
  // Checked again, because the transaction may have been open for long.
  const fresh = account && (await freshAccount(edge, account));
  if (account !== null && fresh === null) return replies.accountGone;
  const body = collector.finish();
  const { reversePath, dsn, localNames, callKey, call } = transaction;
  const delimited = withHeaderEnd(withoutFilePrefix(body.bytes));
  // Devices and cron jobs show no error to anyone, so a repeated field must not cost the message.
  checkSubmittedHeader(delimited, { allowsRepeats: account === null });
  const ownAddress = account?.facts.address ?? `mailer-daemon@${localNames?.domain ?? edge.hostname}`;
  const qualified = localNames === null ? delimited : withQualifiedHeader(delimited, localNames);
  const author = reversePath || ownAddress;
  const name = account?.facts.address === author.toLowerCase() ? account.facts.displayName : '';
  const repaired = withRepairedAuthors(qualified, author, name, account === null);
  const header = headerFacts(repaired);
  // A gateway in a trusted network passes on the bounces from outside.
  const isReport = client.kind === 'trusted' && mayBeReport(transaction, repaired);
  const recipients = isReport ? await takeReport(dialogue, transaction, repaired) : transaction.recipients;
  if ('code' in recipients) return recipients;
  const isInbound = client.kind === 'trusted' && header.receivedCount > 0 && recipients.every(isHosted);
  const routed = isInbound ? withoutDeliveredRecipients(header, recipients) : recipients;
  if (routed.length === 0) return deliveredBefore(dialogue, header.facts.messageId);
  if (routed === 'loops' || isLooping(edge, repaired, header.receivedCount)) return replies.tooManyHops;
  const nowMs = edge.clock.nowMs();
  const fields = headerFields(repaired);
  const authors = authorsOf(repaired, fields);
  const refusal = account === null ? null : await authorRefusal(edge, account, authors, repaired);
  if (refusal !== null) return refusal;
  const messageId = `${timeOrderedId(nowMs, edge.random)}@${ownAddress.slice(ownAddress.lastIndexOf('@') + 1)}`;
  const ses = account?.credential.scopes.includes('ses')
    ? await (await import('../ses/submission.ts')).sesMessageOf(
        edge.core,
        account,
        repaired,
        authors.from?.[0] ?? author,
      )
    : null;
  const bytes = completeHeader(ses?.bytes ?? repaired, { nowMs, messageId }, ses === null ? fields : undefined);
  const sizeBytes = bytes.length;
  if (routed.length > 1) routed.sort((a, b) => a.order - b.order);
  const submitted = await submitResolved(
    edge,
    {
      reversePath,
      recipients: [],
      bytes,
      dsn,
      smtpUtf8: needsSmtpUtf8(transaction, header),
      received: (id, recipient) => traceLine(dialogue, transaction, { mailId: id, recipient, nowMs }),
      signs: !isInbound,
      // A gateway or fetchmail passes on the mail of anyone, with a Received field.
      isInternal: header.receivedCount === 0,
      stream: isInbound ? null : streamOf(bytes),
      contentHash: callKey === undefined ? body.hash : digest([callKey, body.hash]),
      call,
      span: dialogue.tracing?.span ?? null,
      // Spreads come last, because V8 adds each field after one with a slow call.
      ...identityOf(client, dialogue.clientAddress),
      // Its first masked address can be newer than the login.
      ...(fresh?.facts.hasMasks && { account: fresh.facts }),
      ...tlsRequestOf(transaction),
      ...ses?.fields,
    },
    {
      routed,
      authors,
      isSmtp: true,
      commitMsMax: commitMsFor(edge.limits.commitMsMax, sizeBytes),
      ...(bytes === body.bytes ? { bodyHash: body.hash, bodyChecksum: body.checksum, header: header.facts } : {}),
    },
  );
  const reply = ses === null ? submittedReply(submitted, routed) : sesAcceptedReply(submitted.mailId);
  if (reply.code !== 250) return reply;
  edge.stats.accepted++;
  edge.stats.acceptedBytes += sizeBytes;
  edge.stats.deliverySeconds.observe((edge.clock.nowMs() - nowMs) / 1_000);
  return reply;
}

/** False for a recipient that only a client with the right to relay can reach. */
const isHosted = ({ normalised, mailboxIds, remote, groups, isDiscarded }: TakenRecipient): boolean =>
  isDiscarded === true ||
  groups !== undefined ||
  mailboxIds.length > 0 ||
  remote.some((each) => each.normalised !== normalised || each.isRelayed === true);

/** `ringpost trace` shows the submitter. */
function identityOf(
  client: Submitter,
  address: string,
): Pick<Submission, 'submitter' | 'account' | 'principal' | 'sentCopy'> {
  const submitter = submitterOf(client, address);
  if (client.kind === 'authenticated') {
    const { facts, principal } = client.account;
    const sentCopy = facts.savesSent ? { mailboxId: facts.mailboxId, folder: sentFolder } : null;
    return { submitter, account: facts, principal, sentCopy };
  }
  return { submitter, principal: { kind: 'anonymous', id: submitter }, sentCopy: null };
}
