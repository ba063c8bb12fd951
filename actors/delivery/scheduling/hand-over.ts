/**
 * Gives the coming meetings of an account a new organiser (RFC 5546 §3.2.2.4), cancels them, or frees their rooms.
 *
 * A hand-over keeps answers and room bookings. Each meeting is first stored with the successor, and then changed in the former
 * calendar. So a repetition finishes an interrupted run.
 */
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { pagesOf } from '../../../runtime/base/pages.ts';
import { newProperty } from '../../mail/calendar/edit.ts';
import { eachOccurrence } from '../../mail/calendar/occurrences.ts';
import { isInbox, storedHomeOf } from '../../user-data/collection-access/home.ts';
import { accountAt, queriesAtOnceMax, roomOf, type User } from '../../user-data/collection-access/people.ts';
import { collectionsOf } from '../../user-data/collections/protocol.ts';
import {
  asShared,
  having,
  isCancelled,
  Meeting,
  mapPeople,
  sequenceOf,
  withAnswer,
  withLine,
  withPersonal,
  withSequence,
} from './meeting.ts';
import type { SchedulingContext } from './message.ts';
import { reviseAsOrganiser } from './revise.ts';
import { startTasks } from './run-tasks.ts';
import { type Copy, copiesOf, copyOf, isOwnAddress, putOf, tasksFor, untilWritten, write } from './stored.ts';

interface HandOver {
  /** After a rename, this is the same account as `to`, with its former address. */
  readonly from: User;
  /** Null cancels the meetings. */
  readonly to: User | null;
}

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

async function cancel(context: SchedulingContext, from: User, copy: Copy): Promise<boolean> {
  const { uid, organiser, text } = copy.meeting;
  const next = copy.meeting.map((part) => withSequence(withLine(part, 'STATUS', 'CANCELLED'), sequenceOf(part) + 1));
  const tasks = tasksFor(context, {
    uid,
    role: 'organiser',
    sender: organiser,
    before: text,
    after: next.text,
    isByOperator: true,
  });
  await write(context, from.mailboxId, { changes: [putOf(copy, next, false)], tasks });
  await startTasks(context, from.mailboxId, tasks);
  return true;
}

/** Returns false if the successor has an unrelated event with that UID, or must not see the meeting. */
async function transfer(context: SchedulingContext, from: User, to: User, copy: Copy): Promise<boolean> {
  const { uid, organiser, text } = copy.meeting;
  const isRename = from.mailboxId === to.mailboxId;
  if (isRename && (await isOwnAddress(context, to, organiser))) return false;

  const line = having(newProperty('ORGANIZER', `mailto:${to.address}`), 'CN', to.displayName);
  const next = copy.meeting.map((part) => {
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
    if (own ? own.meeting.organiser !== organiser : copy.item.facts.isPrivate) return null;

    const taken = next.map((part, key) => withPersonal(asShared(part), own?.meeting.at(key)));
    const tasks = tasksFor(context, {
      uid,
      role: 'organiser',
      sender: to.address,
      formerOrganiser: organiser,
      formerOwner: { accountId: from.accountId, address: from.address },
      before: text,
      after: taken.text,
    });
    await write(context, to.mailboxId, { changes: [putOf(own, taken, false)], tasks });
    return tasks;
  });
  if (caused === null) return false;

  if (!isRename) await write(context, from.mailboxId, { changes: [putOf(copy, next, false)] });
  await startTasks(context, to.mailboxId, caused);
  return true;
}

/** Returns the number of meetings that it has changed. A private meeting passes only to a successor who attends it. */
export async function handOverMeetings(context: SchedulingContext, { from, to }: HandOver): Promise<number> {
  let count = 0;
  // An answer that arrives meanwhile starts the walk again, which skips the meetings that are done.
  await untilWritten(context, `hand-over ${from.mailboxId}`, async () => {
    for await (const copy of comingMeetings(context, from))
      if (await (to === null ? cancel(context, from, copy) : transfer(context, from, to, copy))) count++;
  });
  return count;
}

/** Takes the rooms out of the coming meetings of one calendar. It sends no mail, and the guests keep the meetings. */
export async function releaseRooms(context: SchedulingContext, account: User, calendar: string): Promise<void> {
  const owner = account.mailboxId;
  const ifRoom = async (address: string): Promise<string | null> => {
    const attendee = await accountAt(context, address);
    return attendee !== null && (await roomOf(context, attendee)) !== null ? address : null;
  };

  await untilWritten(context, `release ${owner}`, async () => {
    for await (const copy of comingMeetings(context, account, calendar)) {
      const { uid, organiser, attendees, text } = copy.meeting;
      const rooms = await mapBounded([...attendees.keys()], queriesAtOnceMax, ifRoom);
      if (rooms.every((each) => each === null)) continue;

      // An import can leave the same meeting in two calendars.
      const copies = await copiesOf(context, owner, uid);
      if (copies.filter(({ meeting }) => meeting.organiser === organiser).length > 1) continue;

      const withoutRooms = copy.meeting.map((part) =>
        mapPeople(part, 'ATTENDEE', (attendee, address) => (rooms.includes(address) ? null : attendee)),
      );
      const next = reviseAsOrganiser(copy.meeting, withoutRooms, false);
      const change = { uid, sender: organiser, before: text, after: next.text, sendsNoMail: true };
      const tasks = tasksFor(context, { ...change, role: 'organiser' });
      await write(context, owner, { changes: [putOf(copy, next, false)], tasks });
      await startTasks(context, owner, tasks);
    }
  });
}
