/** The steps of the held-mail actor for quarantined mail. A release passes the stored command to a spool in the same commit. */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { spamLessons } from '../../inbound/spam-lessons/protocol.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { submittingAccountOf } from '../../mail/message.ts';
import { senderLine } from '../../mail/sender-line.ts';
import { tellNotReleased } from '../not-released.ts';
import { bodiesOfAccept, branchesOf, type SpoolCommand, spools } from '../spool/protocol.ts';
import { keepDeleted } from './deleted.ts';
import { addToDigest } from './digests.ts';
import {
  type HeldMessage,
  type HeldOutcome,
  quarantineIdOf,
  type QuarantineNotice,
  type Release,
  undeliverableScope,
} from './protocol.ts';
import {
  bodiesOf,
  decidedKey,
  type DecidedRow,
  enter,
  heldKey,
  type HeldRow,
  type QuarantinedRow,
  leave,
  remind,
} from './rows.ts';

const recipientsKeptMax = 20;

/** Returns true if a person should be notified. */
export function quarantine(turn: Turn, notice: QuarantineNotice): boolean {
  const { address, cause, isOutbound, parcel, recipients } = notice;
  const { mailId, envelope, header, body } = parcel.accept.message;
  const id = quarantineIdOf(notice);
  const earlier = turn.get<HeldRow>(heldKey(id));
  if (earlier !== undefined && (earlier.message.deleted === undefined || earlier.message.recall !== undefined))
    return false;
  // Undeliverable mail can fail again after its release.
  if (turn.get<DecidedRow>(decidedKey(id))?.outcome === 'released' && cause.reason !== 'undeliverable') return false;
  if (earlier !== undefined) leave(turn, earlier);
  // After a DSN, the sender may send the same message again.
  turn.delete(decidedKey(id));
  const mailboxId = isOutbound ? null : onlyMailboxOf(parcel.accept);
  const message: HeldMessage = {
    id,
    mailId,
    address,
    groupId: '',
    reason: cause.reason,
    sender: envelope.reversePath,
    from: header.from,
    verifiedSender: submittingAccountOf(envelope) === null ? null : envelope.reversePath || null,
    subject: header.subject,
    sizeBytes: body.sizeBytes,
    heldMs: turn.nowMs,
    keptSinceMs: turn.latestMs,
    isRestored: notice.isRestored === true,
    quarantine: {
      cause,
      ...(isOutbound && { isOutbound }),
      recipients: recipients.slice(0, recipientsKeptMax),
      recipientCount: recipients.length,
      mailboxId,
    },
  };
  const before = earlier === undefined ? [] : bodiesOf(earlier);
  const bodies = bodiesOf({ message, parcel });
  for (const [at, { body, tag }] of bodies.entries()) if (before[at]?.body.hash !== body.hash) turn.holdBody(body, tag);
  for (const [at, { body, tag }] of before.entries())
    if (bodies[at]?.body.hash !== body.hash) turn.releaseBody(body.hash, tag);

  if (cause.reason === 'undeliverable') {
    keepDeleted(turn, { message, parcel }, 'discarded');
    if (cause.isPassedOn) remind(turn, message, undeliverableScope(domainOfAddress(address)));
    return false;
  }

  enter(turn, { message, parcel });
  record(turn, { message, parcel }, 'reviewHeld', { reason: cause.reason, ...causeDetail(notice) });
  if (cause.reason === 'spam') return addToDigest(turn, cause.mailboxId, id);
  return remind(turn, message);
}

function onlyMailboxOf(accept: SpoolCommand): string | null {
  const branches = branchesOf(accept);
  const ids = new Set(branches.flatMap(({ recipients }) => recipients.map(({ mailboxId }) => mailboxId)));
  const hasOthers = branches.some(({ remote = [], post }) => remote.length > 0 || post !== undefined);
  return ids.size === 1 && !hasOthers && (accept.held ?? []).length === 0 ? [...ids][0]! : null;
}

function causeDetail({ cause }: QuarantineNotice): Readonly<Record<string, string | number>> {
  if (cause.reason === 'spam') return { score: cause.score };
  if (cause.reason === 'undeliverable') return {};
  return cause.reason === 'virus'
    ? { virus: cause.virus }
    : { rule: cause.rule.name, ruleDomain: cause.rule.domain ?? '' };
}

export function release(
  turn: Turn,
  row: QuarantinedRow,
  { by, recipients, isHam, accept: rerouted }: Omit<Release, 'kind'>,
): void {
  const { id, quarantine: place } = row.message;
  const stored = rerouted ?? row.parcel.accept;
  // A mailbox shows this time as the arrival, and a queue counts the age from it.
  const [first, ...branches] = branchesOf(stored).map((branch, at) => ({
    ...branch,
    message: { ...branch.message, receivedAtMs: turn.nowMs },
    recipients: recipients?.[at] ?? branch.recipients,
  }));
  const accept: SpoolCommand = { ...stored, ...first, ...(branches.length > 0 && { branches }), isReleased: true };
  turn.tell(spools.ref(id), accept, bodiesOfAccept(accept));
  if (isHam === true && place?.cause.reason === 'spam') {
    const { mailboxId } = place.cause;
    const lesson = { mailboxId, label: 'ham', isImplied: false, atMs: turn.nowMs, body: stored.message.body } as const;
    turn.tell(spamLessons, { kind: 'add', lessons: [lesson] });
  }
  record(turn, row, 'reviewReleased', { by });
}

/** Returns true if the sender gets a DSN. Only an account does, because any other sender may be forged. */
export function drop(turn: Turn, row: QuarantinedRow, outcome: HeldOutcome, by: string, note: string | null): boolean {
  const { isRestored, verifiedSender, reason } = row.message;
  const text =
    outcome === 'rejected'
      ? `an administrator deleted the message from the quarantine${note === null ? '' : `: ${note}`}`
      : 'the message was quarantined, and was not released';
  // The lost cluster may have released a restored message. A queue has already reported an undeliverable one.
  const isReported = !isRestored && reason !== 'undeliverable';
  if (isReported) tellNotReleased(turn, row.parcel.accept, text);
  if (outcome === 'rejected') record(turn, row, 'reviewRejected', { by });
  else record(turn, row, 'reviewExpired', outcome === 'discarded' ? { reason: 'removed' } : {});
  return isReported && verifiedSender !== null;
}

function record(
  turn: Turn,
  { message: { mailId, address, quarantine: place }, parcel }: QuarantinedRow,
  kind: string,
  detail: Readonly<Record<string, string | number>>,
): void {
  const [line] = senderLine(parcel.accept.message);
  turn.record({
    subject: mailId,
    kind,
    detail: { address, quarantine: place?.isOutbound ? 'outbound' : 'inbound', ...detail },
    // The address of outbound mail is its sender, which the log must not show as the recipient.
    logLines: place?.isOutbound ? place.recipients.map((to) => ({ ...line, to })) : [line!],
  });
}
