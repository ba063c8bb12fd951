/**
 * Applies a user's change to the stored version of an event, for one occurrence, the following or all. Lines that the change does
 * not concern stay as they are. Nothing here has side effects.
 */
import { isDeepStrictEqual } from 'node:util';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { type OperationError, refused } from '../../../../runtime/base/errors.ts';
import {
  addressOf,
  answered,
  attendeeOf,
  having,
  type Key,
  Meeting,
  mapPeople,
  unanswered,
  withAnswer,
  withLine,
} from '../../../delivery/scheduling/meeting.ts';
import type { MeetingChange } from '../../../delivery/scheduling/message.ts';
import { type Component, linesOf, propertiesOf } from '../../../mail/calendar/content-lines.ts';
import {
  escaped,
  newProperty,
  overrideOf,
  withAdded,
  withoutOccurrence,
  withProperty,
} from '../../../mail/calendar/edit.ts';
import { isParked } from '../../../directory/address/protocol.ts';
import { allTime, eachOccurrence, type Occurrence, occurrencesOf } from '../../../mail/calendar/occurrences.ts';
import { membersOf, Series } from '../../../mail/calendar/series.ts';
import { utcText } from '../../../mail/calendar/values.ts';
import { withZonesDefined } from '../../../mail/calendar/zone-definitions.ts';
import type { User } from '../../../user-data/collection-access/people.ts';
import { attachmentsIn, requireNoFileInSeries, withAttachments } from './attachments.ts';
import {
  deliveryOf,
  fieldsOf,
  isUntold,
  type SimpleField,
  simpleFields,
  withGuests,
  withReminders,
  withUid,
} from './event-fields.ts';
import { emptyCalendar, momentAt, spanOf, withSpan } from './event-times.ts';
import {
  type Edited,
  hasOccurrence,
  keyIn,
  mapParts,
  occurrenceIn,
  shifted,
  split,
  tooComplex,
  withOwnPart,
  withRepetition,
  withShortCount,
} from './series-edit.ts';
import type { Answer, Conflict, EventFields, EventTime, Scope } from './shapes.ts';

/** The owner of the calendar, and their part in the meeting. */
export interface Editor {
  readonly owner: Pick<User, 'address' | 'displayName'>;
  readonly role: Pick<MeetingChange, 'role' | 'sender'> | null;
  readonly nowMs: number;
}

export interface Selection extends Edited {
  readonly scope: Scope;
}

export interface Patch {
  readonly fields: Partial<EventFields>;
  readonly base: Partial<EventFields>;
}

export interface Updated extends Edited {
  /** The earlier occurrences, if the series was split. `meeting` then has a new UID. */
  readonly head?: Meeting;
  readonly conflicts: readonly Conflict[];
}

const listFields: readonly string[] = ['guests', 'rooms', 'reminders', 'attachments'];
const personalFields: readonly string[] = ['reminders', 'isPrivate', 'isBusy'];
/** The occurrences that one change of a guest may give components of their own. */
const separatedMax = 400;

export const noSuchEvent = (): OperationError =>
  refused('noSuchItem', {
    problem: 'The event has been removed or moved in the meantime.',
    fix: 'look for it in the calendar, or create it again.',
  });

const organiserOnly = (field: string): OperationError =>
  refused('organiserOnly', {
    problem: `Only the organiser can change the ${field} of this meeting.`,
    fix: 'ask the organiser.',
  });

/** Also finds an occurrence whose series another device has moved within the day. For `all`, any occurrence will do. */
function selected({ meeting, key, scope }: Selection): Occurrence {
  let found = occurrenceIn(meeting, key);
  if (found === null && key !== null && !meeting.excluded.has(key)) {
    const { occurrences } = occurrencesOf(meeting.calendar, { startMs: key - dayMs / 2, endMs: key + dayMs / 2 });
    const near = occurrences.filter((each) => Math.abs((keyIn(each) ?? each.startMs) - key) < dayMs / 2);
    if (near.length === 1) found = near[0]!;
  }

  found ??= scope === 'all' ? occurrenceIn(meeting, null) : null;
  if (found === null) throw noSuchEvent();
  return found;
}

/** Renews the time stamps of the parts that have changed. Scheduling raises SEQUENCE. A guest leaves the organiser's DTSTAMP. */
export function stamped(before: Meeting, after: Meeting, { role, nowMs }: Editor): Meeting {
  const known = new Set(membersOf(before.calendar).map((part) => linesOf(part).join('\n')));
  const names = role?.role === 'attendee' ? ['LAST-MODIFIED'] : ['DTSTAMP', 'LAST-MODIFIED'];
  return mapParts(after, (part) =>
    known.has(linesOf(part).join('\n'))
      ? part
      : names.reduce((each, name) => withLine(each, name, utcText(nowMs)), part),
  );
}

