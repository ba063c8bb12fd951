/**
 * Gives the coming meetings of an account a new organiser (RFC 5546 §3.2.2.4), cancels them, or frees their rooms.
 *
 * The server sends the messages, whatever SCHEDULE-AGENT says, because the leaver's client never will. A hand-over keeps answers and room bookings. Each meeting is first stored with the successor, and then changed in the former
 * calendar. So a repetition finishes an interrupted run.
 */
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { pagesOf } from '../../../runtime/base/pages.ts';
import { parameterOf } from '../../mail/calendar/content-lines.ts';
import { newProperty, withAdded } from '../../mail/calendar/edit.ts';
import { eachOccurrence } from '../../mail/calendar/occurrences.ts';
import { isInbox, storedHomeOf } from '../../user-data/collection-access/home.ts';
import { accountAt, queriesAtOnceMax, roomOf, type User } from '../../user-data/collection-access/people.ts';
import { collectionsOf, type Task } from '../../user-data/collections/protocol.ts';
import { adoptionOf, formerOrganiserAt } from './former-organiser.ts';
import {
  answered,
  answerOf,
  asShared,
  having,
  isCancelled,
  Meeting,
  mapPeople,
  recordPrefix,
  sequenceOf,
  unanswered,
  withAnswer,
  withLine,
  withoutParameters,
  withPersonal,
  withSequence,
  withServerAgent,
} from './meeting.ts';
import type { SchedulingContext } from './message.ts';
import { toldOf } from './plan.ts';
import { reviseAsOrganiser } from './revise.ts';
import { startTasks } from './run-tasks.ts';
import { type Copy, copiesOf, copyOf, isOwnAddress, putOf, tasksFor, untilWritten, write } from './stored.ts';

interface HandOver {
  /** After a rename, this is the same account as `to`, with its former address. */
  readonly from: User;
  /** Null cancels the meetings. */
  readonly to: User | null;
}

export interface HandedOver {
  /** The meetings that have changed. */
  count: number;
  /** The addresses of the guests and rooms. One can be in several sets, for different meetings. */
  readonly told: Set<string>;
  readonly waiting: Set<string>;
  readonly unreached: Set<string>;
}

/** The statuses that are stored afterwards are those of the server's messages. */
const forServer = (meeting: Meeting): Meeting =>
  withServerAgent(meeting).map((part) => withoutParameters(part, 'SCHEDULE-STATUS'));

/** True unless it is cancelled or has ended. */
export const isComing = ({ clock }: Pick<SchedulingContext, 'clock'>, { parts, series }: Meeting): boolean =>
  ![...parts.values()].every(isCancelled) &&
  eachOccurrence(series, { startMs: clock.nowMs(), endMs: Infinity }, null).next().done !== true;

/** @param only the name of one calendar */
export async function* comingMeetings(context: SchedulingContext, account: User, only?: string): AsyncGenerator<Copy> {
  const { core, options, clock } = context;
  const range = { startMs: clock.nowMs(), endMs: Infinity };
  const { collections } = await storedHomeOf(context, account);

  for (const { type, name } of collections.filter((each) => each.type === 'calendar' && !isInbox(each))) {
    if (only !== undefined && name !== only) continue;

    const query = { kind: 'list', viewer: 'owner', collection: { type, name }, range, withText: true } as const;
    const read = (after: string | null) => core.query(collectionsOf(account.mailboxId), { ...query, after }, options);
    for await (const { items } of pagesOf(read)) {
      for (const item of items) {
        const meeting = Meeting.of(item.text);
        const hasGuests = [...meeting.attendees.keys()].some((each) => each !== meeting.organiser);
        if (hasGuests && isComing(context, meeting) && (await isOwnAddress(context, account, meeting.organiser)))
          yield { collection: query.collection, item, meeting };
      }
    }
  }
}

async function cancel(context: SchedulingContext, from: User, copy: Copy): Promise<Task[]> {
  const stored = forServer(copy.meeting);
  const { uid, organiser, text } = stored;
  const next = stored.map((part) => withSequence(withLine(part, 'STATUS', 'CANCELLED'), sequenceOf(part) + 1));

  // An import can leave the same meeting in two calendars. The last of them sends the cancellation.
  const copies = await copiesOf(context, from.mailboxId, uid);
  const isLast =
    copies.filter(({ meeting }) => meeting.organiser === organiser && isComing(context, meeting)).length <= 1;
  const change = { uid, sender: organiser, before: text, after: next.text, isByOperator: true } as const;
  const tasks = isLast ? tasksFor(context, { ...change, role: 'organiser' }) : [];
  await write(context, from.mailboxId, { changes: [putOf(copy, next, false)], tasks });
  return tasks;
}

