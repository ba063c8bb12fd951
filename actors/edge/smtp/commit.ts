/**
 * Commits a complete message from another server: reads its header, checks for loops, runs the inspectors, and builds a copy
 * for each destination.
 *
 * Exactly one command goes to the core, and the 250 reply reports the id that was committed. A forwarded message keeps its
 * bytes, so that its signatures stay valid. `routing/dispatch.ts` chooses the command.
 */
import type { Principal } from '../../../runtime/actor/actor.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { timeOrderedId } from '../../../runtime/base/ids.ts';
import { type Assessment, isJunkFor, nothingAssessed } from '../../inbound/inspect/assessment.ts';
import type { InspectedMail } from '../../inbound/inspect/inspector.ts';
import { traceRecordOf } from '../../inbound/inspect/trace-record.ts';
import { commitMsFor } from '../listener/commit-time.ts';
import { isCanaryMailbox } from '../../mail/canary.ts';
import { headerFacts, type ScannedHeader } from '../../mail/header-facts.ts';
import { type Envelope, type IncomingMessage, tracedEnvelope } from '../../mail/message.ts';
import { type PlannedPost, unknownPoster } from '../../mail/post.ts';
import { tlsRequestOfMessage } from '../../mail/tls-request.ts';
import { withJunkField } from '../../mail/verdict-fields.ts';
import {
  type CopiedMail,
  discardedAmong,
  headerLines,
  localCopies,
  remoteShares,
} from '../../delivery/routing/copies.ts';
import { dispatch, type Parcel } from '../../delivery/routing/dispatch.ts';
import { type ForwardedForm, forwardedForm } from '../../delivery/routing/forwarded-form.ts';
import { hasGroups, screenPost } from '../../delivery/routing/posting.ts';
import { seenByLine, withoutDeliveredRecipients } from '../../delivery/routing/seen-by.ts';
import { withoutSpamForwards } from '../../delivery/routing/spam-forwards.ts';
import type { BodyCollector, CollectedBody } from './body-collector.ts';
import type { Dialogue, Transaction } from './dialogue.ts';
import { isLooping } from './hops.ts';
import { type InspectedBody, inspectedBody } from './inspected-body.ts';
import { refuseIfObjected } from './inspection.ts';
import { needsSmtpUtf8 } from './mail.ts';
import { acceptedReply, errorReply, type Reply, replies } from './replies.ts';
import { mayBeReport, takeReport } from './return-paths.ts';
import { authorFields } from '../../mail/sender-line.ts';
import { traceLine } from './trace-line.ts';
import { hasForwards } from '../../delivery/routing/send-limiter.ts';

/** The principal of unauthenticated SMTP clients. */
export const anonymousClient: Principal = { kind: 'anonymous', id: 'smtp' };

const junkFolder = 'Junk';

/** A complete message as the client sent it. */
interface ReceivedMail extends Pick<InspectedMail, 'mailId' | 'envelope'> {
  readonly body: CollectedBody;
  readonly header: ScannedHeader;
  readonly nowMs: number;
}

/** @throws {OperationError} if the commit was refused or its outcome is unknown */
export async function commitMail(dialogue: Dialogue, given: Transaction, collector: BodyCollector): Promise<Reply> {
  const { edge, inspection } = dialogue;
  const received = collector.finish();
  const header = headerFacts(received.bytes);
  // Before the inspection: a report often quotes spam, and its signature alone decides whether it counts.
  const wanted = mayBeReport(given, received.bytes)
    ? await takeReport(dialogue, given, received.bytes)
    : given.recipients;
  if ('code' in wanted) return wanted;
  const routed = withoutDeliveredRecipients(header, wanted);
  if (routed.length === 0) return deliveredBefore(dialogue, header.facts.messageId);
  if (routed === 'loops' || isLooping(edge, received.bytes, header.receivedCount)) return replies.tooManyHops;
  const transaction = routed === given.recipients ? given : { ...given, recipients: routed };
  const nowMs = edge.clock.nowMs();
  if (routed.length > 1) routed.sort((a, b) => a.order - b.order);
  const [mailId, envelope] = [timeOrderedId(nowMs, edge.random), envelopeOf(dialogue, transaction, received.bytes)];
  const mail: ReceivedMail = { mailId, envelope, body: received, header, nowMs };
  if (inspection === null) return store(dialogue, transaction, mail, received, nothingAssessed);
  let assessment = nothingAssessed;
  let reply: Reply | undefined;
  try {
    const inspected = { mailId, envelope, header: header.facts, bytes: received.bytes, recipients: routed };
    const kept = withoutSpamForwards(await inspection.data(inspected), routed);
    assessment = kept.assessment;
    const to = routed[0]?.given ?? null;
    const subject = { command: 'DATA', from: envelope.reversePath, to, messageId: header.facts.messageId } as const;
    const body = refuseIfObjected(dialogue, assessment, subject) ?? inspectedBody(received, assessment, collector);
    if ('code' in body)
      return { ...body, logged: { ...body.logged, ...authorFields(header.facts.from, envelope.reversePath) } };
    reply = await store(dialogue, { ...transaction, recipients: kept.recipients }, mail, body, assessment);
    return reply;
  } finally {
    inspection.finished(assessment, reply?.code === 250);
  }
}

