/**
 * One partition of the held mail. A message leaves it and enters the notice to its fan-out or spool in the same commit, so it is
 * released once.
 *
 * It stores every message, because each has been accepted. The edges apply the bounds (`routing/held-bounds.ts`,
 * `routing/quarantine.ts`). The service supplies the setting for the expiry and notifies the reviewers (`actors/delivery/held-mail/service.ts`).
 */
import { type ActorKind, Continue, type Turn, type View } from '../../../runtime/actor/actor.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import { OperationError, refused } from '../../../runtime/base/errors.ts';
import { isFuture, skewMsMax } from '../../../runtime/base/time-range.ts';
import { parseSender } from '../../mail/address.ts';
import { type PostEvent, recordPostEvent } from '../../mail/post-events.ts';
import { type Post, targetIdOf } from '../../mail/post.ts';
import { deliveryDomains } from '../delivery-domain/protocol.ts';
import { bodiesOfPost, fanOutOf } from '../fan-out/protocol.ts';
import { rejectedByRule, tellPostOutcome } from '../not-released.ts';
import { quarantinedMailOf, sentMail, type WaitingMail, waitingPage } from '../waiting-mail.ts';
import { dueDigests, endDigest } from './digests.ts';
import { dueNotices } from './due-notices.ts';
import {
  allHeldMail,
  type Decision,
  heldIdOf,
  heldMail,
  type HeldMailAnswers,
  type HeldMailCommand,
  type HeldMailProtocol,
  type HeldMailQuery,
  type HeldMessage,
  type HeldOutcome,
  type HeldParcel,
  type HeldUsage,
  type HoldNotice,
  listedMax,
  newestFirst,
  type Pool,
  quarantineReasons,
  quarantineScopes,
  tendEveryMs,
} from './protocol.ts';
import * as quarantined from './quarantined.ts';
import {
  bodiesOf,
  decidedKey,
  type DecidedRow,
  enter,
  expiryKey,
  heldKey,
  type HeldRow,
  leave,
  listKey,
  noticeKey,
  type NoticeRow,
  noUsage,
  remind,
  tendTimer,
  usageKey,
} from './rows.ts';

const messagesPerTurn = 25;

const commands: CommandTable<Turn, HeldMailCommand, HeldMailAnswers> = {
  release(turn, command) {
    const { id, by, force } = command;
    const row = turn.get<HeldRow>(heldKey(id));
    if (row === undefined) return earlierDecision(turn, id);
    const cause = row.message.quarantine?.cause;
    const word = cause === undefined ? 'held' : 'quarantine';
    if (row.message.isRestored && !force) {
      throw refused('heldMailRestored', {
        problem: `The held message ${id} comes from a backup, and may have been released since that was made.`,
        fix: `check whether the recipients have it. If not, run "ringpost ${word} release ${id} --force".`,
      });
    }
    if (cause?.reason === 'virus' && !force) {
      throw refused('heldMailInfected', {
        problem: `The virus scanner found ${cause.virus} in the message ${id}.`,
        fix: `if you are sure that this is a false alarm, run "ringpost quarantine release ${id} --force".`,
      });
    }
    if (row.parcel.kind === 'post') return decide(turn, row, 'released', by, null);
    quarantined.release(turn, { ...row, parcel: row.parcel }, command);
    return close(turn, row, 'released', false);
  },

  reject(turn, { id, by, note }) {
    const row = turn.get<HeldRow>(heldKey(id));
    if (row === undefined) return earlierDecision(turn, id);
    return decide(turn, row, 'rejected', by, note);
  },

  discard(turn, command) {
    const rows = turn.range<HeldMessage>({ prefix: ['l', command.scope], limit: messagesPerTurn });
    for (const { value } of rows) decide(turn, turn.get<HeldRow>(heldKey(value.id))!, 'discarded', '', null);
    const count = (command.count ?? 0) + rows.length;
    return rows.length < messagesPerTurn ? { count } : new Continue({ ...command, count });
  },

  refile(turn, command) {
    const { from, to } = command;
    const found = quarantineReasons.flatMap((reason) =>
      // The parcel of spam has one copy. Any other can have a thousand.
      turn.range<HeldMessage>({
        prefix: ['l', quarantineScopes.of(from, reason)],
        limit: reason === 'spam' ? messagesPerTurn : 1,
      }),
    );
    if (found.length === 0 || from === to) return {};
    for (const { value } of found) {
      const row = turn.get<HeldRow>(heldKey(value.id))!;
      const message = { ...row.message, address: to };
      leave(turn, row);
      enter(turn, { ...row, message });
      if (message.reason !== 'spam') remind(turn, message);
    }
    return new Continue(command);
  },

  tend(turn, command) {
    const to = ['e', Math.max(0, turn.earliestMs - command.keepMs + 1)];
    const rows = turn.range({ prefix: ['e'], to, limit: messagesPerTurn });
    for (const { key } of rows) {
      turn.delete(key);
      expire(turn, String(key[2]), Number(key[1]));
    }
    return rows.length < messagesPerTurn ? dueNotices(turn, command.keepMs) : new Continue(command);
  },

  notified(turn, { address }) {
    // The admins of a domain are reminded for as long as mail waits.
    const firstId = address.startsWith('@') ? (turn.get<NoticeRow>(noticeKey(address))?.firstId ?? null) : null;
    turn.put(noticeKey(address), { firstId, notifiedMs: turn.nowMs } satisfies NoticeRow);
    return {};
  },

  digests: (turn, { gapMs, after }) => dueDigests(turn, gapMs, after),

  digested(turn, { mailboxId, firstId }) {
    endDigest(turn, mailboxId, firstId);
    return {};
  },
};

