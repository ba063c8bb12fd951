/**
 * Reports outcomes from the turn that commits them: to the event log for tracked mail, and to the sender's submission record if the
 * message has one. Other mail causes no notice.
 */
import type { Turn } from '../../../runtime/actor/actor.ts';
import type { IncomingMessage } from '../../mail/message.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import {
  type Acceptance,
  type LogEntry,
  type Outcome,
  type OutcomeDetail,
  partitionOf,
  partitionRef,
} from '../event-log/protocol.ts';

/** The log may notify the suppression list of each outcome, and a turn can send only a limited number of notices. */
const outcomesPerNoticeMax = 200;

interface OpenNotice {
  readonly entries: LogEntry[];
  outcomes: number;
}

/** The engine encodes a notice when its turn ends, so later outcomes of the same turn are added to it. */
const openNotices = new WeakMap<Turn, Map<number, OpenNotice>>();
const openReports = new WeakMap<Turn, Map<string, Outcome[]>>();

/** For the actor that accepts the message, unless it is a resend. */
export function tellAccepted(turn: Turn, message: IncomingMessage, acceptance: Acceptance | undefined): void {
  if (acceptance === undefined) return;
  const { outcomes, recipients, policy, header } = acceptance;
  tell(turn, message, { outcomes, accepted: { recipients, policy, ...(header && { header }) } });
}

/** Leaves out the recipients that have no index. */
export function tellOutcomes<R extends { readonly address: string; readonly index?: number }>(
  turn: Turn,
  message: IncomingMessage,
  recipients: readonly R[],
  detailOf: (recipient: R, at: number) => OutcomeDetail,
): void {
  if (message.envelope.tracking === undefined && message.envelope.reportTo === undefined) return;
  const outcomes = recipients.flatMap((each, at): Outcome[] =>
    each.index === undefined ? [] : [{ index: each.index, recipient: each.address, ...detailOf(each, at) }],
  );
  if (outcomes.length > 0) tell(turn, message, { outcomes });
}

/** The final event of a recipient that already has the same message under an earlier id. */
export const duplicate = (firstId: string): OutcomeDetail => ({
  type: 'suppressed',
  reason: 'duplicate',
  text: `the recipient already has this message as ${firstId}`,
});

/** For a scheduled message that will not be sent. */
export function tellCancelled(turn: Turn, { mailId, envelope: { reportTo } }: IncomingMessage): void {
  if (reportTo === undefined) return;
  turn.tell(mailboxes.ref(reportTo.mailboxId), {
    kind: 'reportSubmissions',
    id: reportTo.id,
    mailId,
    undoStatus: 'canceled',
  });
}

function tellRecord(turn: Turn, { mailId, envelope: { reportTo } }: IncomingMessage, added: readonly Outcome[]): void {
  if (reportTo === undefined) return;
  const { mailboxId, id } = reportTo;
  let reports = openReports.get(turn);
  if (reports === undefined) openReports.set(turn, (reports = new Map<string, Outcome[]>()));
  let outcomes = reports.get(mailId);
  if (outcomes === undefined) {
    reports.set(mailId, (outcomes = []));
    turn.tell(mailboxes.ref(mailboxId), { kind: 'reportSubmissions', id, mailId, undoStatus: 'final', outcomes });
  }
  outcomes.push(...added);
}

function tell(turn: Turn, message: IncomingMessage, content: Pick<LogEntry, 'outcomes' | 'accepted'>): void {
  const { mailId, receivedAtMs: acceptedAtMs, envelope, header } = message;
  const { reversePath, stream, tags: labels, tracking } = envelope;
  tellRecord(turn, message, content.outcomes);
  if (tracking === undefined) return;
  const { from, subject, messageId } = header;
  const mail = { mailId, acceptedAtMs, reversePath, from, subject, messageId, stream, labels, tracking };
  let notices = openNotices.get(turn);
  if (notices === undefined) openNotices.set(turn, (notices = new Map<number, OpenNotice>()));
  const partition = partitionOf(mailId);
  let notice = notices.get(partition);
  if (notice === undefined || notice.outcomes >= outcomesPerNoticeMax) {
    notices.set(partition, (notice = { entries: [], outcomes: 0 }));
    turn.tell(partitionRef(partition), { kind: 'append', entries: notice.entries });
  }
  notice.entries.push({ atMs: turn.latestMs, mail, ...content });
  notice.outcomes += content.outcomes.length;
}
