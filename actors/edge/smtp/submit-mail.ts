/**
 * Commits a message submitted by an account: checks its authors, completes its header and has it signed (RFC 6409).
 *
 * The author, or the resender of a redirect, must be an address of the account. The 250 reply reports the id that was
 * committed. `routing/` builds the copies and chooses the command.
 */
import { timeOrderedId } from '../../../runtime/base/ids.ts';
import { authorsOf } from '../../mail/authors.ts';
import { completeHeader } from '../../mail/complete-header.ts';
import { headerFacts } from '../../mail/header-facts.ts';
import { withHeaderEnd, withoutFilePrefix, withRepairedAuthors } from '../../mail/header-repair.ts';
import { checkSubmittedHeader } from '../../mail/submitted-header.ts';
import { submitResolved } from '../../routing/submit.ts';
import { commitMsFor } from '../listener/commit-time.ts';
import type { BodyCollector } from './body-collector.ts';
import type { Account, Dialogue, Transaction } from './dialogue.ts';
import { isLooping } from './hops.ts';
import { needsSmtpUtf8 } from './mail.ts';
import { authorRefusal, freshAccount } from './sender-rights.ts';
import { acceptedReply, type Reply, replies } from './replies.ts';
import { traceLine } from './trace-line.ts';

/** RFC 6154: where programs look for it. */
const sentFolder = 'Sent';

/** @throws {OperationError} what refused the commit, or kept it from being known */
export async function submitMail(
  dialogue: Dialogue,
  account: Account,
  transaction: Transaction,
  collector: BodyCollector,
): Promise<Reply> {
  const { edge } = dialogue;
  // Again: the transaction may have been open for long.
  if ((await freshAccount(edge, account)) === null) return replies.accountGone;
  const { facts, principal } = account;
  const body = collector.finish();
  const { reversePath, dsn } = transaction;
  const delimited = withHeaderEnd(withoutFilePrefix(body.bytes));
  checkSubmittedHeader(delimited);
  const repaired = withRepairedAuthors(delimited, reversePath || facts.address);
  const header = headerFacts(repaired);
  if (isLooping(edge, repaired, header.receivedCount)) return replies.tooManyHops;
  const nowMs = edge.clock.nowMs();
  const authors = authorsOf(repaired);
  const refusal = await authorRefusal(edge, account, authors, repaired);
  if (refusal !== null) return refusal;
  const messageId = `${timeOrderedId(nowMs, edge.random)}@${facts.address.slice(facts.address.lastIndexOf('@') + 1)}`;
  const bytes = completeHeader(repaired, { nowMs, messageId });
  const sizeBytes = bytes.length;
  const routed = transaction.recipients;
  if (routed.length > 1) routed.sort((a, b) => a.order - b.order);
  const { mailId, copies } = await submitResolved(
    edge,
    {
      reversePath,
      submitter: facts.accountId,
      recipients: [],
      bytes,
      dsn,
      smtpUtf8: needsSmtpUtf8(transaction, header),
      received: (id, recipient) => traceLine(dialogue, transaction, { mailId: id, recipient, nowMs }),
      sentCopy: facts.savesSent ? { mailboxId: facts.mailboxId, folder: sentFolder } : null,
      signs: true,
      contentHash: body.hash,
      principal,
    },
    {
      routed,
      authors,
      commitMsMax: commitMsFor(edge.limits.commitMsMax, sizeBytes),
      ...(bytes === body.bytes ? { bodyHash: body.hash, header: header.facts } : {}),
    },
  );
  edge.stats.accepted++;
  edge.stats.acceptedBytes += sizeBytes;
  edge.stats.deliverySeconds.observe((edge.clock.nowMs() - nowMs) / 1_000);
  return acceptedReply(mailId, copies);
}
