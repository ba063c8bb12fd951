/** The times of an event as instants (RFC 5545 §3.8.2, §3.8.5). A series is described, and not expanded. */
import { dayMs, hourMs, minuteMs } from '../../../runtime/base/durations.ts';
import { type Component, firstOf, parameterOf, propertiesOf, textOf } from './content-lines.ts';
import { durationOf, type Rule, ruleOf, wallTimeOf } from './values.ts';
import type { Zones } from './zones.ts';

export interface Moment {
  readonly wallMs: number;
  readonly isDate: boolean;
  /** Null for a date, a floating time, and an unknown zone. */
  readonly ms: number | null;
  readonly zone: string | null;
}

export interface Dates {
  readonly first: readonly Moment[];
  readonly total: number;
}

export interface Times {
  readonly start: Moment | null;
  /** Null unless it is after the start, and of the same kind. An all-day event ends on the day after it. */
  readonly end: Moment | null;
  /** The deadline of a task. */
  readonly due: Moment | null;
  /** The start that a changed occurrence has in its series, or that a proposal would replace. */
  readonly formerStart: Moment | null;
  readonly rule: Rule | null;
  readonly until: Moment | null;
  readonly added: Dates;
  readonly excluded: Dates;
}

const datesMax = 20;
const zoneLengthMax = 255;
/** New Zealand in summer. Midnight further east cannot be told from that of Hawaii. */
const eastMsMax = 13 * hourMs;

export function momentOf(zones: Zones, text: string, zoneName: string): Moment | null {
  const wallMs = wallTimeOf(text);
  if (wallMs === null) return null;

  const isDate = !/t/i.test(text);
  const zone = isDate ? null : /z/i.test(text) ? 'UTC' : zoneName.slice(0, zoneLengthMax) || null;
  return { wallMs, isDate, zone, ms: zone === null ? null : zones.instantOf(zone, wallMs) };
}

/**
 * Reads a time that stands for a date. Exchange writes a date as its local midnight in UTC, which east of Greenwich is on the day
 * before. Other programs write the last second or minute of the day.
 */
export function meantDayMs({ wallMs, zone }: Moment): number {
  const isLocalMidnight = zone === 'UTC' && wallMs % (15 * minuteMs) === 0;
  return Math.floor((wallMs + (isLocalMidnight ? eastMsMax : 0)) / dayMs) * dayMs;
}

function datesOf(zones: Zones, event: Component, name: string, count: number): Dates {
  const all = propertiesOf(event, name).flatMap((property) => {
    const zone = parameterOf(property, 'TZID');
    return (property.value.match(/[^,]{8,}/g) ?? []).map((text) => ({ text, zone }));
  });
  // An RDATE can be a period.
  const first = all.slice(0, count).flatMap(({ text, zone }) => momentOf(zones, text.split('/', 1)[0]!, zone) ?? []);
  return { first, total: all.length };
}

function endAfter(zones: Zones, start: Moment | null, text: string): Moment | null {
  const duration = durationOf(text);
  if (start === null || duration === null) return null;

  const wallMs = start.wallMs + duration.days * dayMs;
  const ms = start.zone === null ? null : zones.instantOf(start.zone, wallMs);
  return { ...start, wallMs: wallMs + duration.exactMs, ms: ms === null ? null : ms + duration.exactMs };
}

const follows = (end: Moment, start: Moment): boolean =>
  (end.ms === null) === (start.ms === null) && (end.ms ?? end.wallMs) > (start.ms ?? start.wallMs);

/** Returns the day that it is in `zone` at that moment. */
function dayOf(zones: Zones, moment: Moment, zone: string | null): Moment {
  const wallMs =
    moment.ms !== null && zone !== null && moment.zone !== zone ? zones.wallTimeAt(zone, moment.ms) : moment.wallMs;
  return { wallMs: Math.floor(wallMs / dayMs) * dayMs, isDate: true, ms: null, zone: null };
}

export function timesOf(zones: Zones, event: Component): Times {
  const read = (name: string): Moment | null => datesOf(zones, event, name, 1).first[0] ?? null;
  // The cancellation of an occurrence needs no DTSTART (RFC 5546 §3.2.5).
  const start = read('DTSTART') ?? read('RECURRENCE-ID');
  const end = read('DTEND') ?? endAfter(zones, start, textOf(event, 'DURATION'));
  const rule = ruleOf(event);
  const until = momentOf(zones, rule?.until ?? '', '');

  // Outlook writes an all-day event from midnight to midnight in the organiser's zone.
  const flag = firstOf(event, 'X-MICROSOFT-CDO-ALLDAYEVENT') ?? firstOf(event, 'X-MICROSOFT-MSNCALENDAR-ALLDAYEVENT');
  const isFlagged = /true/i.test(flag?.value ?? '') && [start, end].every((each) => (each?.wallMs ?? 0) % dayMs === 0);
  const isAllDay = start !== null && (start.isDate || isFlagged);
  const fitted = (moment: Moment | null): Moment | null =>
    moment && isAllDay ? dayOf(zones, moment, start.zone) : moment;
  const list = (name: string): Dates => {
    const { first, total } = datesOf(zones, event, name, datesMax);
    return { first: first.map((each) => fitted(each)!), total };
  };

  return {
    start: fitted(start),
    end: start && end && follows(fitted(end)!, fitted(start)!) ? fitted(end) : null,
    due: read('DUE'),
    formerStart: fitted(read('X-MS-OLK-ORIGINALSTART') ?? read('RECURRENCE-ID')),
    rule,
    until: fitted(until && start?.isDate ? { ...until, wallMs: meantDayMs(until) } : until),
    added: list('RDATE'),
    excluded: list('EXDATE'),
  };
}
