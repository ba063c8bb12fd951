/** Answers an invitation that came by mail. It files the meeting, and scheduling sends the one REPLY. */
import { refused } from '../../../runtime/base/errors.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import { parseSender } from '../../mail/address.ts';
import { newProperty, withAdded } from '../../mail/calendar/edit.ts';
import type { Answer } from '../../mail/calendar/invitation.ts';
import { withDefaultReminders } from '../../user-data/collection-access/default-reminders.ts';
import { partyAt } from '../../user-data/collection-access/people.ts';
import { applyMessage, lastStampOf, stampOf, type Version } from './apply.ts';
import { confirmedSequenceOf, deletedDatesOf, organisedOf, withDeletedDates, withNotesOf } from './guest-copy.ts';
import {
  answerIn,
  attendeeOf,
  differsAt,
  hasMoved,
  having,
  isCancelled,
  isRegular,
  Meeting,
  sequenceOf,
  withAnswer,
  withoutParameters,
  withSequence,
} from './meeting.ts';
import { exceptionsMax, type SchedulingContext } from './message.ts';
import { startTasks } from './run-tasks.ts';
import {
  attendingAddress,
  checkedItem,
  copyOf,
  historyOf,
  isOwnAddress,
  putOf,
  tasksFor,
  untilWritten,
  withReceipt,
  write,
} from './stored.ts';

interface Answering {
  readonly account: AccountFacts;
  /** The REQUEST. */
  readonly text: string;
  /** The account's address to answer with, if the invitation names none. */
  readonly address: string;
  readonly answer: Answer;
  readonly comment?: string | undefined;
  /** True if the user has confirmed that an outside meeting has a new organiser. */
  readonly takesOver?: boolean | undefined;
  /** The message with the invitation, whose recall then reaches the event. */
  readonly emailId?: string | undefined;
}

/** The state of an invitation in the calendar. */
export interface Standing {
  /** The organiser's change since the invitation. After `details`, it can still be answered. */
  readonly change: 'details' | 'moved' | 'cancelled' | null;
  /** True if the calendar has the event at that time, and not as cancelled. */
  readonly isStored: boolean;
  readonly answer: Answer | null;
}

const answers: readonly Answer[] = ['ACCEPTED', 'TENTATIVE', 'DECLINED'];

const outdated = {
  problem: 'The meeting has been moved or cancelled since this invitation.',
  fix: 'answer the latest invitation.',
};

/** Returns the later of the stored meeting and the invitation, or null if their organisers differ. */
function latestOf(
  copy: Meeting,
  versions: readonly Version[],
  message: Meeting,
  own: string,
  formerOrganiser?: string,
): Meeting | null {
  const sender = message.organiser;
  // An answer brings back what the user has deleted, also if it came straight from a colleague's calendar with this message.
  const named = copy.align(message);
  const deleted = new Map([...deletedDatesOf(copy)].filter(([key]) => !named.has(key)));
  const stamps = new Set([...named.values()].map(stampOf));
  const seen = versions.map(({ isDirect, ...each }) => ({
    ...each,
    ...(isDirect && !stamps.has(each.stampMs) && { isDirect }),
  }));
  const applied = applyMessage(withDeletedDates(copy, deleted), seen, {
    method: 'REQUEST',
    message,
    sender,
    own,
    isDirect: false,
    formerOrganiser,
  });
  if (applied === 'notAuthorised') return null;

  const stored = organisedOf(copy);
  // A booking service moves a meeting without raising SEQUENCE.
  const isNewer = [...stored.align(message)].some(([key, part]) => {
    const old = stored.at(key);
    if (old === undefined || sequenceOf(part) > sequenceOf(old)) return true;
    return (
      sequenceOf(part) >= confirmedSequenceOf(old) && stampOf(part) > stampOf(old) && hasMoved(stored, message, key)
    );
  });
  return applied !== 'outdated' && (isNewer || stored.organiser !== sender)
    ? applied.meeting
    : withNotesOf(copy, stored);
}

