/**
 * Brings one message into the calendars of one account. The copy, the inbox item, a room's answer and the receipt are one write, so
 * a repeated delivery changes nothing.
 */
import type { AccountFacts } from '../../directory/account/protocol.ts';
import type { Room } from '../../directory/collection-directory/protocol.ts';
import { tlsRequestOf, type WithTlsRequest } from '../../mail/tls-request.ts';
import { withDefaultReminders } from '../../user-data/collection-access/default-reminders.ts';
import { accountAt, isSameDomain, roomOf } from '../../user-data/collection-access/people.ts';
import { withValue } from '../../mail/calendar/edit.ts';
import { applyMessage, isHeld, lastStampOf } from './apply.ts';
import { tasksForAssistants } from './assistants.ts';
import { deletedDatesOf } from './guest-copy.ts';
import { answerIn, isCancelled, type Key, Meeting, mapPeople, unanswered, withAnswer } from './meeting.ts';
import { digestOf, type ItipMessage, exceptionsMax, type SchedulingContext, taskOf } from './message.ts';
import { decideBooking, takesFreeDates } from './rooms.ts';
import {
  attendingAddress,
  type Copy,
  checkedItem,
  copyOf,
  type History,
  historyOf,
  isOwnAddress,
  newId,
  putOf,
  receiptOf,
  removalOf,
  tasksFor,
  untilWritten,
  withReceipt,
  type Write,
  write,
} from './stored.ts';
import { listedAddressOf, withUnlistedGuest } from './unlisted-guests.ts';

interface Delivery extends WithTlsRequest {
  /** The same in each attempt. */
  readonly id: string;
  readonly message: ItipMessage;
  /** As in `Arrival`. */
  readonly isDirect: boolean;
  readonly formerOrganiser?: string | undefined;
  /** As in `MeetingChange`. */
  readonly sentBy?: string | undefined;
  readonly mayCreate: boolean;
  /** True for a change that needs no attention, and so no item in the inbox. */
  readonly isQuiet: boolean;
  readonly sendsNoMail?: boolean | undefined;
}

interface Received {
  readonly isAuthorised: boolean;
  readonly isRoom: boolean;
  /** The queues in which the account has new tasks. */
  readonly queues: readonly string[];
}

interface Step extends Delivery {
  readonly account: AccountFacts;
  readonly own: string;
  readonly copy: Copy | undefined;
  readonly sent: Meeting;
  readonly next: Meeting;
  /** True if the owner has declined by removing the copy. */
  readonly wasRemoved: boolean;
  /** True if the sender has an account on this server. */
  readonly isFromHere: boolean;
  /** True if the organiser's copy shows that the message is held for review. */
  readonly wasHeld: boolean;
}

/** Showing each answer to each attendee costs the square of their number. */
const sharingAttendeesMax = 50;

const hasDeclined = (meeting: Meeting, own: string): boolean =>
  [...meeting.parts.values()].every((part) => answerIn(part, own) === 'DECLINED');

const hasAnswer = (meeting: Meeting, own: string): boolean =>
  deletedDatesOf(meeting).size > 0 || [...meeting.parts.values()].some((part) => answerIn(part, own) !== unanswered);

