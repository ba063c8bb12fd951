/** Turns the times of a calendar into instants (RFC 5545 §3.3.5). A wall time is the reading of a clock, counted as if it were UTC. */
import { type Component, componentsOf, firstOf, type Property, propertiesOf, textOf } from './icalendar.ts';

export const dayMs = 86_400_000;
const weekdays = ['SU', 'MO', 'TU', 'WE', 'TH', 'FR', 'SA'];
const observancesMax = 200;

export interface Moment {
  readonly wallMs: number;
  readonly isDate: boolean;
  /** Null for a date, a floating time, and a zone that the calendar does not define. */
  readonly ms: number | null;
  readonly zone: string | null;
}

export function wallTimeOf(text: string): number | null {
  const [, year, month, day, hour = '00', minute = '00', second = '00'] =
    /^(\d{4})(\d\d)(\d\d)(?:T(\d\d)(\d\d)(\d\d)Z?)?$/i.exec(text.trim()) ?? [];
  const ms = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second === '60' ? '59' : second}Z`);
  return new Date(ms).getUTCDate() === Number(day) ? ms : null;
}

/** §3.3.10 */
export const ruleOf = (component: Component): ReadonlyMap<string, string> =>
  new Map(
    (textOf(component, 'RRULE').slice(0, 500).toUpperCase().match(/[^;]+/g) ?? []).map(
      (part) => [...part.split('=', 2), ''].slice(0, 2) as [string, string],
    ),
  );

/** Reads an item of BYDAY, such as `-1SU`. `day` is 0 for Sunday and -1 if it is invalid; `nth` is 0 if it is missing. */
export const weekdayOf = (text: string): { readonly nth: number; readonly day: number } => ({
  nth: Number(text.slice(0, -2)),
  day: weekdays.indexOf(text.slice(-2)),
});

function offsetOf(text: string): number {
  const [, sign, hours, minutes] = /^([+-])(\d\d)(\d\d)/.exec(text) ?? [];
  return (sign === '-' ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes));
}

/** Returns the offset of a zone that the browser knows at an instant, or null for any other zone. */
export function knownOffsets(timeZone: string | undefined): ((ms: number) => number) | null {
  try {
    const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    return (ms) => offsetOf(format.format(ms).split('GMT')[1]!.replace(':', '')) || 0;
  } catch {
    return null;
  }
}

/** Returns the wall time at which the yearly rule of an observance fires in that year. */
function onsetIn(year: number, startMs: number, rule: ReadonlyMap<string, string>): number {
  const start = new Date(startMs);
  const month = Number(rule.get('BYMONTH') ?? start.getUTCMonth() + 1) - 1;
  const { nth, day } = weekdayOf(rule.get('BYDAY') ?? '');
  const dates = rule.get('BYMONTHDAY')?.split(',').map(Number) ?? (day < 0 ? [start.getUTCDate()] : null);
  const matches = Array.from({ length: 31 }, (_, at) => new Date(Date.UTC(year, month, at + 1))).filter(
    (date) =>
      date.getUTCMonth() === month &&
      (day < 0 || date.getUTCDay() === day) &&
      dates?.includes(date.getUTCDate()) !== false,
  );
  const found = matches.at(nth > 0 ? Math.min(nth, matches.length) - 1 : nth);
  return (found?.getTime() ?? Number.NaN) + (((startMs % dayMs) + dayMs) % dayMs);
}

/** §3.6.5. Outlook names its zones as Windows does, and always sends their rules. */
function definedOffset(zone: Component, wallMs: number): number {
  const year = new Date(wallMs).getUTCFullYear();
  let [latestMs, offsetMs, earliestMs, firstOffsetMs] = [-Infinity, Number.NaN, Infinity, Number.NaN];
  for (const observance of zone.components.slice(-observancesMax)) {
    const startMs = wallTimeOf(textOf(observance, 'DTSTART'));
    if (startMs === null) continue;
    const [from, to] = [offsetOf(textOf(observance, 'TZOFFSETFROM')), offsetOf(textOf(observance, 'TZOFFSETTO'))];
    if (startMs < earliestMs) [earliestMs, firstOffsetMs] = [startMs, from];
    const rule = ruleOf(observance);
    const untilMs = (wallTimeOf(rule.get('UNTIL') ?? '') ?? Infinity) + from;
    const lastYear = untilMs < wallMs ? new Date(untilMs).getUTCFullYear() : year;
    const yearly =
      rule.get('FREQ') === 'YEARLY' ? [lastYear - 1, lastYear].map((each) => onsetIn(each, startMs, rule)) : [];
    const listed = propertiesOf(observance, 'RDATE').flatMap(({ value }) => value.split(',').map(wallTimeOf));
    for (const onsetMs of [startMs, ...listed, ...yearly.filter((ms) => ms >= startMs && ms <= untilMs)]) {
      // A time that the change skips has the offset from before it.
      if (onsetMs !== null && onsetMs > latestMs && onsetMs + Math.max(0, to - from) <= wallMs)
        [latestMs, offsetMs] = [onsetMs, to];
    }
  }
  return latestMs === -Infinity ? firstOffsetMs : offsetMs;
}

export const zoneNamed = (calendar: Component, name: string): Component | undefined =>
  componentsOf(calendar, 'VTIMEZONE').find((zone) => textOf(zone, 'TZID') === name);

function instantOf(calendar: Component, zone: string | null, wallMs: number): number | null {
  if (zone === null) return null;
  const offsetAt = knownOffsets(zone);
  if (offsetAt === null) {
    const defined = zoneNamed(calendar, zone);
    const ms = defined === undefined ? Number.NaN : wallMs - definedOffset(defined, wallMs);
    return Number.isNaN(ms) ? null : ms;
  }
  const [before, after] = [offsetAt(wallMs - dayMs), offsetAt(wallMs + dayMs)];
  // A time that occurs twice is the first.
  return wallMs - (offsetAt(wallMs - before) !== before && offsetAt(wallMs - after) === after ? after : before);
}

function momentOf(calendar: Component, property: Property | undefined): Moment | null {
  const text = property?.value.trim().toUpperCase() ?? '';
  const wallMs = wallTimeOf(text);
  if (wallMs === null) return null;
  const isDate = !text.includes('T');
  const zone = isDate ? null : text.endsWith('Z') ? 'UTC' : property!.parameters.get('TZID') || null;
  return { wallMs, isDate, zone, ms: instantOf(calendar, zone, wallMs) };
}

/** §3.3.6: days follow the calendar, and hours the clock. */
function endAfter(calendar: Component, start: Moment, duration: string): Moment | null {
  const parts = /^\+?P(?:(\d{1,3})W)?(?:(\d{1,4})D)?(?:T(?:(\d{1,5})H)?(?:(\d{1,7})M)?(?:(\d{1,9})S)?)?$/i.exec(
    duration,
  );
  if (parts === null) return null;
  const count = (at: number): number => Number(parts[at] ?? 0);
  const wallMs = start.wallMs + (7 * count(1) + count(2)) * dayMs;
  const exactMs = 1_000 * (3_600 * count(3) + 60 * count(4) + count(5));
  const ms = instantOf(calendar, start.zone, wallMs);
  return { ...start, wallMs: wallMs + exactMs, ms: ms === null ? null : ms + exactMs };
}

/** `end` is null unless it is after the start, and of the same kind. */
export function periodOf(calendar: Component, event: Component): { start: Moment; end: Moment | null } | null {
  const start = momentOf(calendar, firstOf(event, 'DTSTART'));
  if (start === null) return null;
  const end = momentOf(calendar, firstOf(event, 'DTEND')) ?? endAfter(calendar, start, textOf(event, 'DURATION'));
  const isUsable =
    end !== null && (end.ms === null) === (start.ms === null) && (end.ms ?? end.wallMs) > (start.ms ?? start.wallMs);
  return { start, end: isUsable ? end : null };
}
