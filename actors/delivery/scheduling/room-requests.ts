/** The organiser's side of a booking: which guests are rooms, whether a room holds a meeting, and when to ask it again. */
import { dayMs } from '../../../runtime/base/durations.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { pagesOf } from '../../../runtime/base/pages.ts';
import { collectionDirectory } from '../../directory/collection-directory/protocol.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { busyPeriodsOf } from '../../mail/calendar/busy.ts';
import { type Component, type Property, parameterOf } from '../../mail/calendar/content-lines.ts';
import type { TimeRange } from '../../mail/calendar/item-facts.ts';
import { isInbox, storedHomeOf } from '../../user-data/collection-access/home.ts';
import {
  accountAt,
  isSameDomain,
  partyAt,
  queriesAtOnceMax,
  roomOf,
  type User,
} from '../../user-data/collection-access/people.ts';
import { collectionsOf, type Item, type Task } from '../../user-data/collections/protocol.ts';
import {
  answerIn,
  attendeeOf,
  having,
  mapPeople,
  Meeting,
  unanswered,
  withAnswer,
  withServerAgent,
} from './meeting.ts';
import type { MeetingChange, SchedulingContext } from './message.ts';
import { asBooking, collisions, rangeOf } from './rooms.ts';
import { copyOf, putOf, tasksFor, untilWritten, write } from './stored.ts';

/** A client uploads both halves of a split series in one sync, so only recent meetings are asked for again. */
const recentMs = dayMs;
const recentCountMax = 20;

export const isRoomLine = (attendee: Property | undefined): boolean =>
  /^(?:ROOM|RESOURCE)$/i.test(parameterOf(attendee, 'CUTYPE'));

/** Gives the rooms of the organiser's domain the CUTYPE that some phones leave out. */
export async function withRoomsMarked(context: SchedulingContext, organiser: User, sent: Meeting): Promise<Meeting> {
  const domain = domainOfAddress(organiser.address);
  const rooms = await context.core.query(collectionDirectory, { kind: 'rooms', domain }, context.options);
  if (rooms.length === 0) return sent;

  const ids = new Set(rooms.map(({ accountId }) => accountId));
  const addresses = [...sent.attendees.keys()];
  const parties = await mapBounded(addresses, queriesAtOnceMax, (address) => partyAt(context, address));
  const found = new Set(addresses.filter((_, at) => ids.has(parties[at]?.id ?? '')));
  return sent.map((part) =>
    mapPeople(part, 'ATTENDEE', (line, address) =>
      found.has(address) && !isRoomLine(line) ? having(line, 'CUTYPE', 'ROOM') : line,
    ),
  );
}

/** True if the address is a room of the owner's domain, and it is removed, or its calendar lacks the meeting at that time. */
export async function lacksBooking(
  context: SchedulingContext,
  owner: User,
  address: string,
  uid: string,
  time: TimeRange,
): Promise<boolean> {
  const room = await accountAt(context, address);
  if (room === null) return isSameDomain({ address }, owner) && (await partyAt(context, address)) === null;
  if (!isSameDomain(room, owner) || (await roomOf(context, room)) === null) return false;

  const copy = await copyOf(context, room.mailboxId, uid);
  return copy === undefined || busyPeriodsOf(copy.meeting.calendar, time).length === 0;
}

/** Returns the UIDs of the owner's meetings in a range that have changed lately, newest first. */
async function recentMeetings(context: SchedulingContext, owner: User, range: TimeRange): Promise<string[]> {
  const { core, options, clock } = context;
  const { collections } = await storedHomeOf(context, owner);
  const calendars = collections.filter((each) => each.type === 'calendar' && !isInbox(each) && !each.feed);
  const recent: Item[] = [];
  for (const { type, name } of calendars) {
    const query = { kind: 'list', viewer: 'owner', collection: { type, name }, range, withText: false } as const;
    const read = (after: string | null) => core.query(collectionsOf(owner.mailboxId), { ...query, after }, options);
    for await (const { items } of pagesOf(read))
      recent.push(...items.filter((item) => item.scheduleTag !== null && item.modifiedMs > clock.nowMs() - recentMs));
  }

  recent.sort((a, b) => b.modifiedMs - a.modifiedMs);
  return recent.slice(0, recentCountMax).map(({ facts }) => facts.uid);
}

/** Returns the time that a version of a meeting asks of a room. */
const claimOf = (meeting: Meeting, room: string): Meeting =>
  asBooking(
    meeting.without([...meeting.parts].filter(([, part]) => !attendeeOf(part, room)).map(([key]) => key)),
    room,
  );

/**
 * Asks a room again for the organiser's other meetings, if only this meeting's former times were in their way. That is so when a
 * client splits a series and uploads the new half first. Call it after the room has the change.
 * @returns the new tasks of the organiser
 */
export async function askRoomAgain(
  context: SchedulingContext,
  organiser: User,
  change: MeetingChange,
  room: string,
): Promise<Task[]> {
  const before = claimOf(Meeting.of(change.before), room);
  if (change.role !== 'organiser' || before.isEmpty) return [];

  const after = claimOf(Meeting.of(change.after), room);
  const range = rangeOf(before, context.clock.nowMs());
  const owner = organiser.mailboxId;
  const askFor = async (uid: string): Promise<Task[]> => {
    const copy = await copyOf(context, owner, uid);
    if (copy?.meeting.organiser !== change.sender) return [];

    // The room's refusal may still be on its way.
    const { meeting } = copy;
    const isWaiting = (part: Component): boolean =>
      attendeeOf(part, room) !== undefined && answerIn(part, room) !== 'ACCEPTED';
    if (![...meeting.parts.values()].some(isWaiting)) return [];

    const wanted = claimOf(meeting, room);
    if (collisions(wanted, before, range).length <= collisions(wanted, after, range).length) return [];

    const next = meeting.map((part) => (isWaiting(part) ? withAnswer(part, room, unanswered) : part));
    const tasks = tasksFor(context, {
      uid,
      role: 'organiser',
      sender: change.sender,
      before: withServerAgent(meeting).text,
      after: withServerAgent(next).text,
      forced: [room],
      ...(change.sentBy !== undefined && { sentBy: change.sentBy }),
    });
    await write(context, owner, { changes: [putOf(copy, next, true)], tasks });
    return tasks;
  };

  const tasks: Task[] = [];
  for (const uid of await recentMeetings(context, organiser, range))
    if (uid !== change.uid) tasks.push(...(await untilWritten(context, `${owner} ${uid}`, () => askFor(uid))));
  return tasks;
}
