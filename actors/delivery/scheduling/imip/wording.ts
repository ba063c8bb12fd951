/** The subject and text of a scheduling message, for a reader whose mail client shows no calendar part. Pure. */
import { type Component, parseCalendar, propertiesOf, textOf } from '../../../mail/calendar/content-lines.ts';
import {
  attachmentNameOf,
  type CalendarEvent,
  type Person,
  readInvitation,
  webUrl,
} from '../../../mail/calendar/invitation.ts';
import { occurrencesOf } from '../../../mail/calendar/occurrences.ts';
import { entriesOf } from '../../../mail/calendar/text.ts';
import type { Moment } from '../../../mail/calendar/times.ts';
import { wallTimeOf } from '../../../mail/calendar/values.ts';
import { isRegular, Meeting } from '../meeting.ts';
import type { OutgoingMail } from '../message.ts';
import { english, type Phrases } from '../../../base/notice-language.ts';
import { dayMs } from '../../../../runtime/base/durations.ts';

const titleLengthMax = 200;
const guestsMax = 50;
const attachmentsMax = 20;

const answers = new Map<string, 'accepted' | 'tentative' | 'declined' | 'undecided'>([
  ['ACCEPTED', 'accepted'],
  ['TENTATIVE', 'tentative'],
  ['DECLINED', 'declined'],
  ['NEEDS-ACTION', 'undecided'],
]);
const units = new Map<string, keyof Phrases['calendar']['every']>([
  ['DAILY', 'day'],
  ['WEEKLY', 'week'],
  ['MONTHLY', 'month'],
  ['YEARLY', 'year'],
]);
const firstSundayMs = 3 * dayMs;

const weekdayText = (language: string, day: number): string =>
  new Date(firstSundayMs + day * dayMs).toLocaleString(language, { weekday: 'long', timeZone: 'UTC' });
const clockText = (wallMs: number): string => new Date(wallMs).toISOString().slice(-13, -8);
const zoneText = ({ zone }: Moment): string => (zone === null ? '' : ` (${zone})`);
const personText = ({ name, email }: Person): string => (name && email ? `${name} <${email}>` : (name ?? email));

/** Uses the zone of the event, because that of the reader is unknown. */
function periodText({ calendar, day: dayText }: Phrases, start: Moment | null, end: Moment | null = null): string {
  if (start === null) return '';

  const day = dayText(start.wallMs);
  const lastDay = end === null ? day : dayText(end.wallMs - Number(start.isDate));
  if (start.isDate) return lastDay === day ? day : calendar.period(day, lastDay);

  const from = `${day} ${clockText(start.wallMs)}${start.zone === end?.zone ? '' : zoneText(start)}`;
  if (end === null) return from;
  return calendar.period(from, `${lastDay === day ? '' : `${lastDay} `}${clockText(end.wallMs)}${zoneText(end)}`);
}

function repetitionText({ calendar, language, day: dayText }: Phrases, { rule, until }: CalendarEvent): string {
  if (rule === null) return '';

  const { frequency, interval, count, days, monthDays, months, positions, hasOtherParts } = rule;
  const unit = units.get(frequency);
  const namesDays = (unit === 'week' || unit === 'day') && days.length > 0;
  const otherDays = namesDays ? 0 : days.length;
  const isIrregular =
    hasOtherParts ||
    otherDays + monthDays.length > 1 ||
    positions.length > 1 ||
    months.length > Number(unit === 'year');
  if (unit === undefined || isIrregular) return calendar.repeatsIrregularly;

  const every = calendar.every[unit](interval);
  const rhythm = namesDays
    ? calendar.onDays(every, days.map(({ day }) => weekdayText(language, day)).join(', '))
    : every;
  if (until) return calendar.repeatsUntil(rhythm, dayText(until.wallMs));
  return count ? calendar.repeatsTimes(rhythm, count) : calendar.repeats(rhythm);
}