export const heldMailKind: ActorKind<HeldMailProtocol> = {
  kind: heldMail.kind,
  rowVersion: 1,
  runsOnFullDisk: () => true,
  command: (turn, command) => runCommand(commands, turn, command),
  query,
  notice(turn, notice) {
    if (notice.kind === 'hold') return hold(turn, notice);
    const wasEmpty = isEmpty(turn);
    if (quarantined.quarantine(turn, notice) || wasEmpty) askToBeTended(turn);
  },
  timer(turn) {
    if (!isEmpty(turn)) askToBeTended(turn);
  },
  repairTimes(turn) {
    const rows = turn.range({ prefix: ['e'], from: ['e', turn.latestMs + skewMsMax + 1], limit: messagesPerTurn });
    for (const { key } of rows) {
      const id = String(key[2]);
      const row = turn.get<HeldRow>(heldKey(id));
      turn.delete(key);
      if (row === undefined) turn.put(expiryKey(turn.latestMs, id), null);
      else keepSince(turn, { ...row, unrepairedMs: row.message.keptSinceMs }, turn.latestMs);
    }
    return rows.length < messagesPerTurn ? undefined : 'more';
  },
};

function query(view: View, question: HeldMailQuery): HeldMailAnswers[HeldMailQuery['kind']] {
  if (question.kind === 'waiting') return waitingPage(view, 'm', question.after, waitingMailOf);
  if (question.kind === 'usage') {
    const { address, pool } = question;
    const own = address === undefined ? noUsage : usageOf(view, address, pool);
    return { all: usageOf(view, allHeldMail, pool), address: own };
  }
  if (question.kind === 'parcel') {
    const parcel = view.get<HeldRow>(heldKey(question.id))?.parcel;
    return parcel?.kind === 'mail' ? parcel : null;
  }
  if (question.kind === 'find') {
    const row = view.get<HeldRow>(heldKey(question.id));
    if (row === undefined) return view.get<DecidedRow>(decidedKey(question.id)) ?? null;
    const { message } = row.parcel.kind === 'post' ? row.parcel.post : row.parcel.accept;
    return { ...row.message, outcome: null, body: message.body };
  }
  const { scopes, after } = question;
  const limit = Math.min(question.limit, listedMax);
  const rows = scopes.flatMap((scope) => {
    const from = after === null ? {} : { from: listKey(scope, after.heldMs, after.id) };
    return view.range<HeldMessage>({ prefix: ['l', scope], ...from, limit, reverse: true }).map(({ value }) => value);
  });
  return rows.sort(newestFirst).slice(0, limit);
}

function waitingMailOf({ parcel }: HeldRow): WaitingMail[] {
  if (parcel.kind === 'mail') return quarantinedMailOf(parcel.accept);
  const { message, targets } = parcel.post;
  return [
    sentMail(
      message,
      targets.map(({ given }) => given),
    ),
  ];
}

const usageOf = (view: View, scope: string, pool?: Pool): HeldUsage =>
  view.get<HeldUsage>(usageKey(scope, pool)) ?? noUsage;

const isEmpty = (view: View): boolean =>
  ['e', 'n', 'g'].every((name) => view.range({ prefix: [name], limit: 1 }).length === 0);

function askToBeTended(turn: Turn): void {
  turn.announce();
  turn.setTimer(tendTimer, turn.nowMs + tendEveryMs);
}

function hold(turn: Turn, { parcel, address, reason, isRestored }: HoldNotice): void {
  const { mailId, envelope, header, body } = parcel.post.message;
  const { groupId, onlyMailboxIds = [] } = parcel.post.targets[0]!;
  const id = heldIdOf([mailId, ...onlyMailboxIds].join(' '), address);
  if (turn.get(heldKey(id)) !== undefined) return;
  const decided = turn.get<DecidedRow>(decidedKey(id));
  if (decided !== undefined) {
    const isNewCause = reason !== decided.reason || reason === 'noMembers' || reason === 'failed';
    if (decided.outcome !== 'released' || !isNewCause) return drop(turn, parcel.post);
    turn.delete(decidedKey(id));
  }
  const message: HeldMessage = {
    id,
    mailId,
    address,
    groupId,
    reason,
    sender: envelope.reversePath,
    from: header.from,
    verifiedSender: verifiedSenderOf(parcel.post),
    subject: header.subject,
    sizeBytes: body.sizeBytes,
    heldMs: turn.nowMs,
    keptSinceMs: turn.latestMs,
    isRestored: isRestored === true,
  };
  enter(turn, { message, parcel });
  for (const each of bodiesOf({ message, parcel })) turn.holdBody(each.body, each.tag);
  recordPostEvent(turn, parcel.post.message, { kind: 'reviewHeld', address, reason });
  if (remind(turn, message)) askToBeTended(turn);
}

