/**
 * Enters the outcomes of a message into the record of its submission (RFC 8621 §7).
 *
 * An outcome concerns a recipient that the sender named, never the member of an alias or the target of a forward
 * (`routing/copies.ts`). A report is never refused, because it arrives as a notice.
 */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { isDeepStrictEqual } from 'node:util';
import type { OutcomeDetail } from '../../mail/outcome.ts';
import type { StateChange } from './email-protocol.ts';
import { findAccess } from './emails/access.ts';
import { changeEmails } from './emails/commands.ts';
import { findMailbox } from './open-mailbox.ts';
import { records, setRecords } from './records.ts';
import type { RecipientStatus, SubmissionRecord, SubmissionReports } from './sending-protocol.ts';

/** The replies of all recipients together, at up to three bytes a character, must leave space for the envelope. */
const repliesCharactersMax = 40_000;

const localReasons: Readonly<Record<string, string>> = {
  noSuchMailbox: 'The mailbox no longer exists',
  rejectedByFilter: "The recipient's filter rejected the message",
};

export function reportSubmissions(
  turn: Turn,
  { id, mailId, undoStatus, outcomes = [], acceptedAs }: SubmissionReports,
): StateChange {
  if (findMailbox(turn) === null) return { oldState: '', newState: '' };
  const { state, records: found } = records(turn, { kind: 'records', type: 'submission', ids: [id], after: null });
  const unchanged = { oldState: state, newState: state };
  const old = found[0]?.value as SubmissionRecord | undefined;
  if (old === undefined || (mailId ?? old.mailId) !== old.mailId) return unchanged;
  const statuses = { ...old.statuses };
  for (const outcome of outcomes) {
    // The confirmation can arrive after the first outcomes.
    if (!old.indexes.includes(outcome.index) || (acceptedAs !== undefined && outcome.index in statuses)) continue;
    const { delivered, smtpReply } = statusOf(outcome);
    const cut = smtpReply.slice(0, repliesCharactersMax / old.indexes.length);
    statuses[outcome.index] = { delivered, smtpReply: cut.toWellFormed().replace(/\p{Cc}+/gu, ' ') };
  }
  const { onRelease, ...rest } = old;
  const isReleased = onRelease !== undefined && (undoStatus ?? old.undoStatus) === 'final';
  if (isReleased && findAccess(turn, null)?.isReady)
    changeEmails(turn, { kind: 'changeEmails', viewer: null, ifInState: null, changes: onRelease });
  const value: SubmissionRecord = {
    ...(isReleased ? rest : old),
    ...(undoStatus && { undoStatus }),
    ...(acceptedAs !== undefined && { mailId: acceptedAs, isAccepted: true }),
    statuses,
  };
  if (isDeepStrictEqual(value, old)) return unchanged;
  return setRecords(turn, { kind: 'setRecords', type: 'submission', ifInState: null, changes: [{ id, value }] });
}

/** Without the reply of a server, §7 requires a code, an enhanced code and a text. */
function statusOf({ type, reason = '', decided, code, enhanced, text }: OutcomeDetail): RecipientStatus {
  const status = (
    delivered: RecipientStatus['delivered'],
    ownCode: number,
    ownEnhanced: string,
    ownText: string,
  ): RecipientStatus => {
    const parts =
      code === undefined ? [ownCode, enhanced?.replace(/^\d/, String(ownCode)[0]!) || ownEnhanced] : [code, enhanced];
    return { delivered, smtpReply: [...parts, text ?? ownText].filter(Boolean).join(' ') };
  };
  // §7: another server's acceptance does not prove that the message has reached a mailbox.
  if (type === 'delivered') return status(code === undefined ? 'yes' : 'unknown', 250, '2.0.0', 'Delivered');
  if (type === 'deferred') return status('queued', 451, '4.0.0', 'Deferred');
  if (type === 'inDoubt') return status(decided === 'drop' ? 'unknown' : 'queued', 451, '4.4.2', 'No reply');
  if (reason === 'duplicate') return status('unknown', 250, '2.0.0', 'Sent before');
  if (type === 'suppressed') return status('no', 550, '5.7.1', 'The address is on the suppression list');
  return status('no', 550, '5.0.0', localReasons[reason] ?? 'Delivery failed');
}
