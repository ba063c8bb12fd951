/**
 * The occurrences of one event, task or journal entry (RFC 5545 §3.8.5), and their overlap with a range (RFC 4791 §9.9).
 *
 * Work is bounded, and a result says if a limit has cut it short. A time that a change to summer time skips moves forward
 * (RFC 5545 §3.3.5). A time in an unknown zone is floating. Cancelled occurrences are included.
 */
import { dayMs } from '../../../runtime/base/durations.ts';
import {
  type Component,
  componentsOf,
  firstOf,
  parameterOf,
  parseCalendar,
  propertiesOf,
  textOf,
} from './content-lines.ts';
import type { TimeRange } from './item-facts.ts';
import { recurrenceOf } from './recurrence.ts';
import { keyOf, type Length, midnightOf, Series } from './series.ts';
import { type Moment, momentOf } from './times.ts';
import { durationOf, lastTimeMs } from './values.ts';
import { Zones } from './zones.ts';

export interface Occurrence extends TimeRange {
  /** The master or the override that describes it. */
  readonly component: Component;
  readonly start: Moment;
  readonly end: Moment;
  /** Its original start, in the form of the master's. Null if the item does not recur. */
  readonly recurrenceId: Moment | null;
}

export interface Occurrences {
  /** Ordered by start. */
  readonly occurrences: readonly Occurrence[];
  /** False if the range may have more. The time must then not count as free, nor the item as absent. */
  readonly isComplete: boolean;
}

/** The zone of dates and floating times: a name, or a calendar with a VTIMEZONE as text (RFC 4791 §5.2.2). Null is UTC. */
export type FloatingZone = string | null;

export const allTime: TimeRange = { startMs: -Infinity, endMs: Infinity };
export const rulesMax = 4;
const candidatesMax = 10_000;

/** A query passes the same zone for each item. */
let lastFloating: { readonly text: string; readonly name: string; readonly zones: Zones } | undefined;

export function instantOf({ ms, wallMs }: Moment, floatingZone: FloatingZone): number {
  if (ms !== null || floatingZone === null) return ms ?? wallMs;

  if (lastFloating?.text !== floatingZone) {
    const calendar = parseCalendar(floatingZone) ?? { name: 'VCALENDAR', properties: [], components: [] };
    const [definition] = componentsOf(calendar, 'VTIMEZONE');
    const name = definition ? textOf(definition, 'TZID') : floatingZone;
    lastFloating = { text: floatingZone, name, zones: new Zones(calendar) };
  }
  return lastFloating.zones.instantOf(lastFloating.name, wallMs) ?? wallMs;
}

export const changesFuture = (override: Component): boolean =>
  parameterOf(firstOf(override, 'RECURRENCE-ID'), 'RANGE').toUpperCase() === 'THISANDFUTURE';

export const rulesOf = (member: Component, name: 'RRULE' | 'EXRULE'): string[] =>
  propertiesOf(member, name).flatMap(({ value }) => value.trim() || []);

/** Reads RDATE or EXDATE. Only a period has a length. */
export function listedDates(series: Series, name: string): { start: Moment; length: Length | null }[] {
  return (series.master ? propertiesOf(series.master, name) : []).flatMap((property) =>
    property.value.split(',').flatMap((text) => {
      const [from, to = ''] = text.split('/');
      const start = series.read(property, from);
      const end = series.read(property, to);
      return start ? { start, length: end ? series.lengthBetween(start, end) : durationOf(to) } : [];
    }),
  );
}

function overlaps({ component, startMs, endMs }: Occurrence, range: TimeRange): boolean {
  const reachesRange = range.startMs < endMs || range.startMs <= startMs;
  if (component.name !== 'VTODO') return reachesRange && range.endMs > startMs;

  const startsInTime = range.endMs > startMs || range.endMs >= endMs;
  if (!firstOf(component, 'DTSTART')) return range.startMs < endMs && startsInTime;
  if (firstOf(component, 'DUE')) return reachesRange && startsInTime;
  return range.startMs <= endMs && (firstOf(component, 'DURATION') ? startsInTime : range.endMs > startMs);
}

/** Yields the starts that the rules of the master give within a range of wall times, and null at a limit. */
function* ruledStarts(series: Series, name: 'RRULE' | 'EXRULE', walls: TimeRange): Generator<Moment | null> {
  const start = series.start!;
  let count = 0;
  for (const [index, text] of rulesOf(series.master!, name).entries()) {
    const rule = index < rulesMax ? recurrenceOf(text, start, name === 'RRULE') : null;
    if (rule === null) return yield null;

    const until = momentOf(series.zones, rule.until, '');
    const lastMs = until === null ? Infinity : series.lastWallMs(until);
    for (const wallMs of rule.between(walls.startMs, Math.min(walls.endMs, lastMs))) {
      if (wallMs === null || ++count > candidatesMax) return yield null;
      yield series.atWallTime(start, wallMs);
    }
  }
}

