/**
 * The time that events block (RFC 4791 §7.10), and its text as a VFREEBUSY (RFC 5545 §3.6.4). Free/busy answers, secret links and
 * rooms all decide here.
 */
import { type Component, type Property, parameterOf, propertiesOf, textOf, writeLines } from './content-lines.ts';
import { escaped, newProperty } from './edit.ts';
import type { TimeRange } from './item-facts.ts';
import { type FloatingZone, type Occurrence, occurrencesOf } from './occurrences.ts';
import { membersOf } from './series.ts';
import { utcText } from './values.ts';

export interface BusyPeriod extends TimeRange {
  readonly type: 'BUSY' | 'BUSY-TENTATIVE' | 'BUSY-UNAVAILABLE';
}

export type BusyOccurrence = Occurrence & BusyPeriod;
/** Finds the calendar's owner among the attendees, so that a declined meeting blocks nothing. */
export type IsOwner = (attendee: Property) => boolean;

/** A line of the VCALENDAR with the zone of its dates and floating times. A room's copy has that of the organiser. */
export const ownerZoneName = 'X-RINGPOST-ZONE';

/** Exchange sends "Show as: Free" as an opaque event with an intended status. The guest's own status comes before that. */
export function isMarkedFree(event: Component): boolean {
  const wordOf = (name: string): string => textOf(event, name).toUpperCase();
  const ownStatus = wordOf('X-MICROSOFT-CDO-BUSYSTATUS');
  if (wordOf('TRANSP') === 'TRANSPARENT' || (wordOf('TRANSP') === '' && ownStatus === 'FREE')) return true;
  return wordOf('X-MICROSOFT-CDO-INTENDEDSTATUS') === 'FREE' && ownStatus !== 'BUSY' && ownStatus !== 'OOF';
}

/** Null if the event blocks no time. */
export function busyTypeOf(event: Component, isOwner: IsOwner = () => false): BusyPeriod['type'] | null {
  const status = textOf(event, 'STATUS').toUpperCase();
  if (event.name !== 'VEVENT' || status === 'CANCELLED' || isMarkedFree(event)) return null;

  const answer = parameterOf(propertiesOf(event, 'ATTENDEE').find(isOwner), 'PARTSTAT').toUpperCase();
  if (answer === 'DECLINED' || answer === 'DELEGATED') return null;
  return status === 'TENTATIVE' || answer === 'TENTATIVE' || answer === 'NEEDS-ACTION' ? 'BUSY-TENTATIVE' : 'BUSY';
}

/** Returns the occurrences of one item that block time, ordered by start. Null if the series is too complex to expand. */
export function busyOccurrencesOf(
  calendar: Component,
  range: TimeRange,
  floatingZone: FloatingZone,
  isOwner?: IsOwner,
): BusyOccurrence[] | null {
  const types = new Map(membersOf(calendar).map((each) => [each, busyTypeOf(each, isOwner)]));
  if (![...types.values()].some(Boolean)) return [];

  const { occurrences, isComplete } = occurrencesOf(calendar, range, floatingZone);
  if (!isComplete) return null;
  return occurrences.flatMap((each) => {
    const type = types.get(each.component);
    return type ? { ...each, type } : [];
  });
}

/** Returns the periods of one item, cut to the range. A series that is too complex to expand blocks the entire range. */
export function busyPeriodsOf(
  calendar: Component,
  range: TimeRange,
  floatingZone: FloatingZone = null,
  isOwner?: IsOwner,
): BusyPeriod[] {
  const occurrences = busyOccurrencesOf(calendar, range, textOf(calendar, ownerZoneName) || floatingZone, isOwner);
  return (occurrences ?? [{ ...range, type: 'BUSY' as const }]).flatMap((each) => {
    const startMs = Math.max(each.startMs, range.startMs);
    const endMs = Math.min(each.endMs, range.endMs);
    return startMs < endMs ? { startMs, endMs, type: each.type } : [];
  });
}

/** Sorts by start, and joins the periods of one type that touch. */
export function mergedPeriods(periods: readonly BusyPeriod[]): BusyPeriod[] {
  const merged: BusyPeriod[] = [];
  const lastOfType = new Map<string, { endMs: number }>();
  for (const { startMs, endMs, type } of periods.toSorted((a, b) => a.startMs - b.startMs)) {
    const last = lastOfType.get(type);
    if (last !== undefined && startMs <= last.endMs) last.endMs = Math.max(last.endMs, endMs);
    else {
      const period = { startMs, endMs, type };
      merged.push(period);
      lastOfType.set(type, period);
    }
  }
  return merged;
}

export interface FreeBusyHead {
  readonly uid: string;
  readonly nowMs: number;
  /** The ORGANIZER and ATTENDEE of a request (RFC 6638 §5). They make the text a REPLY. */
  readonly people?: readonly Property[];
}

export function freeBusyText(
  periods: readonly BusyPeriod[],
  range: TimeRange,
  { uid, nowMs, people }: FreeBusyHead,
): string {
  return writeLines([
    ...['BEGIN:VCALENDAR', 'VERSION:2.0', 'PRODID:-//Ringpost//Calendar//EN'],
    ...(people ? ['METHOD:REPLY'] : []),
    'BEGIN:VFREEBUSY',
    newProperty('UID', escaped(uid)).line,
    `DTSTAMP:${utcText(nowMs)}`,
    `DTSTART:${utcText(range.startMs)}`,
    `DTEND:${utcText(range.endMs)}`,
    ...(people ?? []).map(({ line }) => line),
    ...mergedPeriods(periods).map(
      ({ type, startMs, endMs }) => `FREEBUSY;FBTYPE=${type}:${utcText(startMs)}/${utcText(endMs)}`,
    ),
    ...['END:VFREEBUSY', 'END:VCALENDAR'],
  ]);
}
