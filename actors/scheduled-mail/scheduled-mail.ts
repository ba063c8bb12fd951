/** One partition of the scheduled mail. A message leaves it and enters the notice to its spool in the same commit. */
import type { ActorKind, Turn, View } from '../../runtime/actor/actor.ts';
import { dayMs } from '../../runtime/base/durations.ts';
import { refused } from '../../runtime/base/errors.ts';
import { limits } from '../../runtime/base/limits.ts';
import { type CommandTable, runCommand } from '../command-table.ts';
import { enqueueRecipientsMaxOf } from '../delivery-domain/protocol.ts';
import { type SpoolCommand, spools } from '../spool/protocol.ts';
import {
  type ScheduledMailAnswers,
  type ScheduledMailCommand,
  type ScheduledMailProtocol,
  type ScheduledMailQuery,
  type ScheduledMessage,
  scheduledMail,
} from './protocol.ts';
import {
  bodiesOf,
  dueKey,
  forgetKey,
  type HeldRow,
  heldKey,
  knownKey,
  releaseTimer,
  summaryOf,
  wakeKey,
} from './rows.ts';

/** A turn releases messages until it has passed this many recipients, so that its notices fit into one log entry. */
const recipientsPerTurn = 100;
const forgottenPerTurnMax = 500;
const listedMax = 1_000;

const commands: CommandTable<Turn, ScheduledMailCommand, ScheduledMailAnswers> = {
  hold(turn, { sendAtMs, spoolKey, accept }) {
    const known = turn.get<string>(knownKey(spoolKey));
    if (known !== undefined) return { mailId: known, resend: true };
    checkFitsSpool(accept);
    const { mailId, envelope, body, header } = accept.message;
    const row: HeldRow = { sendAtMs, spoolKey, accept };
    const summary = summaryOf(row);
    turn.put(heldKey(mailId), row);
    turn.put(dueKey(sendAtMs, mailId), summary);
    turn.put(knownKey(spoolKey), mailId);
    for (const each of bodiesOf(accept)) turn.holdBody(each.body, each.tag);
    if (sendAtMs < (turn.get<number>(wakeKey) ?? Number.POSITIVE_INFINITY)) wakeAt(turn, sendAtMs);
    const detail = {
      from: envelope.reversePath,
      sizeBytes: body.sizeBytes,
      recipients: summary.recipientCount,
      submitter: envelope.submitter,
      messageId: header.messageId,
      sendAt: new Date(sendAtMs).toISOString(),
    };
    turn.record({ subject: mailId, kind: 'scheduled', detail });
    return { mailId, resend: false };
  },

  cancel(turn, { mailId, submitter }) {
    const row = turn.get<HeldRow>(heldKey(mailId));
    if (row === undefined || (submitter !== undefined && row.accept.message.envelope.submitter !== submitter))
      return null;
    remove(turn, row);
    // The sender may schedule the same message again.
    turn.delete(knownKey(row.spoolKey));
    const detail = { from: row.accept.message.envelope.reversePath, by: `${turn.principal.kind}:${turn.principal.id}` };
    turn.record({ subject: mailId, kind: 'cancelled', detail });
    return summaryOf(row);
  },
};

export const scheduledMailKind: ActorKind<ScheduledMailProtocol> = {
  kind: scheduledMail.kind,
  rowVersion: 1,
  command: (turn, command) => runCommand(commands, turn, command),
  query: list,
  timer(turn) {
    release(turn);
    forget(turn);
    const times = ['d', 'x'].flatMap((index) =>
      turn.range({ prefix: [index], limit: 1 }).map(({ key }) => Number(key[1])),
    );
    if (times.length === 0) turn.delete(wakeKey);
    else wakeAt(turn, Math.min(...times));
  },
};

function list(view: View, { after, limit }: ScheduledMailQuery): ScheduledMessage[] {
  const from = after === null ? {} : { from: dueKey(after.sendAtMs, after.mailId) };
  const rows = view.range<ScheduledMessage>({ prefix: ['d'], ...from, limit: Math.min(limit, listedMax) });
  return rows.map(({ value }) => value);
}

function wakeAt(turn: Turn, atMs: number): void {
  const dueMs = Math.max(atMs, turn.nowMs + 1);
  turn.put(wakeKey, dueMs);
  turn.setTimer(releaseTimer, dueMs);
}

function release(turn: Turn): void {
  let recipients = 0;
  const due = turn.range<ScheduledMessage>({ prefix: ['d'], to: ['d', turn.nowMs + 1], limit: recipientsPerTurn });
  for (const { value } of due) {
    if (recipients >= recipientsPerTurn) return;
    recipients += value.recipientCount;
    const row = turn.get<HeldRow>(heldKey(value.mailId))!;
    const { accept, spoolKey } = row;
    const bodies = bodiesOf(accept).map(({ body }) => body);
    // A mailbox shows this time as the arrival.
    turn.tell(spools.ref(spoolKey), { ...accept, message: { ...accept.message, receivedAtMs: turn.nowMs } }, bodies);
    remove(turn, row);
    turn.put(forgetKey(turn.nowMs + dayMs, spoolKey), null);
  }
}

function forget(turn: Turn): void {
  for (const { key } of turn.range({ prefix: ['x'], to: ['x', turn.nowMs + 1], limit: forgottenPerTurnMax })) {
    turn.delete(key);
    turn.delete(knownKey(String(key[2])));
  }
}

function remove(turn: Turn, { sendAtMs, accept }: HeldRow): void {
  const { mailId } = accept.message;
  turn.delete(heldKey(mailId));
  turn.delete(dueKey(sendAtMs, mailId));
  for (const { body, tag } of bodiesOf(accept)) turn.releaseBody(body.hash, tag);
}

/** The spool cannot refuse a message whose sender has been acknowledged. It also sends one notice to the event log. */
function checkFitsSpool({ message, recipients, remote = [] }: SpoolCommand): void {
  const partMax = enqueueRecipientsMaxOf(message.envelope);
  const parts = remote.reduce((sum, share) => sum + Math.ceil(share.recipients.length / partMax), 0);
  if (recipients.length + parts < limits.turnNoticesMax) return;
  throw refused('tooManyRecipients', {
    problem: `A message can go to at most ${limits.turnNoticesMax} mailboxes and domains.`,
    fix: 'split the recipients across several messages.',
  });
}
