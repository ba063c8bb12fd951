/** Converts between the times of iCalendar and those of the pages. */
import { z } from 'zod';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { refused } from '../../../../runtime/base/errors.ts';
import { LruCache } from '../../../../runtime/base/lru-cache.ts';
import { type Component, firstOf, textOf } from '../../../mail/calendar/content-lines.ts';
import { inUtc, newProperty, withoutProperties, withProperty, withTime } from '../../../mail/calendar/edit.ts';
import type { Occurrence } from '../../../mail/calendar/occurrences.ts';
import { keyOf, midnightOf, Series } from '../../../mail/calendar/series.ts';
import type { Moment } from '../../../mail/calendar/times.ts';
import { lastTimeMs } from '../../../mail/calendar/values.ts';
import { ianaNameOf } from '../../../mail/calendar/windows-zones.ts';
import { Zones } from '../../../mail/calendar/zones.ts';
import type { EventTime } from './shapes.ts';

export type Span = Pick<Occurrence, 'start' | 'end'>;

export const emptyCalendar: Component = { name: 'VCALENDAR', properties: [], components: [] };
/** Outlook writes an all-day event from midnight to midnight in the organiser's zone. */
const allDayFlags = ['X-MICROSOFT-CDO-ALLDAYEVENT', 'X-MICROSOFT-MSNCALENDAR-ALLDAYEVENT'];
const checkedZones = new LruCache<string, boolean>(1_000);

function isZone(name: string): boolean {
  if (checkedZones.get(name) === undefined) {
    try {
      new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions();
      checkedZones.set(name, new Zones(emptyCalendar).instantOf(name, 0) !== null);
    } catch {
      checkedZones.set(name, false);
    }
  }
  return checkedZones.get(name)!;
}

export const zoneName = z
  .string()
  .max(100)
  .refine(isZone, {
    error: 'Invalid input: expected a time zone such as Europe/Berlin',
    when: ({ issues }) => issues.length === 0,
  });
export const timeText = z.union(
  [z.iso.date(), z.iso.datetime({ local: true, offset: true })],
  'Invalid input: expected a date or time such as 2027-03-01T09:00:00',
);

export const wallText = (wallMs: number, isDate: boolean): string =>
  new Date(Math.min(wallMs, lastTimeMs)).toISOString().slice(0, isDate ? 10 : 19);

/** Reads a `timeText` in a zone. Without a zone, an offset is ignored. */
export function momentAt(text: string, zone: string | null, isDate = false): Moment {
  const series = new Series(emptyCalendar);
  const local = text.replace(/(?:Z|[+-]\d\d:\d\d)$/, '');
  const wallMs = Date.parse(local.includes('T') ? `${local.slice(0, 19)}Z` : local);
  if (isDate) return { wallMs: midnightOf(wallMs), isDate, zone: null, ms: null };

  const moment = series.atWallTime({ wallMs, isDate, zone, ms: null }, wallMs);
  return local === text || zone === null ? moment : series.atKey(moment, Date.parse(text.replace(/\.\d+/, '')));
}

/** `2027-03-01T09:00:00+01:00` */
export function viewerText(zones: Zones, zone: string, ms: number): string {
  const offsetMs = Math.round((zones.wallTimeAt(zone, ms) - ms) / 60_000) * 60_000;
  return `${wallText(ms + offsetMs, false)}${offsetMs < 0 ? '-' : '+'}${wallText(Math.abs(offsetMs), false).slice(11, 16)}`;
}

/** Returns the name that `Intl` has for the zone. A zone that only the calendar defines is shown as UTC. */
function shownZoneOf({ zone, ms }: Moment): string | null {
  if (zone === null || ms === null) return null;

  const path = zone.split('/');
  const names = [path.slice(-3).join('/'), path.slice(-2).join('/'), ianaNameOf(zone) ?? ''];
  return names.find((name) => name.includes('/') && isZone(name)) ?? 'UTC';
}

export function eventTimeOf({ start, end, component }: Span & { readonly component?: Component }): EventTime {
  const isFlagged = component !== undefined && allDayFlags.some((name) => /true/i.test(textOf(component, name)));
  if (start.isDate || (isFlagged && start.wallMs % dayMs === 0 && end.wallMs - start.wallMs > dayMs / 2)) {
    const endMs = Math.max(midnightOf(end.wallMs + dayMs / 2), start.wallMs + dayMs);
    return { start: wallText(start.wallMs, true), end: wallText(endMs, true), timeZone: null, isAllDay: true };
  }

  const timeZone = shownZoneOf(start);
  const shown = ({ ms, wallMs, zone }: Moment): string =>
    wallText(
      timeZone === null || timeZone === zone ? wallMs : new Zones(emptyCalendar).wallTimeAt(timeZone, ms!),
      false,
    );
  return { start: shown(start), end: shown(end), timeZone, isAllDay: false };
}

/**
 * @param former the stored start. If the user has left its zone alone, the result keeps its TZID.
 * @throws {OperationError} `invalidTime`
 */
export function spanOf(series: Series, time: EventTime, former?: Moment): Span {
  const keepsZone = former !== undefined && !former.isDate && !time.isAllDay && shownZoneOf(former) === time.timeZone;
  const read = (text: string): Moment => {
    const moment = momentAt(text, time.timeZone, time.isAllDay);
    return keepsZone ? series.aligned(moment, former) : moment;
  };

  const start = read(time.start);
  const end = read(time.end);
  if (keyOf(end) < keyOf(start) + Number(time.isAllDay))
    throw refused('invalidTime', {
      problem: `The end ${time.end} is not after the start ${time.start}.`,
      fix: 'choose a later end.',
    });
  return { start, end };
}

/** Returns a guest's proposal in the zone of the meeting, which the organiser reads best. */
export function proposedSpan(series: Series, { start: like }: Span, time: EventTime): Span {
  const { start, end } = spanOf(series, time);
  return like.isDate || start.isDate
    ? { start, end }
    : { start: series.aligned(start, like), end: series.aligned(end, like) };
}

export function withMoment(series: Series, part: Component, name: string, moment: Moment): Component {
  // Only UTC can name the second pass of an hour that the end of summer time repeats.
  const isClear = series.atWallTime(moment, moment.wallMs).ms === moment.ms;
  return withProperty(part, withTime(firstOf(part, name) ?? newProperty(name, ''), isClear ? moment : inUtc(moment)));
}

export function withSpan(series: Series, part: Component, { start, end }: Span): Component {
  const isDays = start.wallMs % dayMs === 0 && end.wallMs % dayMs === 0;
  const started = withMoment(
    series,
    withoutProperties(part, 'DURATION', ...(isDays ? [] : allDayFlags)),
    'DTSTART',
    start,
  );
  if (keyOf(end) === keyOf(start)) return withoutProperties(started, 'DTEND');

  // A flight ends in another zone.
  const formerEnd = series.read(firstOf(part, 'DTEND'));
  const keepsZone = formerEnd?.ms != null && end.ms !== null && series.startOf(part)?.zone === start.zone;
  return withMoment(series, started, 'DTEND', keepsZone ? series.aligned(end, formerEnd) : end);
}