const withZoneDefined = (meeting: Meeting, name: string | null | undefined): Meeting =>
  name ? new Meeting(withZonesDefined(meeting.calendar)) : meeting;

function withOrganiser(meeting: Meeting, { owner }: Editor): Meeting {
  const lineOf = (name: string, parameters = {}) =>
    having(newProperty(name, `mailto:${owner.address}`, parameters), 'CN', owner.displayName);
  const chair = lineOf('ATTENDEE', { ROLE: 'CHAIR', PARTSTAT: 'ACCEPTED' });
  return mapParts(meeting, (part) => {
    const organised = withProperty(part, lineOf('ORGANIZER'));
    return attendeeOf(part, owner.address)
      ? withAnswer(organised, owner.address, 'ACCEPTED')
      : withAdded(organised, chair);
  });
}

/** Has the guest's answers sent for all parts, also those that have not changed (RFC 6638 §7.2). */
export const withForcedReply = (meeting: Meeting): Meeting =>
  mapParts(meeting, (part) => mapPeople(part, 'ORGANIZER', (line) => having(line, 'SCHEDULE-FORCE-SEND', 'REPLY')));

/** Returns the occurrences from a key on, or else those before it if they are fewer. */
function sideOf({ series }: Meeting, key: number): { occurrences: Occurrence[]; isEarlier: boolean } {
  const earlier: Occurrence[] = [];
  const later: Occurrence[] = [];
  for (const each of eachOccurrence(series, allTime, null)) {
    if (each === null) throw tooComplex();
    (keyIn(each)! < key ? earlier : later).push(each);
    if (later.length > separatedMax + series.overrides.size) break;
  }

  const isEarlier = earlier.length === 0 || later.length > Math.min(separatedMax, Math.max(earlier.length, 60));
  if (isEarlier && earlier.length > separatedMax) throw tooComplex();
  return { occurrences: isEarlier ? earlier : later, isEarlier };
}

/** Changes the parts within a scope, without splitting the series: a guest cannot do that. */
function changeParts(
  meeting: Meeting,
  occurrence: Occurrence,
  scope: Scope,
  change: (part: Component, key: Key) => Component,
): Meeting {
  const own = keyIn(occurrence);
  if (own === null || scope === 'all') return mapParts(meeting, change);
  if (scope === 'this') {
    if (isDeepStrictEqual(linesOf(change(occurrence.component, own)), linesOf(occurrence.component))) return meeting;
    return mapParts(withOwnPart(meeting, occurrence), (part, key) => (key === own ? change(part, key) : part));
  }

  const { calendar, series, parts } = meeting;
  const { occurrences, isEarlier } = sideOf(meeting, own);
  const added = occurrences.filter((each) => !parts.has(keyIn(each))).map((each) => overrideOf(series, each));
  const separated = new Meeting({ ...calendar, components: [...calendar.components, ...added] });
  return mapParts(separated, (part, key) => ((key === null ? isEarlier : key >= own) ? change(part, key) : part));
}

const momentsOf = ({ start, end, timeZone, isAllDay }: EventTime) =>
  [start, end].map((text) => momentAt(text, timeZone, isAllDay));

/** Returns the fields that the user has changed, and those of them that another device has given a third value. */
function compare(current: EventFields, { fields, base }: Patch) {
  const changed: Record<string, unknown> = {};
  const conflicts: Conflict[] = [];
  for (const [field, mine] of Object.entries(fields) as [keyof EventFields, unknown][]) {
    const comparable = (value: unknown): unknown => (field === 'time' ? momentsOf(value as EventTime) : value);
    const isSame = (a: unknown, b: unknown): boolean => isDeepStrictEqual(comparable(a), comparable(b));
    const theirs = current[field];
    const seen = base[field] === undefined ? theirs : base[field];
    if (isSame(mine, seen) || (isSame(mine, theirs) && !(field in simpleFields))) continue;

    changed[field] = mine;
    if (!listFields.includes(field) && !isSame(seen, theirs) && !isSame(mine, theirs))
      conflicts.push({ field, mine, theirs } as Conflict);
  }
  return { changed: changed as Partial<EventFields>, conflicts };
}

