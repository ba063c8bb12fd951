/** Finds the colleagues who lack a meeting although it has their answer. An import brings such answers from the former server. */
import { mapBounded } from '../../../../runtime/base/map-bounded.ts';
import { isComing } from '../../../delivery/scheduling/hand-over.ts';
import { isServerScheduled, type Meeting } from '../../../delivery/scheduling/meeting.ts';
import { attendeesMax, type SchedulingContext } from '../../../delivery/scheduling/message.ts';
import { isRoomLine } from '../../../delivery/scheduling/room-requests.ts';
import { copyOf, isOwnAddress } from '../../../delivery/scheduling/stored.ts';
import { accountAt, areColleagues, queriesAtOnceMax, type User } from '../../../user-data/collection-access/people.ts';
import { deliveryOf, shownAnswer } from './event-fields.ts';

/** Returns their addresses, or none unless the owner organises the meeting. A colleague who has declined needs no copy. */
export async function uninformedColleagues(
  context: SchedulingContext,
  owner: User,
  meeting: Meeting,
): Promise<string[]> {
  const expected = [...meeting.attendees]
    .filter(([, line]) => deliveryOf(line) === 'none' && isServerScheduled(line) && !isRoomLine(line))
    .filter(([address, line]) => address !== meeting.organiser && ['accepted', 'tentative'].includes(shownAnswer(line)))
    .slice(0, attendeesMax);
  if (expected.length === 0 || !isComing(context, meeting)) return [];
  if (!(await isOwnAddress(context, owner, meeting.organiser))) return [];

  const found = await mapBounded(expected, queriesAtOnceMax, async ([address]) => {
    const colleague = await accountAt(context, address);
    if (colleague === null || !(await areColleagues(context, owner, colleague))) return [];
    return (await copyOf(context, colleague.mailboxId, meeting.uid)) === undefined ? [address] : [];
  });
  return found.flat();
}