/** @param body differs from that of `mail` if the inspection changed it */
async function store(
  dialogue: Dialogue,
  transaction: Transaction,
  mail: ReceivedMail,
  body: InspectedBody,
  assessment: Assessment,
): Promise<Reply> {
  const { edge, inspection } = dialogue;
  const { header, nowMs } = mail;
  const record = inspection === null ? null : traceRecordOf(assessment, inspection.client);
  const message: IncomingMessage = {
    mailId: mail.mailId,
    envelope: mail.envelope,
    header: body === mail.body ? header.facts : headerFacts(body.bytes).facts,
    body: { hash: body.hash, sizeBytes: body.bytes.length },
    receivedAtMs: nowMs,
    ...(record === null ? {} : { inspection: record }),
  };
  // A resend is recognised by the bytes that the client sent, because inspectors may change them differently each time.
  const copied = { message, contentHash: mail.body.hash, dsn: transaction.dsn };
  const smtpUtf8 = needsSmtpUtf8(transaction, header);
  const { sendLimiter } = edge;
  const screened = hasGroups(transaction.recipients)
    ? await screen(dialogue, transaction, message, assessment)
    : undefined;
  if (screened !== undefined && 'code' in screened) return screened;
  const allowed = hasForwards(transaction.recipients)
    ? { ...transaction, recipients: [...(await sendLimiter.chargeForwards(copied, transaction.recipients))] }
    : transaction;
  // An older node would not hold a second body.
  const unrenamed = body.unrenamed !== undefined && (await sendLimiter.countsBacklog()) ? body.unrenamed : undefined;
  // A spammer can sign too, and must not remove the verdict that way.
  const sealedFields = assessment.verdict === 'accept' ? assessment.findings.sealedFields : undefined;
  const added = assessment.headerLines.map((line) => `${line}\r\n`).join('');
  const asker = { core: edge.core, options: { principal: anonymousClient, timeoutMs: edge.limits.commitMsMax } };
  const forwarded: ForwardedForm =
    screened !== undefined || allowed.recipients.some(({ remote }) => remote.length > 0)
      ? await forwardedForm(asker, { added, unrenamed, sealedFields }, allowed.recipients)
      : { added };
  const parcel = parcelOf(dialogue, allowed, copied, assessment, { smtpUtf8, added, forwarded, screened });
  const facts = {
    random: edge.random,
    clock: edge.clock,
    isSmtp: true,
    unrenamed,
    sealedFields,
    sendLimiter,
    bytes: body.bytes,
    smtpUtf8,
    isSenderKnown: assessment.findings.isSpfPass === true,
  };
  const { mailId, copies } = await dispatch(edge.core, parcel, facts, {
    principal: anonymousClient,
    trace: message.mailId,
    timeoutMs: commitMsFor(edge.limits.commitMsMax, body.bytes.length),
    bodies: [
      { hash: body.hash, bytes: body.bytes, checksum: body.checksum ?? null },
      ...(forwarded.unrenamed === undefined ? [] : [forwarded.unrenamed]),
    ],
  });
  dialogue.tracing?.span?.set({ 'messaging.message.id': mailId });
  const isCanary =
    parcel.post === undefined &&
    parcel.remote.length === 0 &&
    parcel.local.length > 0 &&
    parcel.local.every(({ mailboxId }) => isCanaryMailbox(mailboxId));
  if (isCanary) return acceptedReply(mailId, copies);
  if (record !== null) edge.inspection.countVerdict(record);
  edge.stats.accepted++;
  // `body.bytes` has been transferred to the core thread, so its length is no longer available.
  edge.stats.acceptedBytes += message.body.sizeBytes;
  edge.stats.deliverySeconds.observe((edge.clock.nowMs() - nowMs) / 1_000);
  return acceptedReply(mailId, copies);
}