/** Writes all fields but the time and the repetition. An occurrence that has its own value for a field keeps it. */
function withFields(
  meeting: Meeting,
  occurrence: Occurrence,
  scope: Scope,
  fields: Partial<EventFields>,
  base: EventFields,
  editor: Editor,
): Meeting {
  const model = meeting.series.master ?? occurrence.component;
  let next = changeParts(meeting, occurrence, scope, (former, key) => {
    const isChosen = key === keyIn(occurrence) || former === occurrence.component;
    let part = former;
    for (const [name, field] of Object.entries<SimpleField<unknown>>(simpleFields)) {
      const value = fields[name as keyof EventFields];
      if (value === undefined || value === field.read(part)) continue;
      if (isChosen || field.read(part) === field.read(model)) part = field.write(part, value);
    }

    if (fields.attachments) part = withAttachments(part, base.attachments ?? [], fields.attachments);
    if (fields.guests) part = withGuests(part, base.guests, fields.guests, false);
    if (fields.rooms) part = withGuests(part, base.rooms, fields.rooms, true);
    return fields.reminders ? withReminders(part, base.reminders, fields.reminders, editor.owner.address) : part;
  });

  if (fields.isPrivate !== undefined)
    next = mapParts(next, (part) => withLine(part, 'CLASS', fields.isPrivate ? 'PRIVATE' : 'PUBLIC'));
  if (editor.role !== null || [...next.attendees.keys()].every((each) => meeting.attendees.has(each))) return next;
  if (meeting.organiser !== '' && meeting.attendees.size > 0) throw organiserOnly('guests');
  return withOrganiser(next, editor);
}

function withTimes({ meeting, key, scope }: Selection, { time, repetition }: Partial<EventFields>): Edited {
  const { series } = meeting;
  const replacesRule = repetition !== undefined && repetition !== 'notUnderstood';
  if (replacesRule && key !== null && scope === 'this')
    throw refused('invalidScope', {
      problem: 'One occurrence cannot have its own repetition.',
      fix: 'change the following or all occurrences.',
    });

  let edited: Edited = { meeting, key };
  if (time !== undefined) {
    const occurrence = selected({ meeting, key, scope });
    const span = spanOf(series, time, occurrence.start);
    const isSingle =
      key === null ? fieldsOf(meeting, occurrence).repetition === null : scope === 'this' || !series.master;
    edited = isSingle
      ? { meeting: changeParts(meeting, occurrence, 'this', (part) => withSpan(series, part, span)), key }
      : shifted(meeting, occurrence, span, replacesRule);
  }
  if (replacesRule) edited = withRepetition(edited, repetition);
  return { ...edited, meeting: withZoneDefined(edited.meeting, time?.timeZone) };
}

/** The guests get the later part of a split series as a new meeting. */
const asNewSeries = (tail: Meeting, uid: string, { role }: Editor): Meeting =>
  mapParts(tail, (part) =>
    mapPeople(withUid(part, uid), 'ATTENDEE', (line, address) => {
      if (role === null || address === role.sender) return line;
      // Without RSVP, Outlook sends no answer.
      return answered(having(having(line, 'SCHEDULE-STATUS', ''), 'RSVP', 'TRUE'), unanswered);
    }),
  );

/** @param tail the UID for the following occurrences, and whether they are split off even without a change */
export function updateEvent(
  selection: Selection,
  patch: Patch,
  editor: Editor,
  tail: { readonly uid: string; readonly isNeeded: boolean },
): Updated {
  const stored = selection.meeting;
  const occurrence = selected(selection);
  const key = keyIn(occurrence);
  const current = fieldsOf(stored, occurrence);
  const { changed, conflicts } = compare(current, patch);
  const names = Object.keys(changed);
  if (conflicts.length > 0 || (names.length === 0 && !tail.isNeeded)) return { meeting: stored, key, conflicts };

  const isGuest = editor.role?.role === 'attendee';
  const shared = names.find((name) => !personalFields.includes(name));
  if (isGuest && shared !== undefined) throw organiserOnly(shared);

  const splits = selection.scope === 'following' && !isGuest;
  const halves = splits && key !== null ? split(stored, key) : null;
  const scope = splits ? 'all' : selection.scope;
  const meeting = halves ? asNewSeries(halves.tail, tail.uid, editor) : stored;
  let fields = changed;
  if (halves && typeof changed.repetition === 'object' && changed.repetition?.count)
    fields = {
      ...changed,
      repetition: { ...changed.repetition, count: Math.max(1, changed.repetition.count - halves.headCount) },
    };

  const written = withFields(
    meeting,
    selected({ meeting, key, scope }),
    scope,
    fields,
    { ...current, ...patch.base },
    editor,
  );
  const edited = withTimes({ meeting: written, key, scope }, fields);
  if (fields.attachments)
    requireNoFileInSeries(
      edited.meeting.series.master,
      stored.series.master ? attachmentsIn(stored.series.master) : [],
    );

  const isAnnounced = edited.meeting.attendees.size > 0 && (fields.repetition ?? fields.guests) !== undefined;
  return {
    meeting: stamped(stored, isAnnounced ? withShortCount(edited.meeting) : edited.meeting, editor),
    key: edited.key,
    conflicts,
    ...(halves && { head: stamped(stored, halves.head, editor) }),
  };
}