/** A component, with the original start from which it applies. */
interface Template {
  readonly component: Component;
  readonly id: Moment;
  readonly start: Moment;
  readonly length: Length;
}

/** Returns the wall times at which an occurrence must originally start to overlap the range. */
function wallRangeOf(series: Series, templates: readonly Template[], range: TimeRange, zone: FloatingZone): TimeRange {
  const bounds = (ms: number, { id, start }: Template): number[] =>
    Math.abs(ms) > lastTimeMs
      ? [ms]
      : [ms - 2 * dayMs, ms + 2 * dayMs].map(
          (wallMs) => ms + wallMs - instantOf(series.atWallTime(start, wallMs), zone) + id.wallMs - start.wallMs,
        );
  const starts = templates.flatMap((each) => {
    const lengthMs = each.length.days * dayMs + each.length.exactMs;
    return [...bounds(range.startMs - lengthMs, each), ...bounds(range.startMs, each).map((ms) => ms - lengthMs)];
  });
  return { startMs: Math.min(...starts), endMs: Math.max(...templates.flatMap((each) => bounds(range.endMs, each))) };
}

/** Yields the occurrences that overlap a range, lazily and in no order. Null means that a limit hides some. */
export function* eachOccurrence(series: Series, range: TimeRange, zone: FloatingZone): Generator<Occurrence | null> {
  const inRange = (component: Component, recurrenceId: Moment | null, start: Moment, length: Length): Occurrence[] => {
    const end = series.after(start, length);
    const startMs = instantOf(start, zone);
    const occurrence = { component, recurrenceId, start, end, startMs, endMs: Math.max(startMs, instantOf(end, zone)) };
    return overlaps(occurrence, range) ? [occurrence] : [];
  };

  const excluded = listedDates(series, 'EXDATE').map(({ start }) => start);
  const excludedDays = new Set(excluded.filter(({ isDate }) => isDate).map(keyOf));
  const taken = new Set(excluded.map((each) => keyOf(series.originalStart(each))));
  const take = (id: Moment): boolean => {
    const isOpen = !taken.has(keyOf(id)) && !excludedDays.has(midnightOf(id.wallMs));
    taken.add(keyOf(id));
    return isOpen;
  };

  const templates: Template[] = [];
  for (const [, component] of [...series.overrides].sort(([a], [b]) => a - b)) {
    const id = series.originalStart(series.read(firstOf(component, 'RECURRENCE-ID'))!);
    const start = series.startOf(component) ?? id;
    const length = series.lengthOf(component, start);
    if (changesFuture(component)) templates.push({ component, id, start, length });
    if (take(id)) yield* inRange(component, id, start, length);
  }

  const { master, start } = series;
  if (master === undefined || start === null) return;
  const first = { component: master, id: start, start, length: series.lengthOf(master, start) };
  const added = listedDates(series, 'RDATE');
  if (added.length + rulesOf(master, 'RRULE').length === 0) {
    if (take(start)) yield* inRange(master, null, start, first.length);
    return;
  }

  const instance = (id: Moment, length: Length | null): Occurrence[] => {
    if (!take(id)) return [];
    const from = templates.findLast((each) => keyOf(each.id) < keyOf(id));
    if (from === undefined) return inRange(master, id, id, length ?? first.length);
    const moved = series.atWallTime(from.start, from.start.wallMs + id.wallMs - from.id.wallMs);
    return inRange(from.component, id, moved, from.length);
  };
  const walls = wallRangeOf(series, [first, ...templates], range, zone);
  for (const id of ruledStarts(series, 'EXRULE', walls)) {
    if (id === null) return yield null;
    take(id);
  }

  for (const each of added) yield* instance(series.aligned(each.start), each.length);
  yield* instance(start, null);
  for (const id of ruledStarts(series, 'RRULE', walls)) yield* id === null ? [null] : instance(id, null);
}

/** @param calendar has the components of one UID. A task or journal entry without a date has no occurrence. */
export function occurrencesOf(calendar: Component, range: TimeRange, floatingZone: FloatingZone = null): Occurrences {
  const found = [...eachOccurrence(new Series(calendar), range, floatingZone)];
  const occurrences = found.filter((each) => each !== null).sort((a, b) => a.startMs - b.startMs);
  return { occurrences, isComplete: occurrences.length === found.length };
}

/** Returns the occurrence with that key (see `series.ts`), wherever it has moved. Null if none is found. */
export function occurrenceAt(calendar: Component, key: number): Occurrence | null {
  const series = new Series(calendar);
  const [fromKey, override] =
    [...series.overrides]
      .sort(([a], [b]) => b - a)
      .find(([each, component]) => each === key || (each < key && changesFuture(component))) ?? [];
  const start = override && series.startOf(override);
  const ms = start ? key + keyOf(start) - fromKey! : key;
  const marginMs = start ? dayMs : 1;

  for (const each of eachOccurrence(series, { startMs: ms - marginMs, endMs: ms + marginMs }, null))
    if (each !== null && keyOf(each.recurrenceId ?? each.start) === key) return each;
  return null;
}
