/** The events of an iTIP message (RFC 5546) as plain data, and the replies to them. */
import { OperationError } from '../../../runtime/base/errors.ts';
import { parseSender } from '../address.ts';
import {
  type Component,
  firstOf,
  linesOf,
  type Property,
  parameterOf,
  propertiesOf,
  quotedParameter,
  textOf,
  unescaped,
  writeLines,
} from './content-lines.ts';
import { commentOf, type Description, descriptionOf, entriesOf } from './text.ts';
import { type Times, timesOf } from './times.ts';
import { utcText } from './values.ts';
import { Zones } from './zones.ts';

export type Answer = 'ACCEPTED' | 'TENTATIVE' | 'DECLINED';

export interface Person {
  readonly name: string | null;
  /** As the invitation spells it. Empty for a person who has only a name. */
  readonly email: string;
  /** PARTSTAT */
  readonly status: string;
}

export interface CalendarEvent extends Times, Description {
  /** The part of a series that it stands for. A single event has `all`. */
  readonly scope: 'all' | 'one' | 'following';
  readonly isCancelled: boolean;
  /** True if the answer to the invitation includes a reply for this event. All such events have the same organiser. */
  readonly needsReply: boolean;
  readonly title: string;
  readonly place: string;
  readonly comment: string;
  /** HTTP or HTTPS, like `links`. */
  readonly meetingUrl: string | null;
  /** The event's page and its linked files. */
  readonly links: readonly string[];
  readonly organiser: Person | null;
  readonly attendees: readonly Person[];
  readonly moreAttendees: number;
}

export interface Invitation {
  readonly method: string;
  /** At least one. A series comes before its changed occurrences. */
  readonly events: readonly CalendarEvent[];
  readonly moreEvents: number;
}

const eventsMax = 20;
const attendeesMax = 500;
const linksMax = 10;
const lineLengthMax = 2_000;
const textLengthMax = 100_000;

/** RFC 7986 §5.11, and its forerunners. */
const meetingProperties = [
  'CONFERENCE',
  'X-GOOGLE-CONFERENCE',
  'X-MICROSOFT-SKYPETEAMSMEETINGURL',
  'X-MICROSOFT-ONLINEMEETINGEXTERNALLINK',
];
/** Tells the link that joins a call from those for help, options and downloads. */
const meetingUrls = [
  /^https:\/\/(?:[\w-]+\.)?teams\.(?:microsoft\.(?:com|us)|live\.com)\/(?:l\/meetup-join|meet)\//,
  /^https:\/\/(?:[\w-]+\.)?zoom(?:\.us|\.com|gov\.com)\/(?:j|w|my)\//,
  /^https:\/\/[\w.-]+\.webex\.com\/(?:meet\/|join\/|[\w.-]+\/j\.php)/,
  /^https:\/\/(?:meet\.(?:google\.com|jit\.si|goto\.com)|(?:join\.skype|facetime\.apple|whereby)\.com)\/\w/,
];

