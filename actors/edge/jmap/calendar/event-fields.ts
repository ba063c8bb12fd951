/** Reads the fields of the editor from a VEVENT, and writes those that do not concern its time. A write keeps all other lines. */
import {
  addressOf,
  answerOf,
  attendeeOf,
  having,
  type Meeting,
  mapPeople,
  withLine,
} from '../../../delivery/scheduling/meeting.ts';
import { isRoomLine } from '../../../delivery/scheduling/room-requests.ts';
import { isParked } from '../../../directory/address/protocol.ts';
import { parseSender } from '../../../mail/address.ts';
import { isMarkedFree } from '../../../mail/calendar/busy.ts';
import {
  type Component,
  firstOf,
  type Property,
  parameterOf,
  propertiesOf,
  textOf,
} from '../../../mail/calendar/content-lines.ts';
import { escaped, newProperty, withAdded, withoutProperties, withValue } from '../../../mail/calendar/edit.ts';
import { personOf } from '../../../mail/calendar/invitation.ts';
import type { Occurrence } from '../../../mail/calendar/occurrences.ts';
import { isPrivate } from '../../../mail/calendar/privacy.ts';
import { alarmOf, reminderOf } from '../../../mail/calendar/reminders.ts';
import { descriptionOf } from '../../../mail/calendar/text.ts';
import { attachmentsIn } from './attachments.ts';
import { eventTimeOf } from './event-times.ts';
import { repetitionIn } from './repetition.ts';
import type { Answer, EventFields, Guest, Person, Reminder } from './shapes.ts';

export const answers = ['accepted', 'tentative', 'declined'] as const;
const outlookStatus = 'X-MICROSOFT-CDO-BUSYSTATUS';
const linkNames = ['URL', 'CONFERENCE', 'X-GOOGLE-CONFERENCE', 'X-MICROSOFT-SKYPETEAMSMEETINGURL'];

const linkNameOf = (part: Component): string => linkNames.find((name) => textOf(part, name) !== '') ?? 'URL';

/** Changes the first line of that name: others can be translations. '' removes it. */
function withFirst(part: Component, name: string, value: string): Component {
  const former = firstOf(part, name);
  const lines =
    value === '' ? [] : [former ? withValue(having(former, 'ALTREP', ''), value) : newProperty(name, value)];
  if (former === undefined) return withAdded(part, ...lines);
  return { ...part, properties: part.properties.flatMap((each) => (each === former ? lines : each)) };
}

/** Only Google writes HTML into DESCRIPTION. Any other text stays as it was typed. */
function descriptionIn(part: Component): string {
  const written = textOf(part, 'DESCRIPTION');
  if (written === '' ? !firstOf(part, 'X-ALT-DESC') : !textOf(part, 'UID').endsWith('@google.com')) return written;

  const { description, callDetails } = descriptionOf(part);
  return `${description}\n\n${callDetails}`.trim();
}

/** Under another UID, Google's HTML would count as typed text. So it moves to the line for HTML, and its text takes its place. */
export function withUid(part: Component, uid: string): Component {
  const renamed = withLine(part, 'UID', uid);
  const shown = descriptionIn(part);
  if (shown === descriptionIn(renamed)) return renamed;

  const written = firstOf(part, 'DESCRIPTION')!.value;
  const needsHtml = written.includes('<') && !firstOf(part, 'X-ALT-DESC');
  const plain = withFirst(renamed, 'DESCRIPTION', escaped(shown));
  return needsHtml ? withAdded(plain, newProperty('X-ALT-DESC', written, { FMTTYPE: 'text/html' })) : plain;
}

export interface SimpleField<Value> {
  read(part: Component): Value;
  write(part: Component, value: Value): Component;
}

/** A write also drops the lines in which other programs repeat the old value, because they would show those. */
export const simpleFields: {
  readonly [Name in 'title' | 'place' | 'description' | 'link' | 'isBusy']: SimpleField<EventFields[Name]>;
} = {
  title: {
    read: (part) => textOf(part, 'SUMMARY'),
    write: (part, text) => withFirst(part, 'SUMMARY', escaped(text)),
  },
  place: {
    read: (part) => textOf(part, 'LOCATION'),
    write: (part, text) => withFirst(withoutProperties(part, 'X-APPLE-STRUCTURED-LOCATION'), 'LOCATION', escaped(text)),
  },
  description: {
    read: descriptionIn,
    write: (part, text) => withFirst(withoutProperties(part, 'X-ALT-DESC'), 'DESCRIPTION', escaped(text)),
  },
  link: {
    read: (part) => textOf(part, linkNameOf(part)),
    write: (part, text) => withFirst(part, linkNameOf(part), text),
  },
  isBusy: {
    read: (part) => !isMarkedFree(part),
    write(part, isBusy) {
      const next = withLine(withoutProperties(part, outlookStatus), 'TRANSP', isBusy ? 'OPAQUE' : 'TRANSPARENT');
      return isBusy && isMarkedFree(next) ? withLine(next, outlookStatus, 'BUSY') : next;
    },
  },
};