/** Returns null if the successor has an unrelated event with that UID, or must not see the meeting. */
async function transfer(context: SchedulingContext, from: User, to: User, copy: Copy): Promise<Task[] | null> {
  const stored = forServer(copy.meeting);
  const { uid, organiser, text } = stored;
  const isRename = from.mailboxId === to.mailboxId;
  if (isRename && (await isOwnAddress(context, to, organiser))) return null;

  const line = having(newProperty('ORGANIZER', `mailto:${to.address}`), 'CN', to.displayName);
  const next = stored.map((part) => {
    const staying = mapPeople(part, 'ATTENDEE', (attendee, address) => (address === organiser ? null : attendee));
    return withSequence(
      withAnswer(
        mapPeople(staying, 'ORGANIZER', () => line),
        to.address,
        'ACCEPTED',
      ),
      sequenceOf(part) + 1,
    );
  });

  const caused = await untilWritten(context, `${to.mailboxId} ${uid}`, async () => {
    const own = await copyOf(context, to.mailboxId, uid);
    if (own?.meeting.organiser === to.address) return [];

    const known = (await formerOrganiserAt(context, from.mailboxId, to.mailboxId, uid)) ?? organiser;
    if (own ? own.meeting.organiser !== known : copy.item.facts.isPrivate) return null;

    // The records name the removed guests, who must stay out of a group's mail.
    const taken = next.map((part, key) =>
      withAdded(
        withPersonal(asShared(part), own?.meeting.at(key)),
        ...part.properties.filter(({ name }) => name.startsWith(recordPrefix)),
      ),
    );
    const tasks = tasksFor(context, {
      uid,
      role: 'organiser',
      sender: to.address,
      formerOrganiser: organiser,
      formerOwner: { accountId: from.accountId, address: from.address },
      before: text,
      after: taken.text,
      isByOperator: true,
    });
    const { value } = await adoptionOf(context, from.mailboxId, uid);
    const memo = value === null ? undefined : { ...(await adoptionOf(context, to.mailboxId, uid)), value };
    await write(context, to.mailboxId, { changes: [putOf(own, taken, false)], tasks, memo });
    return tasks;
  });
  if (caused !== null && !isRename) await write(context, from.mailboxId, { changes: [putOf(copy, next, false)] });
  return caused;
}

/** Runs the tasks of one meeting, and sorts its recipients by their SCHEDULE-STATUS (RFC 6638 §3.2.9). */
async function tell(
  context: SchedulingContext,
  owner: string,
  uid: string,
  tasks: readonly Task[],
  result: HandedOver,
): Promise<void> {
  await startTasks(context, owner, tasks);

  const attendees = (await copyOf(context, owner, uid))?.meeting.attendees;
  for (const address of toldOf(tasks).notified) {
    const status = parameterOf(attendees?.get(address), 'SCHEDULE-STATUS');
    const isWaiting = status === '' || status === '1.0';
    result[isWaiting ? 'waiting' : /^[12]/.test(status) ? 'told' : 'unreached'].add(address);
  }
}

/** A private meeting passes only to a successor who attends it. */
export async function handOverMeetings(context: SchedulingContext, { from, to }: HandOver): Promise<HandedOver> {
  const result: HandedOver = { count: 0, told: new Set(), waiting: new Set(), unreached: new Set() };
  // An answer that arrives meanwhile starts the walk again, which skips the meetings that are done.
  await untilWritten(context, `hand-over ${from.mailboxId}`, async () => {
    for await (const copy of comingMeetings(context, from)) {
      const tasks = await (to === null ? cancel(context, from, copy) : transfer(context, from, to, copy));
      if (tasks === null) continue;

      result.count++;
      await tell(context, (to ?? from).mailboxId, copy.meeting.uid, tasks, result);
    }
  });
  return result;
}

/**
 * Frees the rooms of the coming meetings of a calendar that is being deleted. It sends no mail, and the guests keep the meetings.
 * The owner's copy still lists the rooms, as unanswered, so that its recovery books them again.
 */
export async function releaseRooms(context: SchedulingContext, account: User, calendar: string): Promise<void> {
  const owner = account.mailboxId;
  const ifRoom = async (address: string): Promise<string | null> => {
    const attendee = await accountAt(context, address);
    return attendee !== null && (await roomOf(context, attendee)) !== null ? address : null;
  };

  await untilWritten(context, `release ${owner}`, async () => {
    for await (const copy of comingMeetings(context, account, calendar)) {
      const { uid, organiser, attendees } = copy.meeting;
      const rooms = await mapBounded([...attendees.keys()], queriesAtOnceMax, ifRoom);
      if (rooms.every((each) => each === null)) continue;

      // An import can leave the same meeting in two calendars.
      const copies = await copiesOf(context, owner, uid);
      if (copies.filter(({ meeting }) => meeting.organiser === organiser).length > 1) continue;

      const before = withServerAgent(copy.meeting);
      const withoutRooms = before.map((part) =>
        mapPeople(part, 'ATTENDEE', (attendee, address) => (rooms.includes(address) ? null : attendee)),
      );
      const after = reviseAsOrganiser(before, withoutRooms, false);
      const next = copy.meeting.map((part) =>
        mapPeople(withSequence(part, after.sequence), 'ATTENDEE', (attendee, address) =>
          rooms.includes(address) && answerOf(attendee) !== 'DECLINED' ? answered(attendee, unanswered) : attendee,
        ),
      );
      const change = { uid, sender: organiser, before: before.text, after: after.text, sendsNoMail: true };
      const tasks = tasksFor(context, { ...change, role: 'organiser' });
      await write(context, owner, { changes: [putOf(copy, next, false)], tasks });
      await startTasks(context, owner, tasks);
    }
  });
}
