/** `WorkingHours/get` and `WorkingHours/set`, and the hours of a colleague for `FreeBusy/query`. */
import { z } from 'zod';
import { availabilityOf } from '../../../mail/calendar/availability.ts';
import { serialise } from '../../../mail/calendar/edit.ts';
import type { TimeRange } from '../../../mail/calendar/item-facts.ts';
import { withZonesDefined } from '../../../mail/calendar/zone-definitions.ts';
import { zoneOfUser } from '../../../user-data/collection-access/free-busy.ts';
import type { User } from '../../../user-data/collection-access/people.ts';
import {
  hoursTextOf,
  offHoursIn,
  storeHoursText,
  usualHoursText,
  weeklyHoursIn,
} from '../../../user-data/collection-access/working-hours.ts';
import { type Arguments, parseArguments } from '../call.ts';
import type { CollectionContext } from './context.ts';
import { zoneName } from './event-times.ts';
import { weekdays } from './repetition.ts';
import type { CalendarMethods, OffHours } from './shapes.ts';

const timeOfDay = z.string().regex(/^(?:[01]\d|2[0-3]):[0-5]\d$/, 'expected a time such as 09:00');
const setArguments = z.strictObject({
  hours: z
    .strictObject({
      days: z.array(z.enum(weekdays)).min(1, 'choose at least one day').max(7),
      start: timeOfDay,
      end: timeOfDay,
      timeZone: zoneName,
    })
    .nullable(),
});

const minuteOf = (text: string): number => Number(text.slice(0, 2)) * 60 + Number(text.slice(3));
const timeTextOf = (minute: number): string => new Date(minute * 60_000).toISOString().slice(11, 16);

/** Null unless `Intl` knows the zone. */
function knownZone(name: string | null | undefined): string | null {
  try {
    return name ? new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions().timeZone : null;
  } catch {
    return null;
  }
}

export async function getWorkingHours(
  context: CollectionContext,
  args: Arguments,
): Promise<CalendarMethods['WorkingHours/get']['result']> {
  parseArguments(z.strictObject({}), args);
  const hours = weeklyHoursIn(await hoursTextOf(context, context.user));
  if (hours === null) return { hours };

  return {
    hours: {
      days: hours.days.map((day) => weekdays[day]!),
      start: timeTextOf(hours.startMinute),
      end: timeTextOf(hours.endMinute),
      timeZone: knownZone(hours.zone) ?? knownZone(await zoneOfUser(context, context.user)) ?? 'UTC',
    },
  };
}

export async function setWorkingHours(context: CollectionContext, args: Arguments): Promise<object> {
  const { hours } = parseArguments(setArguments, args);
  const weekly = hours && {
    days: [...weekdays.keys()].filter((day) => hours.days.includes(weekdays[day]!)),
    startMinute: minuteOf(hours.start),
    endMinute: minuteOf(hours.end),
    zone: hours.timeZone,
  };
  const calendar = weekly && withZonesDefined(availabilityOf(weekly, context.clock.nowMs()));
  await context.call.recheck();
  await storeHoursText(context, context.user, calendar && serialise(calendar));
  return {};
}

/** A person who has set no hours has the usual ones in their zone. Null if that is unknown too, as for a room. */
export async function offHoursOf(context: CollectionContext, owner: User, range: TimeRange): Promise<OffHours | null> {
  const zone = await zoneOfUser(context, owner);
  const text = await hoursTextOf(context, owner);
  const own = await offHoursIn(context, text, range, zone);
  if (own !== null) return { periods: own, isSet: true, timeZone: knownZone(weeklyHoursIn(text)?.zone || zone) };

  const usual = zone === null ? null : await offHoursIn(context, usualHoursText, range, zone);
  return usual && { periods: usual, isSet: false, timeZone: knownZone(zone) };
}
