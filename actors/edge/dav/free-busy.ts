/** The busy times of one calendar (RFC 4791 §7.10), and of people through the outbox (RFC 6638 §5). */
import { timeOrderedId } from '../../../runtime/base/ids.ts';
import { type BusyPeriod, freeBusyText } from '../../mail/calendar/busy.ts';
import {
  componentsOf,
  decodeCalendar,
  firstOf,
  parseCalendar,
  type Property,
  propertiesOf,
  textOf,
} from '../../mail/calendar/content-lines.ts';
import type { TimeRange } from '../../mail/calendar/item-facts.ts';
import { allTime, instantOf } from '../../mail/calendar/occurrences.ts';
import { Series } from '../../mail/calendar/series.ts';
import { busyTimesIn, freeBusyOf, zoneOfUser } from '../../user-data/collection-access/free-busy.ts';
import { handlesSharedBy } from '../../user-data/collection-access/home.ts';
import { accountAt, type User } from '../../user-data/collection-access/people.ts';
import { hoursTextOf, offHoursIn } from '../../user-data/collection-access/working-hours.ts';
import { rangeIn } from './item-queries.ts';
import { DavError, type DavRequest, davLimits, type Reply } from './request.ts';
import type { ResourceOf } from './resources.ts';
import { documentStart, type Element, element, escaped, href, xmlType } from './xml.ts';

interface Question {
  readonly uid: string;
  readonly range: TimeRange;
  /** The meeting that the client is editing, or ''. */
  readonly maskedUid: string;
  readonly organiser: Property;
  readonly attendees: readonly Property[];
}

/** RFC 5546 §3.6 */
const requestStatuses = {
  known: '2.0;Success',
  unknownUser: '3.7;Invalid calendar user',
  unavailable: '5.1;Service unavailable',
} as const;

export async function freeBusyQuery(
  { context, user }: DavRequest,
  { handle }: ResourceOf<'collection'>,
  report: Element,
): Promise<Reply> {
  const range = rangeIn(report);
  if (range === null || !Number.isFinite(range.endMs - range.startMs))
    throw new DavError(400, 'The report needs a time range with a start and an end.');

  const nowMs = context.clock.nowMs();
  const view = { floatingZone: await zoneOfUser(context, user) };
  const body = freeBusyText(await busyTimesIn(context, handle, range, view), range, {
    uid: timeOrderedId(nowMs, context.random),
    nowMs,
  });
  return { status: 200, headers: { 'content-type': 'text/calendar; charset=utf-8' }, body };
}

function questionOf(body: Uint8Array): Question {
  const calendar = parseCalendar(decodeCalendar(body, null));
  if (calendar === null) throw new DavError(400, 'The body is not iCalendar text.', '<cal:valid-calendar-data/>');

  const invalid = (message: string): DavError => new DavError(400, message, '<cal:valid-scheduling-message/>');
  const [question] = componentsOf(calendar, 'VFREEBUSY');
  if (question === undefined || textOf(calendar, 'METHOD').toUpperCase() !== 'REQUEST')
    throw invalid('The outbox takes only a REQUEST for VFREEBUSY. To invite people, store the event in a calendar.');

  const series = new Series(calendar);
  const start = series.read(firstOf(question, 'DTSTART'));
  const end = series.read(firstOf(question, 'DTEND'));
  const organiser = firstOf(question, 'ORGANIZER');
  const attendees = propertiesOf(question, 'ATTENDEE');
  if (!start || !end || !organiser || attendees.length === 0)
    throw invalid('The request needs DTSTART, DTEND, ORGANIZER and ATTENDEE.');
  if (attendees.length > davLimits.freeBusyPeople)
    throw new DavError(
      403,
      `A request can ask for at most ${davLimits.freeBusyPeople} people.`,
      '<cal:max-attendees-per-instance/>',
    );

  const range = { startMs: instantOf(start, null), endMs: instantOf(end, null) };
  if (range.endMs <= range.startMs) throw invalid('DTEND must be after DTSTART.');
  return {
    uid: textOf(question, 'UID'),
    maskedUid: textOf(question, 'X-CALENDARSERVER-MASK-UID'),
    range,
    organiser,
    attendees,
  };
}

/** Returns the account for which the user edits a meeting: the named one if the user may write to a calendar of it, else their own. */
async function organiserIdOf({ context, user }: DavRequest, organiser: Property): Promise<string> {
  const named = await accountAt(context, organiser.value);
  const handles = named === null ? [] : await handlesSharedBy(context, user, named.accountId);
  return (handles.find(({ type, right }) => type === 'calendar' && right === 'write')?.owner ?? user).accountId;
}

/** The rights are those of the signed-in user. ORGANIZER grants none, because a client names the owner of a shared calendar there. */
export async function postToOutbox(request: DavRequest): Promise<Reply> {
  const { context, user } = request;
  const { uid, maskedUid, range, organiser, attendees } = await request.compute(() => questionOf(request.body));
  const floatingZone = await zoneOfUser(context, user);
  const hoursOf = async (owner: User): Promise<BusyPeriod[]> => {
    const text = await hoursTextOf(context, owner);
    const zone = text === '' ? null : ((await zoneOfUser(context, owner)) ?? floatingZone);
    return (await offHoursIn(context, text, range, zone))?.map((each) => ({ ...each, type: 'BUSY-UNAVAILABLE' })) ?? [];
  };
  const view = {
    floatingZone,
    hoursOf,
    ...(maskedUid !== '' && {
      except: { ...allTime, uid: maskedUid, organiserId: await organiserIdOf(request, organiser) },
    }),
  };

  async function* body(): AsyncGenerator<string> {
    yield documentStart('cal:schedule-response');
    for (const attendee of attendees) {
      const answer = await freeBusyOf(context, user, attendee.value, range, view);
      const head = { uid, nowMs: context.clock.nowMs(), people: [organiser, attendee] };
      const parts = [
        element('cal:recipient', href(attendee.value)),
        element('cal:request-status', requestStatuses[answer.status]),
        answer.status === 'known'
          ? element('cal:calendar-data', escaped(freeBusyText([...answer.periods, ...answer.hours!], range, head)))
          : '',
      ];
      yield element('cal:response', parts.join(''));
    }
    yield '</cal:schedule-response>\n';
  }
  return { status: 200, headers: { 'content-type': xmlType }, body: body() };
}
