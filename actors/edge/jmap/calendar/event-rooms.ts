/** The rooms of an event on the page: their true state, and the organiser's agreement to a series with gaps. */
import { refused } from '../../../../runtime/base/errors.ts';
import { mapBounded } from '../../../../runtime/base/map-bounded.ts';
import { answered, having, isCancelled, Meeting, mapPeople, unanswered } from '../../../delivery/scheduling/meeting.ts';
import { lacksBooking } from '../../../delivery/scheduling/room-requests.ts';
import { forbidsSeries, freeDatesParameter, takesFreeDates } from '../../../delivery/scheduling/rooms.ts';
import { copyOf } from '../../../delivery/scheduling/stored.ts';
import type { TimeRange } from '../../../mail/calendar/item-facts.ts';
import type { Handle } from '../../../user-data/collection-access/home.ts';
import {
  accountAt,
  accountById,
  queriesAtOnceMax,
  roomOf,
  type User,
} from '../../../user-data/collection-access/people.ts';
import type { CollectionContext } from './context.ts';
import { type Editor, stamped } from './event-edit.ts';
import { guestsIn } from './event-fields.ts';
import { mapParts } from './series-edit.ts';
import type { EventDetails, EventOccurrence, Guest } from './shapes.ts';

/** Returns the rooms that have declined the master, and have not been asked for their free dates. */
function decliningRooms({ series: { master }, organiser }: Meeting): string[] {
  if (master === undefined || isCancelled(master)) return [];
  return guestsIn(master, organiser, true)
    .filter(({ email, answer }) => answer === 'declined' && !takesFreeDates(master, email))
    .map(({ email }) => email);
}

/** False if each room that has declined is gone, or has a rule against the series. */
async function mayGetFreeDates(context: CollectionContext, owner: User, wanted: Meeting): Promise<boolean> {
  for (const own of decliningRooms(wanted)) {
    const [account, booker] = await Promise.all([accountAt(context, own), accountById(context, owner.accountId)]);
    const room = account && (await roomOf(context, account));
    if (account === null || room === null || booker === null) continue;

    const stored = (await copyOf(context, account.mailboxId, wanted.uid))?.meeting ?? Meeting.of(null);
    const booking = { account, room, booker, sentBy: context.user.address, own, stored, wanted, replaced: [] };
    if (!(await forbidsSeries(context, booking))) return true;
  }
  return false;
}

/** An answer can outlast its booking, such as in a restored calendar. So a room counts as booked only if its own calendar agrees. */
export async function roomFactsOf(
  context: CollectionContext,
  { owner }: Handle,
  meeting: Meeting,
  { shown, ...time }: TimeRange & { readonly shown: EventOccurrence },
  written: readonly Guest[],
): Promise<Pick<EventDetails, 'rooms' | 'lacksRoom' | 'mayBookFreeDates'>> {
  const isAhead = !shown.isCancelled && time.endMs > Math.max(time.startMs, context.clock.nowMs());
  const rooms = await mapBounded(written, queriesAtOnceMax, async (room): Promise<Guest> => {
    const isClaimed = isAhead && room.answer === 'accepted';
    const isStale = isClaimed && (await lacksBooking(context, owner, room.email, meeting.uid, time));
    return isStale ? { ...room, answer: 'declined' } : room;
  });
  return {
    rooms,
    lacksRoom: shown.lacksRoom || rooms.some(({ answer }) => answer === 'declined'),
    mayBookFreeDates: shown.mayEdit && shown.isRepeating && (await mayGetFreeDates(context, owner, meeting)),
  };
}

export function withFreeDates(meeting: Meeting, editor: Editor): Meeting {
  if (editor.role?.role !== 'organiser')
    throw refused('organiserOnly', {
      problem: 'Only the organiser can book a room for this meeting.',
      fix: 'ask the organiser.',
    });

  const rooms = decliningRooms(meeting);
  const next = mapParts(meeting, (part) =>
    mapPeople(part, 'ATTENDEE', (line, address) =>
      rooms.includes(address) ? answered(having(line, freeDatesParameter, 'TRUE'), unanswered) : line,
    ),
  );
  return stamped(meeting, next, editor);
}
