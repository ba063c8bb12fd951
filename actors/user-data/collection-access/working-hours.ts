/** The working hours of a user. They are a property of the scheduling inbox (RFC 7953 §7.2.4), where Apple's Calendar keeps them too. */
import { pacer } from '../../../runtime/threads/pacer.ts';
import {
  availabilityOf,
  gapsIn,
  readAvailability,
  type WeeklyHours,
  weeklyHoursOf,
} from '../../mail/calendar/availability.ts';
import { serialise } from '../../mail/calendar/edit.ts';
import type { TimeRange } from '../../mail/calendar/item-facts.ts';
import { type FloatingZone, occurrencesOf } from '../../mail/calendar/occurrences.ts';
import { collectionsOf } from '../collections/protocol.ts';
import { isInbox, storedHomeOf } from './home.ts';
import type { AccessContext, Asker, User } from './people.ts';
import { propertyText, xmlText } from './properties.ts';

/** The name of the RFC, and Apple's earlier one. A write sets both. */
export const availabilityNames: readonly string[] = [
  '{urn:ietf:params:xml:ns:caldav}calendar-availability',
  '{http://calendarserver.org/ns/}calendar-availability',
];

/** Applies on the page to a user who has set none. Its times are floating. */
const usualHours: WeeklyHours = { days: [1, 2, 3, 4, 5], startMinute: 9 * 60, endMinute: 17 * 60, zone: '' };
export const usualHoursText: string = serialise(availabilityOf(usualHours, 0));

/** Returns the stored iCalendar text, or ''. */
export async function hoursTextOf(context: Asker, user: User): Promise<string> {
  const inbox = (await storedHomeOf(context, user)).collections.find(isInbox)!;
  return availabilityNames.map((name) => propertyText(inbox, name)).find(Boolean) ?? '';
}

/** Null removes them. */
export async function storeHoursText({ core, options }: Asker, user: User, text: string | null): Promise<void> {
  const content = text?.split('\r\n').map(xmlText).join('&#13;\n') ?? null;
  const changes = Object.fromEntries(availabilityNames.map((name) => [name, content]));
  const collection = { type: 'calendar', name: 'inbox' } as const;
  await core.ask(
    collectionsOf(user.mailboxId),
    { kind: 'setProperties', viewer: 'owner', collection, changes },
    options,
  );
}

export function weeklyHoursIn(text: string): WeeklyHours | null {
  const availability = readAvailability(text, null);
  return availability && weeklyHoursOf(availability);
}

/** Returns the times of a range that are outside the working hours. Null if the text has none, or they are too complex. */
export async function offHoursIn(
  { clock, options }: AccessContext,
  text: string,
  range: TimeRange,
  zone: FloatingZone,
): Promise<TimeRange[] | null> {
  const availability = readAvailability(text, zone);
  if (availability === null) return null;

  const { series, span } = availability;
  const takeTurn = pacer(clock, options.principal.id);
  const working: TimeRange[] = [];
  for (const calendar of series) {
    await takeTurn();
    const { occurrences, isComplete } = occurrencesOf(calendar, range, zone);
    if (!isComplete) return null;
    working.push(...occurrences);
  }
  return gapsIn({ startMs: Math.max(range.startMs, span.startMs), endMs: Math.min(range.endMs, span.endMs) }, working);
}
