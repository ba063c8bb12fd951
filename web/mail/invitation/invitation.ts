/** The event of an iTIP message (RFC 5546), its time in the reader's words, and the reply to it. */
import { origin } from '../words/origin.ts';
import {
  type Component,
  componentsOf,
  firstOf,
  linesOf,
  type Property,
  parseCalendar,
  propertiesOf,
  textOf,
  writeCalendar,
} from './icalendar.ts';
import { dayMs, knownOffsets, type Moment, periodOf, ruleOf, wallTimeOf, weekdayOf, zoneNamed } from './times.ts';

const words = origin.invitation;

export type Answer = 'ACCEPTED' | 'TENTATIVE' | 'DECLINED';

export interface Person {
  readonly name: string | null;
  /** As the invitation spells it. */
  readonly email: string;
  /** PARTSTAT */
  readonly status: string;
}

export interface Invitation {
  readonly calendar: Component;
  /** The series, if the calendar also has changed occurrences. */
  readonly event: Component;
  readonly method: string;
  readonly isCancelled: boolean;
  readonly title: string;
  readonly place: string;
  readonly organiser: Person | null;
  readonly attendees: readonly Person[];
  readonly otherEvents: number;
}

/** Both default to those of the browser. */
interface Reader {
  readonly locale?: string;
  readonly timeZone?: string;
}

const textLengthMax = 500;

function personOf({ value, parameters }: Property): Person[] {
  // iCloud names a person by a URL, and gives the address in a parameter (RFC 7986 §6.2).
  const email = /^mailto:(.*)/i.exec(value.trim())?.[1] ?? parameters.get('EMAIL') ?? '';
  if (!/^[^\s@<>,;:"\\]{1,64}@[^\s@<>,;:"\\]{1,255}$/.test(email)) return [];
  const name = parameters.get('CN')?.trim().slice(0, textLengthMax) || email;
  return [{ name: name === email ? null : name, email, status: parameters.get('PARTSTAT')?.toUpperCase() ?? '' }];
}

export function readInvitation(text: string): Invitation | null {
  const calendar = parseCalendar(text);
  if (calendar === null) return null;
  const events = componentsOf(calendar, 'VEVENT');
  const event = events.find((each) => firstOf(each, 'RECURRENCE-ID') === undefined) ?? events[0];
  if (event === undefined) return null;
  const method = textOf(calendar, 'METHOD').toUpperCase() || 'PUBLISH';
  return {
    calendar,
    event,
    method,
    isCancelled: method === 'CANCEL' || textOf(event, 'STATUS').toUpperCase() === 'CANCELLED',
    title: textOf(event, 'SUMMARY').slice(0, textLengthMax),
    place: textOf(event, 'LOCATION').slice(0, textLengthMax),
    organiser: propertiesOf(event, 'ORGANIZER').flatMap(personOf)[0] ?? null,
    attendees: propertiesOf(event, 'ATTENDEE').flatMap(personOf),
    otherEvents: new Set(events.map((each) => textOf(each, 'UID'))).size - 1,
  };
}

export interface When {
  readonly text: string;
  readonly month: string;
  readonly day: string;
  /** Null for a single event. */
  readonly repeats: string | null;
}

export function whenOf({ calendar, event }: Invitation, reader: Reader = {}): When | null {
  const period = periodOf(calendar, event);
  if (period === null) return null;
  const { start, end } = period;
  // A time without a zone is shown as it is written.
  const timeZone = start.ms === null ? 'UTC' : reader.timeZone;
  const format = (options: Intl.DateTimeFormatOptions) =>
    new Intl.DateTimeFormat(reader.locale, { ...options, timeZone });
  const fromMs = start.ms ?? start.wallMs;
  // The end of an all-day event is the day after it.
  const toMs = end === null ? fromMs : (end.ms ?? end.wallMs) - Number(start.isDate);
  const text = format({
    weekday: 'short',
    day: 'numeric',
    month: 'short',
    year: 'numeric',
    ...(!start.isDate && { hour: 'numeric', minute: '2-digit' }),
    ...(start.ms !== null && { timeZoneName: 'short' }),
  }).formatRange(fromMs, toMs);
  const note = start.isDate ? words.allDay : start.ms === null ? start.zone?.slice(0, 100) : undefined;
  return {
    text: note ? `${text} (${note})` : text,
    month: format({ month: 'short' }).format(fromMs),
    day: format({ day: 'numeric' }).format(fromMs),
    repeats: firstOf(event, 'RECURRENCE-ID') === undefined ? repeatsOf(event, start, reader) : words.oneOfSeries,
  };
}