function factsText(phrases: Phrases, event: CalendarEvent, isRequest: boolean): string {
  const { calendar } = phrases;
  const { start, end, formerStart, organiser, attendees, moreAttendees } = event;
  const unlisted = attendees.length + moreAttendees - guestsMax;
  const guests = attendees.slice(0, guestsMax).map(personText).join(', ');
  const isMoved = (formerStart?.ms ?? formerStart?.wallMs) !== (start?.ms ?? start?.wallMs);
  const lines = [
    start && calendar.when(periodText(phrases, start, end)),
    isMoved && formerStart && calendar.insteadOf(periodText(phrases, formerStart)),
    event.due && calendar.due(periodText(phrases, event.due)),
    repetitionText(phrases, event),
    event.place && calendar.where(event.place),
    isRequest && event.meetingUrl && calendar.join(event.meetingUrl),
    organiser && calendar.organiser(personText(organiser)),
    isRequest && guests && (unlisted > 0 ? calendar.guestsAndMore(guests, unlisted) : calendar.guests(guests)),
    event.comment && calendar.note(event.comment),
  ];
  return lines.filter(Boolean).join('\n');
}

/** A series can have begun years before the message. */
function nextStart(calendar: Component, { start, rule }: CalendarEvent): Moment | null {
  const startMs = wallTimeOf(textOf(entriesOf(calendar)[0]!, 'DTSTAMP'));
  if (start === null || rule === null || startMs === null || start.wallMs > startMs) return start;
  return occurrencesOf(calendar, { startMs, endMs: startMs + 366 * dayMs }).occurrences[0]?.start ?? start;
}

function attachmentsText({ calendar }: Phrases, part: Component): string {
  return propertiesOf(part, 'ATTACH')
    .flatMap(
      (line) =>
        attachmentNameOf(line)?.replace(/\s+/g, ' ').slice(0, titleLengthMax).toWellFormed() ??
        webUrl(line.value.trim()),
    )
    .slice(0, attachmentsMax)
    .map((name) => calendar.attached(name))
    .join('\n');
}

/** Drops the overrides that only record who attends, which are no news to a guest. */
function withoutRegularDates(calendar: Component): Component {
  const meeting = new Meeting(calendar);
  const regular = new Set([...meeting.parts].flatMap(([key, part]) => (isRegular(meeting, key) ? [part] : [])));
  return { ...calendar, components: calendar.components.filter((each) => !regular.has(each)) };
}

export function wordsOf(
  { message: { method, text }, isUpdate }: Pick<OutgoingMail, 'message' | 'isUpdate'>,
  senderName: string,
  phrases: Phrases = english,
): { readonly subject: string; readonly text: string } {
  const parsed = parseCalendar(text);
  const calendar = parsed && method === 'REQUEST' ? withoutRegularDates(parsed) : parsed;
  const [event, ...others] = (calendar && readInvitation(calendar))?.events ?? [];
  const { meeting } = phrases;
  const answerOf = (each: CalendarEvent | undefined): typeof meeting.replied =>
    meeting[answers.get(each?.attendees[0]?.status ?? '') ?? 'replied'];
  const words = {
    REQUEST: isUpdate ? meeting.changed : meeting.invited,
    CANCEL: meeting.cancelled,
    REPLY: answerOf(event),
    COUNTER: { ...meeting.proposed, following: meeting.proposed.all },
  }[method];
  const sentence = words[event?.scope ?? 'all'](senderName);
  if (event === undefined) return { subject: words.label, text: `${sentence}\n` };

  const title = event.title.replace(/\s+/g, ' ').slice(0, titleLengthMax).toWellFormed() || phrases.calendar.noTitle;
  const changeOf = (each: CalendarEvent): typeof meeting.changed =>
    method === 'REPLY' ? answerOf(each) : each.isCancelled ? meeting.cancelled : meeting.changed;
  const paragraphs = [
    sentence,
    `${title}\n${factsText(phrases, event, method === 'REQUEST')}`,
    others.map((each) => changeOf(each).occurrence(periodText(phrases, each.start, each.end))).join('\n'),
    ...(method === 'REQUEST'
      ? [attachmentsText(phrases, entriesOf(calendar!)[0]!), event.description, event.callDetails]
      : []),
  ];
  const start = nextStart(calendar!, event);
  return {
    subject: `${phrases.calendar.subject(words.label, title)}${start === null ? '' : ` (${phrases.day(start.wallMs)})`}`,
    text: `${paragraphs.filter(Boolean).join('\n\n')}\n`,
  };
}
