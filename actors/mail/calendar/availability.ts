/** Working hours as a VAVAILABILITY (RFC 7953). It reads any that a client stores, and writes the same hours for some days of the week. */
import { dayMs, minuteMs } from '../../../runtime/base/durations.ts';
import { type Component, componentsOf, firstOf, parseCalendar, textOf } from './content-lines.ts';
import { newProperty, timeProperty } from './edit.ts';
import type { TimeRange } from './item-facts.ts';
import { allTime, type FloatingZone, instantOf } from './occurrences.ts';
import { midnightOf, Series } from './series.ts';
import { ruleOf, utcText } from './values.ts';
import { ianaNameOf } from './windows-zones.ts';

export interface WeeklyHours {
  /** 0 is Sunday. */
  readonly days: readonly number[];
  /** Minutes after midnight. An end that is not after the start is on the next day. */
  readonly startMinute: number;
  readonly endMinute: number;
  readonly zone: string;
}

export interface Availability {
  /** One calendar for each UID, with its AVAILABLE components as events. */
  readonly series: readonly Component[];
  /** The time to which it applies. All other time is available. */
  readonly span: TimeRange;
}

const seriesMax = 21;
const dayNames = ['SU', 'MO', 'TU', 'WE', 'TH', 'FR', 'SA'];
const firstSundayMs = Date.UTC(2020, 0, 5);

/** Null unless the text has a VAVAILABILITY. The property of an inbox holds only one (§7.2.4). */
export function readAvailability(text: string, zone: FloatingZone): Availability | null {
  const calendar = parseCalendar(text.trim());
  const [availability] = calendar ? componentsOf(calendar, 'VAVAILABILITY') : [];
  if (!calendar || !availability) return null;

  const zones = componentsOf(calendar, 'VTIMEZONE');
  const events = componentsOf(availability, 'AVAILABLE').map((each) => ({ ...each, name: 'VEVENT' }));
  // Some programs give all their components one UID, or none.
  const masters = events.filter((each) => !firstOf(each, 'RECURRENCE-ID'));
  const overrides = Map.groupBy(
    events.filter((each) => firstOf(each, 'RECURRENCE-ID')),
    (each) => textOf(each, 'UID'),
  );
  if (masters.length > seriesMax) return null;

  const reader = new Series(calendar);
  const start = reader.read(firstOf(availability, 'DTSTART'));
  const hasDuration = start !== null && firstOf(availability, 'DURATION') !== undefined;
  const end = hasDuration
    ? reader.after(start, reader.lengthOf(availability, start))
    : reader.read(firstOf(availability, 'DTEND'));
  return {
    series: masters.map((master) => ({
      ...calendar,
      components: [...zones, master, ...(overrides.get(textOf(master, 'UID')) ?? [])],
    })),
    span: {
      startMs: start ? instantOf(start, zone) : allTime.startMs,
      endMs: end ? instantOf(end, zone) : allTime.endMs,
    },
  };
}

/** Returns the days of all series, with the times of the first. Null if there is none. `zone` is '' for floating times. */
export function weeklyHoursOf({ series }: Availability): WeeklyHours | null {
  const all = series.map((each) => new Series(each)).filter(({ start }) => start !== null);
  const [first] = all;
  if (first === undefined) return null;

  const days = all.flatMap(({ master, start }) => {
    const rule = ruleOf(master!);
    if (rule !== null && rule.days.length > 0) return rule.days.map(({ day }) => day);
    return rule?.frequency === 'DAILY' ? [...dayNames.keys()] : new Date(start!.wallMs).getUTCDay();
  });
  const start = first.start!;
  const minuteOf = (wallMs: number): number => Math.floor((wallMs - midnightOf(wallMs)) / minuteMs);
  return {
    days: [...dayNames.keys()].filter((day) => days.includes(day)),
    startMinute: minuteOf(start.wallMs),
    endMinute: minuteOf(first.after(start, first.lengthOf(first.master!, start)).wallMs),
    zone: ianaNameOf(start.zone ?? '') ?? start.zone ?? '',
  };
}

/** Returns a VCALENDAR without the definition of its zone. @param hours must have a day */
export function availabilityOf({ days, startMinute, endMinute, zone }: WeeklyHours, nowMs: number): Component {
  const firstMs = firstSundayMs + Math.min(...days) * dayMs;
  const timeOf = (name: string, offsetMs: number) =>
    timeProperty(name, { wallMs: firstMs + offsetMs, isDate: false, zone: zone || null, ms: null });
  const headOf = (uid: string) => [newProperty('UID', uid), newProperty('DTSTAMP', utcText(nowMs))];
  const properties = [
    ...headOf('working-hours-week'),
    timeOf('DTSTART', startMinute * minuteMs),
    timeOf('DTEND', endMinute * minuteMs + (endMinute > startMinute ? 0 : dayMs)),
    newProperty('RRULE', `FREQ=WEEKLY;BYDAY=${days.map((day) => dayNames[day]).join()}`),
  ];
  const available = { name: 'AVAILABLE', properties, components: [] };
  return {
    name: 'VCALENDAR',
    properties: [newProperty('VERSION', '2.0'), newProperty('PRODID', '-//Ringpost//Calendar//EN')],
    components: [{ name: 'VAVAILABILITY', properties: headOf('working-hours'), components: [available] }],
  };
}

/** Returns the parts of a range that no period covers. */
export function gapsIn(range: TimeRange, periods: readonly TimeRange[]): TimeRange[] {
  const gaps: TimeRange[] = [];
  let atMs = range.startMs;
  for (const { startMs, endMs } of periods.toSorted((a, b) => a.startMs - b.startMs)) {
    if (endMs <= startMs) continue;
    if (Math.min(startMs, range.endMs) > atMs) gaps.push({ startMs: atMs, endMs: Math.min(startMs, range.endMs) });
    atMs = Math.max(atMs, endMs);
  }
  return atMs < range.endMs ? [...gaps, { startMs: atMs, endMs: range.endMs }] : gaps;
}