export const personIn = (line: Property): Person => ({ email: addressOf(line), name: personOf(line)[0]?.name ?? '' });

export const shownAnswer = (attendee: Property | undefined): Answer | 'none' =>
  answers.find((each) => each.toUpperCase() === answerOf(attendee)) ?? 'none';

/** RFC 6638 §3.2.9 */
export function deliveryOf(person: Property | undefined): 'failed' | 'held' | 'sent' | 'none' {
  const status = parameterOf(person, 'SCHEDULE-STATUS');
  if (/^[35]/.test(status)) return 'failed';
  return status === '' ? 'none' : status.startsWith('1.0') ? 'held' : 'sent';
}

/** A client that names itself as the agent mails its own invitations, but only if the meeting has an organiser. */
export const isUntold = ({ organiser }: Meeting, attendee: Property | undefined): boolean =>
  deliveryOf(attendee) === 'none' &&
  shownAnswer(attendee) === 'none' &&
  (organiser === '' || parameterOf(attendee, 'SCHEDULE-AGENT').toUpperCase() !== 'CLIENT');

export function guestsIn(part: Component, organiser: string, areRooms: boolean): Guest[] {
  return propertiesOf(part, 'ATTENDEE')
    .filter((line) => !['', organiser].includes(addressOf(line)))
    .filter((line) => isRoomLine(line) === areRooms)
    .map((line) => ({
      ...personIn(line),
      isOptional: /^OPT-/i.test(parameterOf(line, 'ROLE')),
      answer: shownAnswer(line),
      isUnreachable: deliveryOf(line) === 'failed' || (!areRooms && isParked(addressOf(line))),
      ...(deliveryOf(line) === 'held' && { isHeld: true }),
    }));
}

/** Applies the difference between two lists, so that guests whom another device has added or removed stay so. */
export function withGuests(
  part: Component,
  base: readonly Guest[],
  mine: readonly Guest[],
  areRooms: boolean,
): Component {
  const byAddress = (guests: readonly Guest[]) =>
    new Map(guests.map((each) => [parseSender(each.email).normalised, each]));
  const roleOf = (guest: Guest | undefined): string => (guest?.isOptional ? 'OPT-PARTICIPANT' : 'REQ-PARTICIPANT');
  const before = byAddress(base);
  const after = byAddress(mine);

  const kept = mapPeople(part, 'ATTENDEE', (line, address) => {
    if (!after.has(address)) return before.has(address) ? null : line;
    const role = roleOf(after.get(address));
    return role === roleOf(before.get(address)) ? line : having(line, 'ROLE', role);
  });
  const added = [...after]
    .filter(([address]) => !before.has(address) && !attendeeOf(part, address))
    .map(([address, guest]) =>
      newProperty('ATTENDEE', `mailto:${address}`, {
        ...(guest.name !== '' && { CN: guest.name }),
        ...(areRooms && { CUTYPE: 'ROOM' }),
        ROLE: roleOf(guest),
        PARTSTAT: 'NEEDS-ACTION',
        RSVP: 'TRUE',
      }),
    );
  return withAdded(kept, ...added);
}

/** Applies the difference between two lists, like `withGuests`. */
export function withReminders(
  part: Component,
  base: readonly Reminder[],
  mine: readonly Reminder[],
  address: string,
): Component {
  const idOf = (reminder: Reminder | null): string => `${reminder?.by} ${reminder?.minutesBefore}`;
  const before = new Set(base.map(idOf));
  const after = new Map(mine.map((each) => [idOf(each), each]));
  const stored = part.components.map((each) => idOf(reminderOf(each)));

  const kept = part.components.filter((_, at) => after.has(stored[at]!) || !before.has(stored[at]!));
  const added = [...after].filter(([id]) => !before.has(id) && !stored.includes(id));
  return { ...part, components: [...kept, ...added.map(([, each]) => alarmOf(each, address))] };
}

export function fieldsOf({ calendar, series, organiser }: Meeting, occurrence: Occurrence): EventFields {
  const part = occurrence.component;
  return {
    title: simpleFields.title.read(series.titled(part)),
    time: eventTimeOf(occurrence),
    place: simpleFields.place.read(part),
    description: simpleFields.description.read(part),
    link: simpleFields.link.read(part),
    attachments: attachmentsIn(part),
    guests: guestsIn(part, organiser, false),
    rooms: guestsIn(part, organiser, true),
    reminders: part.components.flatMap((each) => reminderOf(each) ?? []),
    isPrivate: isPrivate(calendar),
    isBusy: simpleFields.isBusy.read(part),
    repetition: repetitionIn(series),
  };
}
