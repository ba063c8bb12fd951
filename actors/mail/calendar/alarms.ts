/**
 * The times at which the alarms of one item go off (RFC 5545 §3.6.6, RFC 9074).
 *
 * It leaves out cancelled, declined, completed and acknowledged ones, and ignores REPEAT and an alarm's recipients. It reads 20
 * different triggers, and 200 occurrences for each.
 */
import { dayMs, hourMs } from '../../../runtime/base/durations.ts';
import { type Component, componentsOf, firstOf, parameterOf, type Property, textOf } from './content-lines.ts';
import type { TimeRange } from './item-facts.ts';
import { eachOccurrence, type FloatingZone, instantOf, type Occurrence } from './occurrences.ts';
import { membersOf, Series } from './series.ts';
import { durationOf, wallTimeOf } from './values.ts';

export interface Alarm {
  readonly atMs: number;
  readonly by: 'notification' | 'mail';
  readonly occurrence: Occurrence;
}

export interface AlarmOwner {
  readonly zone: FloatingZone;
  readonly hasDeclined: (member: Component) => boolean;
}

interface Trigger extends Pick<Alarm, 'by'> {
  readonly property: Property;
  /** The components that have it, each with the time up to which the user has dismissed it. */
  readonly members: Map<Component, number>;
}

interface Found {
  /** Ordered by time. */
  readonly alarms: readonly Alarm[];
  /** False if a limit may hide some. */
  readonly isComplete: boolean;
}

const triggersMax = 20;
const occurrencesMax = 200;
const lookAheadMs = 35 * dayMs;
const lateMsMax = dayMs;
/** An item with more alarms in the next hour skips them. */
const hourlyMax = 10;

const channels: ReadonlyMap<string, Alarm['by']> = new Map([
  ['DISPLAY', 'notification'],
  ['AUDIO', 'notification'],
  ['EMAIL', 'mail'],
]);

function triggersOf(calendar: Component, series: Series, { hasDeclined }: AlarmOwner): Trigger[] {
  const triggers = new Map<string, Trigger>();
  // Thunderbird notes a dismissal on the series.
  const seriesDismissedMs = (series.master && wallTimeOf(textOf(series.master, 'X-MOZ-LASTACK'))) ?? 0;
  for (const member of membersOf(calendar)) {
    if (/^(?:CANCELLED|COMPLETED)$/i.test(textOf(member, 'STATUS')) || hasDeclined(member)) continue;

    for (const alarm of componentsOf(member, 'VALARM')) {
      const by = channels.get(textOf(alarm, 'ACTION').trim().toUpperCase());
      const property = firstOf(alarm, 'TRIGGER');
      if (by === undefined || property === undefined) continue;

      const key = `${by} ${property.line}`;
      if (!triggers.has(key) && triggers.size < triggersMax) triggers.set(key, { by, property, members: new Map() });
      // A desktop client that has shown an alarm has not sent its mail.
      const dismissedMs =
        by === 'mail' ? 0 : Math.max(seriesDismissedMs, wallTimeOf(textOf(alarm, 'ACKNOWLEDGED')) ?? 0);
      triggers.get(key)?.members.set(member, dismissedMs);
    }
  }
  return [...triggers.values()];
}

