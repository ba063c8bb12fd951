/**
 * Commits a complete message from another server: reads its header, checks for loops, runs the inspectors, and builds a copy
 * for each destination.
 *
 * Exactly one command goes to the core, and the 250 reply reports the id that was committed. A forwarded message keeps its
 * reverse-path and its bytes, so that its signatures stay valid. `routing/dispatch.ts` chooses the command.
 */
import type { Principal } from '../../../runtime/actor/actor.ts';
import { timeOrderedId } from '../../../runtime/base/ids.ts';
import { type Inspection, inspectMail } from '../../inspect/inspector.ts';
import { commitMsFor } from '../listener/commit-time.ts';
import { headerFacts } from '../../mail/header-facts.ts';
import type { Envelope, IncomingMessage } from '../../mail/message.ts';
import { headerLines, localCopies, remoteShares, type RoutedRecipient } from '../../routing/copies.ts';
import { dispatch, type Parcel } from '../../routing/dispatch.ts';
import { seenByLine, withoutDeliveredRecipients } from '../../routing/seen-by.ts';
import type { BodyCollector, CollectedBody } from './body-collector.ts';
import type { Dialogue, Transaction } from './dialogue.ts';
import { isLooping } from './hops.ts';
import { needsSmtpUtf8 } from './mail.ts';
import { acceptedReply, refusalReply, type Reply, replies } from './replies.ts';
import { traceLine } from './trace-line.ts';

/** The principal of unauthenticated SMTP clients. */
export const anonymousClient: Principal = { kind: 'anonymous', id: 'smtp' };

const allAccepted: Inspection = { kind: 'accept', headerLines: [], folder: null };

/** @throws {OperationError} if the commit was refused or its outcome is unknown */
export async function commitMail(dialogue: Dialogue, given: Transaction, collector: BodyCollector): Promise<Reply> {
  const { edge } = dialogue;
  const body = collector.finish();
  const header = headerFacts(body.bytes);
  const routed = withoutDeliveredRecipients(header, given.recipients);
  if (routed.length === 0) return deliveredBefore(dialogue, header.facts.messageId);
  if (routed === 'loops' || isLooping(edge, body.bytes, header.receivedCount)) return replies.tooManyHops;
  const transaction = routed === given.recipients ? given : { ...given, recipients: routed };
  const nowMs = edge.clock.nowMs();
  const message: IncomingMessage = {
    mailId: timeOrderedId(nowMs, edge.random),
    body: { hash: body.hash, sizeBytes: body.bytes.length },
    header: header.facts,
    envelope: envelopeOf(transaction),
    receivedAtMs: nowMs,
  };
  if (routed.length > 1) routed.sort((a, b) => a.order - b.order);
  const inspection = edge.inspectors.length === 0 ? allAccepted : await inspect(dialogue, message, body, routed);
  if (inspection.kind !== 'accept') {
    return refusalReply(inspection.kind === 'refuse' ? 550 : 451, inspection.enhanced, inspection.text);
  }
  const smtpUtf8 = needsSmtpUtf8(transaction, header);
  const { mailId, copies } = await dispatch(edge.core, parcelOf(dialogue, transaction, message, inspection, smtpUtf8), {
    principal: anonymousClient,
    trace: message.mailId,
    timeoutMs: commitMsFor(edge.limits.commitMsMax, body.bytes.length),
    bodies: [body],
  });
  edge.stats.accepted++;
  // `body.bytes` has been transferred to the core thread, so its length is no longer available.
  edge.stats.acceptedBytes += message.body.sizeBytes;
  edge.stats.deliverySeconds.observe((edge.clock.nowMs() - nowMs) / 1_000);
  return acceptedReply(mailId, copies);
}

function parcelOf(
  dialogue: Dialogue,
  transaction: Transaction,
  message: IncomingMessage,
  inspection: Extract<Inspection, { kind: 'accept' }>,
  smtpUtf8: boolean,
): Parcel {
  const { recipients, dsn } = transaction;
  const { mailId, body, receivedAtMs: nowMs } = message;
  const mail = { message, contentHash: body.hash, dsn };
  const added = inspection.headerLines.map((line) => `${line}\r\n`).join('');
  const linesOf = (recipient: string | null): string =>
    traceLine(dialogue, transaction, { mailId, recipient, nowMs }) + added;
  const local = localCopies(mail, recipients, linesOf, inspection.folder ?? 'INBOX');
  const remote = remoteShares(mail, recipients);
  if (remote.length === 0) return { ...mail, local, remote, outgoing: null };
  const only = recipients.length === 1 ? (recipients[0]?.given ?? null) : null;
  const prefix = headerLines(linesOf(only) + seenByLine(message.header.messageId, recipients));
  return { ...mail, local, remote, outgoing: { prefix, dsn, smtpUtf8 } };
}

/** Accepts and drops a message that looped back. A rejection would send the author a bounce for a delivered message. */
function deliveredBefore({ edge, trace }: Dialogue, messageId: string | null): Reply {
  edge.stats.returned++;
  edge.log.info({ trace, messageId }, 'dropped a forwarded message that looped back to recipients who already have it');
  return replies.deliveredBefore;
}

function envelopeOf({ reversePath }: Transaction): Envelope {
  return { reversePath, submitter: null, tenant: null, stream: null, tags: [] };
}

function inspect(
  dialogue: Dialogue,
  message: IncomingMessage,
  body: CollectedBody,
  routed: readonly RoutedRecipient[],
): Promise<Inspection> {
  return inspectMail(dialogue.edge.inspectors, {
    mailId: message.mailId,
    body: body.bytes,
    header: message.header,
    envelope: message.envelope,
    recipients: routed.map((each) => each.normalised),
    client: { address: dialogue.clientAddress, heloName: dialogue.heloName ?? '', tls: dialogue.tls !== null },
  });
}