/** Decides as `answerInvitation` would. `latest` has the event at its current time. */
export async function standingOf(
  context: SchedulingContext,
  account: AccountFacts,
  message: Meeting,
): Promise<Standing & { readonly latest: Meeting }> {
  const { uid, organiser } = message;
  const unknown = { change: null, isStored: false, answer: null, latest: message };
  if (uid === '' || message.exceptionCount > exceptionsMax) return unknown;

  const stored = (await copyOf(context, account.mailboxId, uid))?.meeting ?? Meeting.of(null);
  const [key, asked] = [...stored.align(message)][0]!;
  const kept = stored.at(key);
  const isStored = kept !== undefined && !isCancelled(kept) && stored.timeOf(kept) === message.timeOf(asked);
  if (organiser === '') return { ...unknown, isStored };

  const own = (await attendingAddress(context, account, stored)) ?? account.address;
  const { versions } = (await historyOf(context, account.mailboxId, uid, organiser)).value;
  const current = latestOf(stored, versions, message, own);
  if (current === null) return unknown;

  const part = current.at(key);
  if (part === undefined || isCancelled(part)) {
    // The user can have removed a later version, or just this occurrence.
    const isOff = part !== undefined || versions.some((each) => each.isCancelled && [key, null].includes(each.key));
    return { ...unknown, isStored, change: isOff ? 'cancelled' : 'moved' };
  }

  const latest = key === null ? current : current.withParts([part]);
  if (current.timeOf(part) !== message.timeOf(asked)) return { ...unknown, change: 'moved', latest };

  const change = differsAt(organisedOf(current), message, key) ? 'details' : null;
  return { change, isStored, answer: answers.find((each) => each === answerIn(part, own)) ?? null, latest };
}

/**
 * The user's answer stands in for the authentication of the message. Even so, it changes a stored meeting only if it has the same
 * organiser, and a higher SEQUENCE or a later stamp and another time.
 * @throws {OperationError} `invitationOutdated`, `meetingExists`, or a refusal of `readItem`
 */
export async function answerInvitation(
  context: SchedulingContext,
  { account, text, address, answer, comment, takesOver, emailId }: Answering,
): Promise<void> {
  const owner = account.mailboxId;
  const message = new Meeting(checkedItem(Meeting.of(text).text, 'calendar').component);
  const { uid, organiser } = message;
  if (organiser === '' || message.exceptionCount > exceptionsMax || (await isOwnAddress(context, account, organiser)))
    throw refused(
      'invalidObject',
      `An invitation needs another person as its organiser, and at most ${exceptionsMax} changed occurrences.`,
    );

  const own = (await attendingAddress(context, account, message)) ?? parseSender(address).normalised;
  const ownLine = having(newProperty('ATTENDEE', `mailto:${own}`), 'CN', account.displayName);
  const caused = await untilWritten(context, `${owner} ${uid}`, async () => {
    const memo = await historyOf(context, owner, uid, organiser);
    const copy = await copyOf(context, owner, uid);
    const stored = copy?.meeting ?? Meeting.of(null);
    // The meeting of an account here changes hands only on this server.
    const isReplaced =
      takesOver && stored.organiser !== organiser && (await partyAt(context, stored.organiser)) === null;
    const base = isReplaced ? stored.map((part) => withSequence(part, 0)) : stored;
    const current = latestOf(base, memo.value.versions, message, own, isReplaced ? stored.organiser : undefined);
    if (current === null)
      return refused('meetingExists', {
        problem: 'Your calendar has this event with another organiser.',
        fix: 'remove it there first, if you trust this invitation.',
      });

    const parts = new Map(current.parts);
    for (const [at, [key, asked]] of [...current.align(message)].entries()) {
      const part = current.at(key);
      if (part && !isCancelled(part) && current.timeOf(part) === message.timeOf(asked))
        parts.set(key, withAnswer(attendeeOf(part, own) ? part : withAdded(part, ownLine), own, answer));
      else if (at === 0) return refused('invitationOutdated', outdated);
    }

    // Other people's answers and the user's reminders add overrides, which follow the series unless they have their own answer.
    for (const [key, part] of message.parts.has(null) ? current.parts : [])
      if (isRegular(current, key) && attendeeOf(part, own) && answerIn(part, own) === answerIn(current.at(null), own))
        parts.set(key, withAnswer(part, own, answer));

    const next = current.withParts(parts.values()).map((part) => withoutParameters(part, 'SCHEDULE-AGENT'));
    const tasks = tasksFor(context, {
      uid,
      role: 'attendee',
      sender: own,
      before: current.text,
      after: next.text,
      ...(comment ? { comment } : {}),
    });
    const filed = copy ? next : new Meeting(await withDefaultReminders(context, account, next.calendar));
    const receipts = emailId === undefined ? memo.value.receipts : withReceipt(memo.value.receipts, emailId);
    const value = { ...memo.value, receipts, ...(!copy && { createdMs: lastStampOf(message) }) };
    // The memo also makes this write fail if a CANCEL has arrived meanwhile.
    await write(context, owner, { changes: [putOf(copy, filed, false)], tasks, memo: { ...memo, value } });
    return tasks;
  });

  await startTasks(context, owner, caused);
}
