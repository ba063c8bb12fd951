/** The people of a TNEF message, and what Outlook keeps outside the body: a meeting, a task, a contact or a contact group. */
import { quotedParameter, writeLines } from '../../calendar/content-lines.ts';
import { codePageText } from '../../charsets.ts';
import type { EmailAddress } from '../../header-forms.ts';
import type { Entity } from '../write-entity.ts';
import { textLeaf } from './entities.ts';
import { ids, type Properties, type PropertyKey, type TnefMessage } from './tnef-reader.ts';

const isAddress = (text: string | null | undefined): boolean => /^[^\0- @]+@[^\0- @]+$/.test(text ?? '');

/** Exchange's own addresses, such as `/O=EXAMPLE/CN=ANN`, are left out. */
function personOf(properties: Properties, nameId: number, ...addressIds: number[]): EmailAddress | null {
  const name = properties.text(nameId);
  const email = addressIds.map((id) => properties.text(id)).find(isAddress);
  return name === null && !email ? null : { name, email: email ?? '' };
}

export const authorOf = ({ properties }: TnefMessage): EmailAddress | null =>
  personOf(properties, ids.authorName, ids.authorSmtpAddress, ids.authorAddress) ??
  personOf(properties, ids.senderName, ids.senderSmtpAddress, ids.senderAddress);

const recipientsMax = 500;

export const recipientsOf = ({ recipients }: TnefMessage, field: 'to' | 'cc'): readonly EmailAddress[] =>
  recipients
    .filter((recipient) => ((recipient.number(ids.recipientType) ?? 1) & 3) === (field === 'to' ? 1 : 2))
    .slice(0, recipientsMax)
    .flatMap((recipient) => personOf(recipient, ids.displayName, ids.smtpAddress, ids.address) ?? []);

/** Named properties of [MS-OXOCAL], [MS-OXOTASK] and [MS-OXOCNTC]. */
const named = {
  sequence: '62002:8201',
  place: '62002:8208',
  startsAt: '62002:820d',
  endsAt: '62002:820e',
  isAllDay: '62002:8215',
  replacedStart: '62002:8228',
  recurrenceText: '62002:8232',
  requestedPlace: '6ed8da90:2',
  globalId: '6ed8da90:3',
  taskStart: '62003:8104',
  taskDue: '62003:8105',
  members: '62004:8054',
};

/** Returns null for an ordinary message. @param from see `unpackTnef` */
export function itemOf(message: TnefMessage, from: EmailAddress | null): Entity | null {
  const kind = message.properties.text(ids.messageClass)?.toLowerCase() ?? '';
  if (/^ipm\.(?:appointment|schedule\.meeting|microsoft schedule)/.test(kind)) return meetingOf(message, kind, from);
  if (/^ipm\.task\b/.test(kind)) return taskOf(message.properties);
  if (kind.startsWith('ipm.contact')) return contactOf(message.properties);
  return kind.startsWith('ipm.distlist') ? membersOf(message) : null;
}

/** RFC 5545 §3.3.11 */
const escaped = (text: string | null): string =>
  (text ?? '')
    .replace(/[\\;,]/g, '\\$&')
    .replace(/\r\n?|\n/g, '\\n')
    .replace(/\p{Cc}/gu, ' ');

const textLine = (name: string, text: string | null): string[] => (text === null ? [] : [`${name}:${escaped(text)}`]);

/** A day starts at the sender's midnight. Adding this gives its date in UTC, for the zones from -10 to +13. */
const midnightShiftMs = 13 * 3_600_000;

function timeLine(name: string, time: Date | null, isDay: boolean): string[] {
  if (time === null) return [];
  const digits = new Date(time.getTime() + (isDay ? midnightShiftMs : 0)).toISOString().replace(/[-:]|\.\d+/g, '');
  return [isDay ? `${name};VALUE=DATE:${digits.slice(0, 8)}` : `${name}:${digits}`];
}

function personLine(name: string, person: EmailAddress | null): string[] {
  if (person === null) return [];
  const address = person.email === '' ? 'invalid:nomail' : `mailto:${person.email}`;
  return [`${name}${person.name === null ? '' : `;CN=${quotedParameter(person.name)}`}:${address}`];
}

function calendarOf(properties: Properties, method: string, component: string, lines: readonly string[]): Entity {
  const text = writeLines([
    ...['BEGIN:VCALENDAR', 'PRODID:-//Ringpost//TNEF//EN', 'VERSION:2.0', `METHOD:${method}`, `BEGIN:${component}`],
    ...textLine('UID', uidOf(properties)),
    ...timeLine('DTSTAMP', properties.time(ids.sentAt) ?? new Date(0), false),
    ...textLine('SUMMARY', properties.text(ids.subject) ?? properties.text(ids.topic)),
    ...lines,
    ...[`END:${component}`, 'END:VCALENDAR'],
  ]);
  return textLeaf(`calendar; method=${method}`, text);
}