function forPerson(
  context: SchedulingContext,
  { id, message, mayCreate, isQuiet, isDirect, own, copy, sent, next, wasRemoved, isFromHere, wasHeld }: Step,
): Write {
  if (copy === undefined && (!mayCreate || next.isEmpty || hasDeclined(next, own))) return {};

  const { uid } = next;
  const isReply = message.method === 'REPLY';
  const changes =
    next.text === copy?.meeting.text
      ? []
      : [putOf(copy, next, isReply && next.attendees.size === copy?.meeting.attendees.size)];
  if (!isQuiet && (isDirect || changes.length > 0)) {
    const name = `${digestOf(id, newId(context))}.ics`;
    changes.push({
      ...putOf(undefined, message, false),
      collection: { type: 'calendar', name: 'inbox' },
      name,
      scheduleTag: null,
    });
  }

  if (isReply) {
    const count = [...next.attendees.keys()].filter((each) => each !== own).length;
    const shares = changes.length > 0 && count > 1 && count <= sharingAttendeesMax;
    return { changes, tasks: shares ? [taskOf(newId(context), uid, { kind: 'shareAnswers', uid })] : [] };
  }

  if (message.method !== 'REQUEST') return { changes };

  // Mail can cross an answer, or come in another order. So an organiser on this server gets all answers after each message.
  if (!isDirect) {
    const isAnswered = isFromHere && [sent, copy?.meeting, next].some((each) => each && hasAnswer(each, own));
    const change = { uid, sender: own, before: next.text, after: next.text, sendsNoMail: true };
    return {
      changes,
      tasks: isAnswered || wasHeld ? tasksFor(context, { ...change, role: 'attendee', restatesAnswers: true }) : [],
    };
  }

  // The guest's answers count. The organiser can have lost one in a restore, or get one that this change has outdated on its way.
  const formerAt = (key: Key): string | undefined =>
    wasRemoved ? 'DECLINED' : copy?.meeting.at(key) && answerIn(copy.meeting.at(key), own);
  const believed = sent.map((part, key) => {
    const former = formerAt(key);
    const isReset = former !== undefined && former !== answerIn(next.at(key), own);
    return isReset && next.at(key) ? withAnswer(part, own, former) : part;
  });
  const change = { uid, sender: own, before: believed.text, after: next.text, sendsNoMail: true };
  return { changes, tasks: tasksFor(context, { ...change, role: 'attendee' }) };
}

/**
 * The organiser's version can be older than the guest's removal of the copy. It stays declined until SEQUENCE rises. A guest of single
 * dates has declined only those.
 */
function afterRemoval(meeting: Meeting, own: string, { removedSequence, versions }: History): Meeting {
  const known = new Set(versions.map(({ key }) => key));
  const stands = (key: Key): boolean =>
    meeting.sequence <= removedSequence! && (known.size === 0 || known.has(null) || known.has(key));
  return meeting.map((part, key) =>
    withAnswer(part, own, stands(key) || answerIn(part, own) === 'DECLINED' ? 'DECLINED' : unanswered),
  );
}

async function forRoom(context: SchedulingContext, room: Room, step: Step): Promise<Write> {
  const { account, message, isQuiet, isDirect, sentBy, own, copy, sent, next } = step;
  const removal = copy ? [removalOf(copy)] : [];
  if ([...next.parts.values()].every(isCancelled)) return { changes: removal };
  if (message.method === 'CANCEL') return { changes: [putOf(copy, next, false)] };

  const booker = await accountAt(context, message.sender);
  const staysDeclined = copy === undefined && isQuiet && hasDeclined(next, own) && !takesFreeDates(next.at(null), own);
  if (booker === null || staysDeclined) return {};
  if (copy === undefined && !isSameDomain(booker, account) && room.bookers === null) return {};

  const stored = copy?.meeting ?? Meeting.of(null);
  const { booked, answers, reason, ifState } = await decideBooking(context, {
    account,
    room,
    booker,
    sentBy,
    own,
    stored,
    wanted: next,
    replaced: removal,
  });
  // A client that books by mail may keep its calendar elsewhere.
  const note =
    reason === undefined ? { sendsNoMail: isDirect } : { comment: reason, ...(sentBy && { copiedTo: sentBy }) };
  // The organiser's copy would take a new answer for the series as one for its single dates too.
  const hasNewAnswer = answerIn(sent.at(null), own) !== answerIn(answers.at(null), own);
  const tasks = tasksFor(context, {
    uid: next.uid,
    role: 'attendee',
    sender: own,
    before: sent.text,
    after: answers.text,
    forced: hasNewAnswer ? [next.organiser] : [],
    ...note,
    // The answer quotes the booking.
    ...tlsRequestOf(step),
  });
  return booked.isEmpty ? { changes: removal, tasks } : { changes: [putOf(copy, booked, false)], tasks, ifState };
}

const withAttendeeRenamed = (meeting: Meeting, from: string, to: string): Meeting =>
  meeting.map((part) =>
    mapPeople(part, 'ATTENDEE', (line, address) => (address === from ? withValue(line, `mailto:${to}`) : line)),
  );

/** Returns the account's address in the meeting, or null if the message is not for its side. */
async function ownAddressFor(
  context: SchedulingContext,
  account: AccountFacts,
  { method, sender }: ItipMessage,
  stored: Meeting,
  sent: Meeting,
): Promise<string | null> {
  if (method === 'REPLY') return (await isOwnAddress(context, account, stored.organiser)) ? stored.organiser : null;
  if (await isOwnAddress(context, account, sender)) return null;

  // An invitation to a mailing list does not name its members.
  return (await attendingAddress(context, account, sent)) ?? account.address;
}