export function newEvent(
  uid: string,
  { time, ...fields }: Partial<EventFields> & { time: EventTime },
  editor: Editor,
): Edited {
  const series = new Series(emptyCalendar);
  const stamps = ['DTSTAMP', 'CREATED'].map((name) => newProperty(name, utcText(editor.nowMs)));
  const event = { name: 'VEVENT', properties: [newProperty('UID', escaped(uid)), ...stamps], components: [] };
  const bare = new Meeting({
    name: 'VCALENDAR',
    properties: [newProperty('VERSION', '2.0'), newProperty('PRODID', '-//Ringpost//Calendar//EN')],
    components: [withSpan(series, event, spanOf(series, time))],
  });

  const meeting = withZoneDefined(bare, time.timeZone);
  return updateEvent({ meeting, key: null, scope: 'all' }, { fields, base: {} }, editor, { uid, isNeeded: false });
}

/** Has the invitation sent to the guests who lack it (RFC 6638 §7.2). An event without an organiser gets the owner as one. */
export function inviteAgain(meeting: Meeting, editor: Editor, uninformed: readonly string[]): Meeting {
  const isOwn = editor.role?.role === 'organiser';
  if (!isOwn && meeting.organiser !== '') throw organiserOnly('guests');

  const lacking = new Set(
    [...meeting.parts.values()]
      .flatMap((part) => propertiesOf(part, 'ATTENDEE'))
      .filter(
        (line) => isUntold(meeting, line) || deliveryOf(line) === 'failed' || uninformed.includes(addressOf(line)),
      )
      .map(addressOf)
      .filter((address) => !isParked(address)),
  );
  for (const address of ['', meeting.organiser]) lacking.delete(address);
  if (lacking.size === 0) return meeting;

  return mapParts(isOwn ? meeting : withOrganiser(meeting, editor), (part) =>
    mapPeople(part, 'ATTENDEE', (line, address) =>
      lacking.has(address) ? having(having(line, 'SCHEDULE-AGENT', ''), 'SCHEDULE-FORCE-SEND', 'REQUEST') : line,
    ),
  );
}

/** Returns the owner's address among the guests. @throws {OperationError} `notInvited` */
export function requireGuest({ role }: Editor): string {
  if (role?.role === 'attendee') return role.sender;
  throw refused('notInvited', {
    problem: 'The owner of this calendar is not a guest of the event.',
    fix: 'ask the organiser for an invitation.',
  });
}

export function answerEvent(selection: Selection, answer: Answer, editor: Editor): Meeting {
  const { meeting, scope } = selection;
  const own = requireGuest(editor);
  const next = changeParts(meeting, selected(selection), scope, (part) => withAnswer(part, own, answer.toUpperCase()));
  if (next.text === meeting.text) return meeting;

  // The organiser would take an answer for the master as one for the earlier occurrences too.
  const needsAll = scope === 'following' && next.series.master !== meeting.series.master;
  return stamped(meeting, needsAll ? withForcedReply(next) : next, editor);
}

/** Returns null if no occurrence remains. A guest cannot end a long series, and declines the following occurrences instead. */
export function removeFromEvent(selection: Selection, editor: Editor): Meeting | null {
  const { meeting, key, scope } = selection;
  if (scope === 'all' || key === null) return null;
  if (occurrenceIn(meeting, key) === null) throw noSuchEvent();

  let rest: Meeting | undefined;
  if (scope === 'this') rest = new Meeting(withoutOccurrence(meeting.calendar, key));
  else if (editor.role?.role !== 'attendee') rest = split(meeting, key)?.head;
  else {
    const { occurrences, isEarlier } = sideOf(meeting, key);
    if (isEarlier) return occurrences.length === 0 ? null : answerEvent(selection, 'declined', editor);
    rest = meeting.without(occurrences.map(keyIn));
  }
  return rest && hasOccurrence(rest) ? stamped(meeting, rest, editor) : null;
}