/** [MS-OXCICAL]: the id may wrap the UID of another calendar. Otherwise it counts without the date of the occurrence. */
function uidOf(properties: Properties): string | null {
  const id = properties.bytes(named.globalId)?.subarray(0, 1_024);
  if (id === undefined || id.length < 40) return properties.bytes(ids.searchKey)?.toString('hex', 0, 64) ?? null;
  if (id.toString('latin1', 40, 48) === 'vCal-Uid') return id.toString('utf8', 52).replaceAll('\0', '');
  return Buffer.from(id).fill(0, 16, 20).toString('hex').toUpperCase();
}

/** By the end of the message class, in its current and its old form. */
const methods: readonly (readonly [kind: RegExp, method: string, answer?: string])[] = [
  [/request$|mtgreq$/, 'REQUEST'],
  [/canceled$|mtgcncl$/, 'CANCEL'],
  [/resp\.pos$|mtgrespp$/, 'REPLY', 'ACCEPTED'],
  [/resp\.neg$|mtgrespn$/, 'REPLY', 'DECLINED'],
  [/resp\.tent$|mtgrespa$/, 'REPLY', 'TENTATIVE'],
];

/** A series gets its first occurrence, and Outlook's own words for how it repeats. */
function meetingOf(message: TnefMessage, kind: string, from: EmailAddress | null): Entity {
  const { properties } = message;
  const [, method = 'PUBLISH', answer] = methods.find(([pattern]) => pattern.test(kind)) ?? [];
  const isAllDay = Boolean(properties.bytes(named.isAllDay)?.[0]);
  const written = authorOf(message);
  const author = written?.email || method === 'PUBLISH' || !isAddress(from?.email) ? written : from;
  const guests = answer ? [] : [...recipientsOf(message, 'to'), ...recipientsOf(message, 'cc')];

  return calendarOf(properties, method, 'VEVENT', [
    `SEQUENCE:${properties.number(named.sequence) ?? 0}`,
    ...timeLine('DTSTART', properties.time(named.startsAt) ?? properties.time(ids.startsAt), isAllDay),
    ...timeLine('DTEND', properties.time(named.endsAt) ?? properties.time(ids.endsAt), isAllDay),
    ...timeLine('RECURRENCE-ID', properties.time(named.replacedStart), isAllDay),
    ...textLine('LOCATION', properties.text(named.place) ?? properties.text(named.requestedPlace)),
    ...textLine('DESCRIPTION', properties.text(named.recurrenceText)),
    ...personLine(answer ? `ATTENDEE;PARTSTAT=${answer}` : 'ORGANIZER', author),
    ...guests.flatMap((guest) => personLine('ATTENDEE', guest)),
  ]);
}

const taskOf = (properties: Properties): Entity =>
  calendarOf(properties, 'PUBLISH', 'VTODO', [
    ...timeLine('DTSTART', properties.time(named.taskStart), true),
    ...timeLine('DUE', properties.time(named.taskDue), true),
  ]);

/** The lines of a vCard (RFC 2426), with the property for each component. */
const contactLines: readonly (readonly [name: string, ...components: (PropertyKey | null)[]])[] = [
  ['FN', ids.displayName],
  ['N', 0x3a11, 0x3a06, 0x3a44, 0x3a45, 0x3a05],
  ['ORG', 0x3a16, 0x3a18],
  ['TITLE', 0x3a17],
  ['EMAIL', '62004:8083'],
  ['EMAIL', '62004:8093'],
  ['EMAIL', '62004:80a3'],
  ['TEL;TYPE=WORK', 0x3a08],
  ['TEL;TYPE=HOME', 0x3a09],
  ['TEL;TYPE=CELL', 0x3a1c],
  ['TEL;TYPE=FAX', 0x3a24],
  ['ADR', 0x3a2b, null, 0x3a29, 0x3a27, 0x3a28, 0x3a2a, 0x3a26],
  ['URL', 0x3a51],
];

function contactOf(properties: Properties): Entity {
  const lines = contactLines.flatMap(([name, ...components]) => {
    const values = components.map((key) => (key === null ? '' : escaped(properties.text(key))));
    return values.some(Boolean) ? `${name}:${values.join(';')}` : [];
  });
  return textLeaf('vcard', writeLines(['BEGIN:VCARD', 'VERSION:3.0', ...lines, 'END:VCARD']));
}

/** Each member is a one-off entry id of [MS-OXCDATA]: 24 bytes that end in flags, then a name, an address type and an address. */
function membersOf({ properties, codePage }: TnefMessage): Entity {
  const lines = properties.list(named.members).map((entry) => {
    const isUnicode = (entry[23] ?? 0) >= 0x80;
    const text = isUnicode ? entry.toString('utf16le', 24) : codePageText(entry.subarray(24), codePage);
    const [name, , address = ''] = text.split('\0', 3);
    return `${name} <${address}>\r\n`;
  });
  return textLeaf('plain', lines.join(''));
}