const shortened = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length).toWellFormed()}…` : text;

/** Leaves out a URL with a user name, which can pose as the host. */
export function webUrl(text: string): string[] {
  const url = /^https?:\/\/\S{1,4000}$/i.test(text) ? URL.parse(text) : null;
  return url === null || url.username + url.password !== '' ? [] : [url.href];
}

function linksOf(event: Component, text: string): Pick<CalendarEvent, 'meetingUrl' | 'links'> {
  const urlsOf = (name: string): string[] => propertiesOf(event, name).flatMap(({ value }) => webUrl(unescaped(value)));
  const links = [...new Set(['URL', 'ATTACH'].flatMap(urlsOf))];
  const written = (text.match(/https:\/\/[^\s<>"]{1,4000}/gi) ?? []).flatMap((each) =>
    webUrl(each.replace(/[.,;!)\]]{1,3}$/, '')),
  );

  const meetingUrl =
    meetingProperties.flatMap(urlsOf)[0] ??
    [...links, ...written].find((url) => meetingUrls.some((pattern) => pattern.test(url))) ??
    null;
  return { meetingUrl, links: links.filter((url) => url !== meetingUrl).slice(0, linksMax) };
}

/** Applies the limits of sending: the organisers of iCloud and Google have more than 64 characters before the @. */
export function isCalendarAddress(text: string): boolean {
  if (!/^[^\s\p{C}@<>,;:"\\]+@[^\s\p{C}@<>,;:"\\]+$/u.test(text)) return false;
  try {
    parseSender(text);
    return true;
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return false;
  }
}

export function personOf(property: Property): Person[] {
  const written = property.value
    .trim()
    .replace(/^(?:mailto: ?)*<?|>$/gi, '')
    .replace(/%(?:2[7b]|40)/gi, decodeURIComponent);
  // iCloud names a person by a URL, and gives the address in a parameter (RFC 7986 §6.2).
  const email = [written, parameterOf(property, 'EMAIL')].find(isCalendarAddress) ?? '';
  const name =
    shortened(parameterOf(property, 'CN').replaceAll('\\,', ',').replaceAll('\n', ' '), lineLengthMax) || email;
  if (name === '') return [];
  return [{ name: name === email ? null : name, email, status: parameterOf(property, 'PARTSTAT').toUpperCase() }];
}

const organiserOf = (event: Component): Person | null =>
  propertiesOf(event, 'ORGANIZER').slice(0, 1).flatMap(personOf)[0] ?? null;
const isOccurrence = (event: Component): boolean => firstOf(event, 'RECURRENCE-ID') !== undefined;
const isCancelled = (event: Component): boolean => textOf(event, 'STATUS').toUpperCase() === 'CANCELLED';

function shownEvents(calendar: Component): Component[] {
  const series = Map.groupBy(entriesOf(calendar), (each) => textOf(each, 'UID'));
  return [...series.values()]
    .flatMap((events) => [...events.filter((each) => !isOccurrence(each)), ...events.filter(isOccurrence)])
    .slice(0, eventsMax);
}

/** The reply to a series covers its occurrences. One answer never writes to a second organiser. */
function eventsToAnswer(shown: readonly Component[]): Component[] {
  const series = new Set(shown.filter((each) => !isOccurrence(each)).map((each) => textOf(each, 'UID')));
  const open = shown.filter((each) => !isCancelled(each) && !(isOccurrence(each) && series.has(textOf(each, 'UID'))));
  const organisers = open.map((each) => organiserOf(each)?.email.toLowerCase());
  return open.filter((_, at) => organisers[at] && organisers[at] === organisers[0]);
}

export const withOneUid = (calendar: Component, uid: string): Component => ({
  ...calendar,
  components: calendar.components.filter((each) => each.name === 'VTIMEZONE' || textOf(each, 'UID') === uid),
});

/** Returns the UID of each reply of `repliesTo`. */
export const repliedUids = (calendar: Component): string[] =>
  eventsToAnswer(shownEvents(calendar)).map((each) => textOf(each, 'UID'));

/** Returns a calendar for each UID that an answer covers. */
export const meetingsToAnswer = (calendar: Component): Component[] =>
  [...new Set(repliedUids(calendar))].map((uid) => withOneUid(calendar, uid));

/** Null if the calendar has no event. @param labelledMethod the `method` of the part's Content-Type */
export function readInvitation(calendar: Component, labelledMethod: string | null = null): Invitation | null {
  const shown = shownEvents(calendar);
  if (shown.length === 0) return null;

  const method = (textOf(calendar, 'METHOD') || labelledMethod || 'PUBLISH').toUpperCase();
  const zones = new Zones(calendar);
  const toAnswer = method === 'REQUEST' || method === 'ADD' ? eventsToAnswer(shown) : [];

  const events = shown.map((event): CalendarEvent => {
    const { description, callDetails } = descriptionOf(event);
    const place = textOf(event, 'LOCATION');
    const attendees = propertiesOf(event, 'ATTENDEE');
    const range = parameterOf(firstOf(event, 'RECURRENCE-ID'), 'RANGE').toUpperCase();
    return {
      ...timesOf(zones, event),
      ...linksOf(event, `${place} ${callDetails} ${description}`),
      scope: range === 'THISANDFUTURE' ? 'following' : isOccurrence(event) ? 'one' : 'all',
      isCancelled: method === 'CANCEL' || isCancelled(event),
      needsReply: toAnswer.includes(event),
      title: shortened(
        textOf(event, 'SUMMARY') || textOf(shown.find((each) => !isOccurrence(each)) ?? event, 'SUMMARY'),
        lineLengthMax,
      ),
      place: shortened(place, lineLengthMax),
      comment: shortened(commentOf(event, method), textLengthMax),
      description: shortened(description, textLengthMax),
      callDetails: shortened(callDetails, textLengthMax),
      organiser: organiserOf(event),
      attendees: attendees.slice(0, attendeesMax).flatMap(personOf),
      moreAttendees: Math.max(0, attendees.length - attendeesMax),
    };
  });
  return { method, events, moreEvents: entriesOf(calendar).length - shown.length };
}

/** Organisers compare these lines as they wrote them, and Google ignores a reply without the dates. */
const copiedNames = ['UID', 'SEQUENCE', 'RECURRENCE-ID', 'DTSTART', 'DTEND', 'DURATION', 'SUMMARY', 'ORGANIZER'];

/**
 * Yields a reply for each event with `needsReply`, because a reply has only one UID (RFC 5546 §3.2.3).
 * @param guest its address must pass `isCalendarAddress`
 */
export function* repliesTo(
  calendar: Component,
  guest: Pick<Person, 'name' | 'email'>,
  answer: Answer,
  nowMs: number,
): Generator<string> {
  const zones = new Zones(calendar);
  const name = guest.name ? `;CN=${quotedParameter(guest.name)}` : '';

  for (const event of eventsToAnswer(shownEvents(calendar))) {
    const copied = copiedNames.flatMap((each) => firstOf(event, each) ?? []);
    const definitions = new Set(copied.flatMap((each) => zones.definitionOf(parameterOf(each, 'TZID')) ?? []));
    // The organiser's calendar looks for the address as it has spelled it.
    const invited = propertiesOf(event, 'ATTENDEE')
      .slice(0, attendeesMax)
      .flatMap(personOf)
      .find(({ email }) => email.toLowerCase() === guest.email.toLowerCase());

    yield writeLines([
      ...['BEGIN:VCALENDAR', 'PRODID:-//Ringpost//Webmail//EN', 'VERSION:2.0', 'METHOD:REPLY'],
      ...[...definitions].flatMap(linesOf),
      `BEGIN:${event.name}`,
      ...copied.map(({ line }) => line),
      `DTSTAMP:${utcText(nowMs)}`,
      `ATTENDEE;PARTSTAT=${answer}${name}:mailto:${(invited ?? guest).email}`,
      ...[`END:${event.name}`, 'END:VCALENDAR'],
    ]);
  }
}

/** RFC 8607 has the first parameter. Outlook, Apple's Calendar and KDE use the others. */
export const attachmentNameOf = (line: Property): string | undefined =>
  ['FILENAME', 'X-FILENAME', 'X-APPLE-FILENAME', 'X-LABEL'].map((name) => parameterOf(line, name)).find(Boolean);