/** Yields at least the alarms within the range, and null at a limit. */
function* alarmsOf(
  series: Series,
  { by, property, members }: Trigger,
  range: TimeRange,
  zone: FloatingZone,
): Generator<Alarm | null> {
  function* within(startMs: number, endMs: number): Generator<Occurrence | null> {
    let count = 0;
    for (const each of eachOccurrence(series, { startMs, endMs }, zone)) {
      if (each === null || ++count > occurrencesMax) return yield null;
      if (members.has(each.component)) yield each;
    }
  }

  const absolute = series.read(property);
  if (absolute !== null) {
    const atMs = instantOf(absolute, zone);
    if (atMs < range.startMs || atMs >= range.endMs) return;

    const occurrence: Occurrence | undefined =
      within(atMs, atMs + 400 * dayMs).next().value ?? within(atMs - lookAheadMs, atMs).next().value;
    if (occurrence) yield { atMs, by, occurrence };
    return;
  }

  const text = property.value.trim();
  const length = durationOf(text.replace(/^[+-]/, ''));
  if (length === null) return;

  const sign = text.startsWith('-') ? -1 : 1;
  const offsetMs = sign * (length.days * dayMs + length.exactMs);
  if (!(Math.abs(offsetMs) <= 400 * dayMs)) return;

  const anchor = parameterOf(property, 'RELATED').toUpperCase() === 'END' ? 'end' : 'start';
  // The margins cover a change to or from summer time.
  for (const occurrence of within(range.startMs - offsetMs - hourMs - 1, range.endMs - offsetMs + hourMs)) {
    if (occurrence === null) return yield null;

    // Days follow the calendar. For a date, so do hours: PT9H means nine o'clock.
    const moment = occurrence[anchor];
    const wallOffsetMs = moment.isDate ? offsetMs : sign * length.days * dayMs;
    const shifted = wallOffsetMs === 0 ? moment : series.atWallTime(moment, moment.wallMs + wallOffsetMs);
    yield { atMs: instantOf(shifted, zone) + offsetMs - wallOffsetMs, by, occurrence };
  }
}

/** @param range excludes its end */
export function alarmsIn(calendar: Component, range: TimeRange, owner: AlarmOwner): Found {
  const series = new Series(calendar);
  const alarms: Alarm[] = [];
  let isComplete = true;
  for (const trigger of triggersOf(calendar, series, owner)) {
    for (const alarm of alarmsOf(series, trigger, range, owner.zone)) {
      isComplete &&= alarm !== null;
      if (alarm === null || alarm.atMs < range.startMs || alarm.atMs >= range.endMs) continue;

      const { component } = alarm.occurrence;
      if (alarm.atMs > trigger.members.get(component)!)
        alarms.push({ ...alarm, occurrence: { ...alarm.occurrence, component: series.titled(component) } });
    }
  }
  return { alarms: alarms.sort((a, b) => a.atMs - b.atMs), isComplete };
}

/** A late reminder is sent for an hour, and for up to a day while its event has not ended. */
export const usefulUntilMs = ({ atMs, occurrence }: Alarm): number =>
  Math.min(atMs + lateMsMax, Math.max(atMs + hourMs, occurrence.endMs));

/**
 * Returns the latest due alarm of each channel, and the time of the next check, if one is needed.
 * @param times `fromMs` is the `nextMs` of the last check, and `endMs` the end of the last occurrence
 */
export function checkAlarms(
  calendar: Component,
  { fromMs, nowMs, endMs }: Readonly<Record<'fromMs' | 'nowMs' | 'endMs', number>>,
  owner: AlarmOwner,
): { readonly due: readonly Alarm[]; readonly nextMs: number | null } {
  const range = { startMs: Math.max(fromMs, nowMs - lateMsMax), endMs: nowMs + lookAheadMs };
  const { alarms, isComplete } = alarmsIn(calendar, range, owner);
  const passed = alarms.filter((each) => each.atMs <= nowMs && nowMs < usefulUntilMs(each));
  const due = [...new Map(passed.map((each) => [each.by, each])).values()];

  const coming = [...new Set(alarms.map(({ atMs }) => atMs))].filter((atMs) => atMs > nowMs);
  const pauseEndMs = nowMs + hourMs;
  if (due.length > 0 && (coming[hourlyMax] ?? Infinity) <= pauseEndMs) return { due, nextMs: pauseEndMs };
  if (!isComplete) return { due, nextMs: Math.min(coming[0] ?? Infinity, pauseEndMs) };
  return { due, nextMs: coming[0] ?? (endMs > nowMs ? range.endMs : null) };
}