/** @throws {OperationError} permanent if the message is malformed, or the account has no space for it */
export async function receive(
  context: SchedulingContext,
  account: AccountFacts,
  delivery: Delivery,
): Promise<Received> {
  const { message, isDirect, formerOrganiser } = delivery;
  const { method } = message;
  const owner = account.mailboxId;
  const given = new Meeting(checkedItem(message.text, 'calendar').component);
  const room = await roomOf(context, account);
  const receipt = receiptOf(delivery.id);
  const unchanged = { isAuthorised: true, isRoom: room !== null, queues: [] };
  if (given.exceptionCount > exceptionsMax) return { ...unchanged, isAuthorised: false };

  return await untilWritten<Received>(context, room ? owner : `${owner} ${given.uid}`, async () => {
    const memo = await historyOf(context, owner, given.uid, message.sender);
    if (memo.value.receipts.includes(receipt)) return unchanged;

    const copy = await copyOf(context, owner, given.uid);
    const stored = copy?.meeting ?? Meeting.of(null);
    const own = await ownAddressFor(context, account, message, stored, given);
    if (own === null) return { ...unchanged, isAuthorised: false };

    const isReply = method === 'REPLY';
    const sender = isReply ? await listedAddressOf(context, stored, message.sender) : message.sender;
    const sent = sender === message.sender ? given : withAttendeeRenamed(given, message.sender, sender);
    const joined = isReply ? await withUnlistedGuest(context, account, { stored, reply: sent, sender }) : null;
    const applied = applyMessage(joined ?? stored, memo.value.versions, {
      method,
      sender,
      message: sent,
      own,
      isDirect,
      formerOrganiser,
    });
    if (joined !== null && (typeof applied === 'string' || applied.meeting.text === joined.text)) {
      // The answer is for a former time, so the new guest gets the current invitation.
      const change = { uid: joined.uid, sender: own, before: stored.text, after: joined.text };
      const tasks = tasksFor(context, { ...change, role: 'organiser' });
      await write(context, owner, { changes: [putOf(copy, joined, false)], tasks });
      return { ...unchanged, queues: tasks.map(({ queue }) => queue) };
    }
    if (typeof applied === 'string') return { ...unchanged, isAuthorised: applied === 'outdated' };
    if (applied.meeting.exceptionCount > 2 * exceptionsMax) return { ...unchanged, isAuthorised: false };

    const removedSequence = copy === undefined ? memo.value.removedSequence : undefined;
    const wasRemoved = removedSequence !== undefined && isDirect && method === 'REQUEST' && room === null;
    const current = wasRemoved ? afterRemoval(applied.meeting, own, memo.value) : applied.meeting;
    const isFirst = copy === undefined && room === null && method === 'REQUEST';
    const next = isFirst ? new Meeting(await withDefaultReminders(context, account, current.calendar)) : current;
    const author = isDirect ? null : await accountAt(context, sender);
    const isFromHere = isDirect || author !== null;
    const original = author && (await copyOf(context, author.mailboxId, given.uid));
    const wasHeld = isHeld(original?.meeting.attendees.get(own));
    // The invitation that a client has mailed can be late, and would then be outdated.
    const mayCreate =
      delivery.mayCreate || (isFirst && memo.value.versions.length === 0 && removedSequence === undefined);
    const step = { ...delivery, mayCreate, account, own, copy, sent, next, wasRemoved, isFromHere, wasHeld };
    const parts = room && method !== 'REPLY' ? await forRoom(context, room, step) : forPerson(context, step);
    const createdMs = isFirst ? lastStampOf(sent) : memo.value.createdMs;
    const value: History = {
      receipts: withReceipt(memo.value.receipts, delivery.id),
      versions: applied.versions,
      ...(createdMs !== undefined && { createdMs }),
      ...(removedSequence !== undefined && { removedSequence }),
    };
    const isNews = !delivery.isQuiet && !delivery.sendsNoMail && (isDirect || Boolean(parts.changes?.length));
    const tasks = [...(parts.tasks ?? []), ...(isNews ? await tasksForAssistants(context, account, step) : [])];
    await write(context, owner, { ...parts, tasks, memo: { ...memo, value } });
    return { ...unchanged, queues: tasks.map(({ queue }) => queue) };
  });
}