type Screened = Pick<PlannedPost, 'poster' | 'targets'>;

/** Without sender authentication there is no finding, so the author counts as unverified. */
async function screen(
  { edge }: Dialogue,
  { recipients }: Transaction,
  { header, envelope }: IncomingMessage,
  { findings }: Assessment,
): Promise<Screened | Reply> {
  const asker = { core: edge.core, options: { principal: anonymousClient, timeoutMs: edge.limits.queryMsMax } };
  const poster = { ...unknownPoster, address: findings.authenticatedAuthor ?? null };
  const isUncertain = findings.isAuthorUncertain === true;
  try {
    return { poster, targets: await screenPost(asker, recipients, { poster, refuses: 'all', isUncertain }) };
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    const logged = {
      reason: error.code,
      messageId: header.messageId,
      ...authorFields(header.from, envelope.reversePath),
    };
    return { ...errorReply(error), logged };
  }
}

function parcelOf(
  dialogue: Dialogue,
  transaction: Transaction,
  mail: CopiedMail,
  assessment: Assessment,
  {
    smtpUtf8,
    added,
    forwarded,
    screened,
  }: {
    readonly smtpUtf8: boolean;
    readonly added: string;
    readonly forwarded: ForwardedForm;
    readonly screened: Screened | undefined;
  },
): Parcel {
  const { recipients, dsn } = transaction;
  const { message } = mail;
  const { mailId, receivedAtMs: nowMs } = message;
  // RFC 8601 §4.1: results go above the Received field of the server that produced them.
  const linesOf = (recipient: string | null): string =>
    added + traceLine(dialogue, transaction, { mailId, recipient, nowMs });
  const junkCause = assessment.decidedBy ?? 'score';
  const local = localCopies(mail, recipients, linesOf, 'INBOX').map((copy) =>
    isJunkFor(assessment, copy.mailboxId)
      ? { ...copy, folder: junkFolder, createsFolder: true, prefix: withJunkField(copy.prefix, junkCause) }
      : copy,
  );
  const remote = remoteShares(mail, recipients);
  const discarded = discardedAmong(recipients);
  if (remote.length === 0 && screened === undefined) return { ...mail, local, remote, discarded, outgoing: null };
  const only = recipients.length === 1 ? (recipients[0]?.given ?? null) : null;
  const lines = forwarded.added + traceLine(dialogue, transaction, { mailId, recipient: only, nowMs });
  const body = forwarded.unrenamed && { hash: forwarded.unrenamed.hash, sizeBytes: forwarded.unrenamed.bytes.length };
  const prefix = headerLines(lines + seenByLine(message.header.messageId, recipients));
  const outgoing = { prefix, dsn, smtpUtf8, ...(body && { body }) };
  const post = screened && {
    ...screened,
    contentHash: mail.contentHash,
    localLines: headerLines(linesOf(null)),
    outgoing,
    ...(isJunkFor(assessment, null) && { junk: junkCause }),
  };
  return { ...mail, local, remote, discarded, outgoing: remote.length === 0 ? null : outgoing, post };
}

/** Accepts and drops a message that looped back. A rejection would send the author a bounce for a delivered message. */
export function deliveredBefore({ edge, trace }: Dialogue, messageId: string | null): Reply {
  edge.stats.returned++;
  edge.log.info({ trace, messageId }, 'dropped a forwarded message that looped back to recipients who already have it');
  return replies.deliveredBefore;
}

function envelopeOf({ tracing }: Dialogue, transaction: Transaction, bytes: Uint8Array): Envelope {
  const { reversePath } = transaction;
  const tls = tlsRequestOfMessage(transaction, bytes);
  return tracedEnvelope({ reversePath, submitter: null, tenant: null, stream: null, tags: [], ...tls }, tracing?.span);
}