/** The envelope sender of an outside client can be forged even if its From address is authenticated. */
const verifiedSenderOf = ({ poster, message }: Post): string | null =>
  poster.address ?? (poster.accountId === null ? null : message.envelope.reversePath || null);

function earlierDecision(view: View, id: string): Decision | null {
  const row = view.get<DecidedRow>(decidedKey(id));
  return row === undefined ? null : { id, outcome: row.outcome, isChanged: false, isSenderNotified: false };
}

function decide(turn: Turn, row: HeldRow, outcome: HeldOutcome, by: string, note: string | null): Decision {
  const { message, parcel } = row;
  if (parcel.kind === 'mail')
    return close(turn, row, outcome, quarantined.drop(turn, { message, parcel }, outcome, by, note));
  const { mailId, address } = message;
  const { post } = parcel;
  if (outcome === 'released') {
    const targets = post.targets.map((target) => ({ ...target, isAdmitted: true as const }));
    turn.tell(fanOutOf(mailId), { kind: 'released', post: { ...post, targets } }, bodiesOfPost(post));
  } else drop(turn, post);
  const text = outcome === 'rejected' ? `a moderator rejected the message: ${note}` : note;
  const isSenderNotified = note !== null && notifySender(turn, { message, parcel }, text!);
  const events: Record<HeldOutcome, PostEvent> = {
    released: { kind: 'reviewReleased', address, by },
    rejected: { kind: 'reviewRejected', address, by },
    expired: { kind: 'reviewExpired', address },
    discarded: { kind: 'reviewExpired', address, reason: 'noSuchGroup' },
  };
  recordPostEvent(turn, post.message, events[outcome]);
  return close(turn, row, outcome, isSenderNotified);
}

function drop(turn: Turn, post: Post): void {
  const [{ mailId }, target] = [post.message, post.targets[0]!];
  turn.tell(fanOutOf(mailId), { kind: 'dropped', mailId, groupId: targetIdOf(target) });
  const detail = rejectedByRule('No moderator of the group released the message');
  tellPostOutcome(turn, post, target, { ...detail, reason: 'notReleased', enhanced: '5.7.2' });
}

function close(turn: Turn, row: HeldRow, outcome: HeldOutcome, isSenderNotified: boolean): Decision {
  const { id, mailId, address, groupId, reason } = row.message;
  leave(turn, row);
  for (const { body, tag } of bodiesOf(row)) turn.releaseBody(body.hash, tag);
  turn.put(decidedKey(id), { id, mailId, address, groupId, reason, outcome } satisfies DecidedRow);
  return { id, outcome, isChanged: true, isSenderNotified };
}

/** Requests a DSN. Automatic mail gets none (RFC 3834 §2), and neither does the null sender (RFC 5321 §4.5.5). */
function notifySender(
  turn: Turn,
  { message: held, parcel: { post, isPartial } }: HeldRow<HeldParcel>,
  text: string,
): boolean {
  const { verifiedSender, sender, reason } = held;
  if (verifiedSender === null || sender === '' || reason === 'automatic' || isPartial) return false;
  let domain: string;
  try {
    ({ domain } = parseSender(verifiedSender));
  } catch (error) {
    if (error instanceof OperationError) return false;
    throw error;
  }
  const envelope = { reversePath: verifiedSender, submitter: null, tenant: null, stream: null, tags: [] };
  const wishes = { notify: null, orcpt: null, dsn: { ret: 'headers', envelopeId: null } } as const;
  // RFC 3463 §3.8: X.7.2 is "mailing list expansion prohibited".
  const result = { address: post.targets[0]!.given, outcome: 'failed', code: 0, enhanced: '5.7.2', text } as const;
  const notice = { kind: 'report', report: 'failure', message: { ...post.message, envelope }, wishes, result } as const;
  turn.tell(deliveryDomains.ref(domain), notice, [post.message.body]);
  return true;
}

function expire(turn: Turn, id: string, keptSinceMs: number): void {
  const row = turn.get<HeldRow>(heldKey(id));
  if (row !== undefined) {
    // The message was held again, with a new period.
    if (row.message.keptSinceMs !== keptSinceMs) return;
    const { unrepairedMs, ...rest } = row;
    if (unrepairedMs !== undefined && !isFuture(turn, unrepairedMs)) return keepSince(turn, rest, unrepairedMs);
    // A user should learn that their post did not go out. Most posts that expire from outside are spam.
    const isNoted = row.parcel.kind === 'post' && row.parcel.post.poster.accountId !== null && !row.message.isRestored;
    decide(turn, row, 'expired', '', isNoted ? 'no moderator released the message in time' : null);
  }
  turn.delete(decidedKey(id));
}

function keepSince(turn: Turn, row: HeldRow, keptSinceMs: number): void {
  leave(turn, row);
  enter(turn, { ...row, message: { ...row.message, keptSinceMs } });
}