function repeatsOf(event: Component, start: Moment, { locale, timeZone }: Reader): string | null {
  const rule = new Map(ruleOf(event));
  if (rule.size === 0) return firstOf(event, 'RDATE') === undefined ? null : words.repeats;
  const take = (name: string): string | undefined => [rule.get(name), rule.delete(name)][0] as string | undefined;
  const [unit, interval, count, until] = [take('FREQ'), Number(take('INTERVAL') ?? 1), take('COUNT'), take('UNTIL')];
  const days = take('BYDAY')?.split(',').map(weekdayOf) ?? [];
  take('WKST');
  // These only repeat the date of the start.
  const wall = new Date(start.wallMs);
  if (unit === 'YEARLY' && rule.get('BYMONTH') === String(wall.getUTCMonth() + 1)) take('BYMONTH');
  if (/MONTHLY|YEARLY/.test(unit ?? '') && rule.get('BYMONTHDAY') === String(wall.getUTCDate())) take('BYMONTHDAY');
  const isKnown = unit === 'DAILY' || unit === 'WEEKLY' || unit === 'MONTHLY' || unit === 'YEARLY';
  if (!isKnown || rule.size > 0 || !Number.isInteger(interval) || interval < 1) return words.repeats;
  // The organiser's Monday can be the reader's Sunday.
  const shiftMs = start.ms === null ? 0 : start.ms + knownOffsets(timeZone)!(start.ms) - start.wallMs;
  const shift = Math.floor((start.wallMs + shiftMs) / dayMs) - Math.floor(start.wallMs / dayMs);
  const format = (ms: number, options: Intl.DateTimeFormatOptions): string =>
    new Date(ms).toLocaleDateString(locale, { ...options, timeZone: 'UTC' });
  // 4 January 1970 was a Sunday.
  const names = days.map(({ day }) => format((3 + day + shift) * dayMs, { weekday: 'long' }));
  let text = words.every(unit, interval);
  if (days.length > 0) {
    const nth = words.ordinals.get(days[0]!.nth);
    if (days.some(({ day }) => day < 0)) return words.repeats;
    if (unit === 'WEEKLY') text = words.onDays(text, new Intl.ListFormat(locale).format(new Set(names)));
    else if (unit === 'MONTHLY' && days.length === 1 && nth && shift === 0) text = words.onNthDay(text, nth, names[0]!);
    else return words.repeats;
  }
  const untilMs = wallTimeOf(until ?? '');
  if (untilMs === null) return Number(count) > 0 ? words.times(text, Number(count)) : text;
  const offsetMs = /z$/i.test(until!) && start.ms !== null ? knownOffsets(timeZone)!(untilMs) : 0;
  return words.until(text, format(untilMs + offsetMs, { dateStyle: 'medium' }));
}

/** RFC 5546 §3.2.3. The lines that identify the event are copied, because organisers compare them as they wrote them. */
export function replyTo(
  { calendar, event }: Invitation,
  { name, email }: Pick<Person, 'name' | 'email'>,
  answer: Answer,
  nowMs: number,
): string {
  const copied = ['UID', 'SEQUENCE', 'RECURRENCE-ID', 'DTSTART', 'DTEND', 'DURATION', 'SUMMARY', 'ORGANIZER'].flatMap(
    (each) => firstOf(event, each) ?? [],
  );
  const zones = new Set(copied.flatMap(({ parameters }) => zoneNamed(calendar, parameters.get('TZID') ?? '\n') ?? []));
  const shownName = name ? `;CN="${name.replace(/[\p{Cc}"^]/gu, '')}"` : '';
  return writeCalendar([
    ...['BEGIN:VCALENDAR', 'PRODID:-//Ringpost//Webmail//EN', 'VERSION:2.0', 'METHOD:REPLY'],
    ...[...zones].flatMap(linesOf),
    'BEGIN:VEVENT',
    ...copied.map(({ line }) => line),
    `DTSTAMP:${new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, '')}`,
    `ATTENDEE;PARTSTAT=${answer}${shownName}:mailto:${email}`,
    ...['END:VEVENT', 'END:VCALENDAR'],
  ]);
}
