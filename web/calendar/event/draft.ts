/** The state of the editor. The tab's storage holds it until it is saved or discarded, so it survives a reload and a new sign-in. */
import type { CollectionInfo, EventDetails, EventFields, Guest } from '../../../actors/edge/jmap/calendar/shapes.ts';
import { addressKey, isValidAddress, parseAddresses } from '../../mail/write/addresses.ts';
import { eventWords as words } from '../words/event.ts';
import { isBackwards, nextHour, withWallTimes } from './times.ts';

export interface Draft {
  /** Null for a new event. */
  readonly event: EventDetails | null;
  /** The UID that a new event gets. */
  readonly uid: string;
  readonly collectionId: string;
  /** The fields when the editor opened. */
  readonly base: EventFields;
  readonly fields: EventFields;
  /** The text in the field for guests. */
  readonly typed: string;
  readonly sendsNoMail?: boolean;
  /** An earlier request may have created the event, although its response was lost. */
  readonly mayExist: boolean;
}

export interface FieldsProps {
  readonly fields: EventFields;
  readonly change: (changed: Partial<EventFields>) => void;
}

const blank: Omit<EventFields, 'time'> = {
  title: '',
  place: '',
  description: '',
  link: '',
  attachments: [],
  guests: [],
  rooms: [],
  reminders: [],
  isPrivate: false,
  isBusy: true,
  repetition: null,
};
const fieldNames = ['time', ...Object.keys(blank)] as (keyof EventFields)[];

export const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

/** Returns the values of `fields` that differ from those of `base`. */
export function changedFields(fields: Partial<EventFields>, base: Partial<EventFields>): Partial<EventFields> {
  return Object.fromEntries(
    fieldNames.filter((name) => !isSame(fields[name], base[name])).map((name) => [name, fields[name]]),
  );
}

export function draftOf(collectionId: string, given: Partial<EventFields>, event: EventDetails | null = null): Draft {
  const time = withWallTimes(given.time ?? nextHour());
  const fields = { ...blank, ...changedFields(given, {}), time };
  return { event, uid: crypto.randomUUID(), collectionId, base: fields, fields, typed: '', mayExist: false };
}

export function defaultRemindersFor(
  { collectionId, fields }: Pick<Draft, 'collectionId' | 'fields'>,
  calendars: readonly CollectionInfo[],
): EventFields['reminders'] {
  const defaults = calendars.find(({ id }) => id === collectionId)?.defaultReminders;
  return defaults?.[fields.time.isAllDay ? 'allDay' : 'timed'] ?? [];
}

/** Until the user changes them, the reminders of a new event follow its calendar and its kind of time. */
export function followingDefaults(before: Draft, after: Draft, calendars: readonly CollectionInfo[]): Draft {
  const former = defaultRemindersFor(before, calendars);
  const reminders = defaultRemindersFor(after, calendars);
  const follows = after.event === null && isSame(before.fields.reminders, former) && !isSame(former, reminders);
  return follows ? { ...after, fields: { ...after.fields, reminders } } : after;
}

/** Returns the fields for a new event. The copy of an invitation has no guests, so that it does not invite them a second time. */
export function copyOf(fields: EventFields, keepsGuests: boolean): EventFields {
  const invited = (people: readonly Guest[]): Guest[] =>
    keepsGuests ? people.map(({ name, email, isOptional = false }) => ({ name, email, isOptional })) : [];
  const repetition = fields.repetition === 'notUnderstood' ? null : fields.repetition;
  return { ...fields, guests: invited(fields.guests), rooms: invited(fields.rooms), repetition };
}

export const isMoved = ({ event, collectionId }: Draft): boolean =>
  event !== null && event.ref.collectionId !== collectionId;

export const isChanged = (draft: Draft): boolean =>
  draft.typed !== '' || isMoved(draft) || !isSame(draft.fields, draft.base);

/** Skips the organiser and those who are invited already. The address of a room books that room. */
export function withPeople(
  fields: EventFields,
  added: readonly Guest[],
  organiser: Guest,
  allRooms: readonly Guest[],
): EventFields {
  const guests = [...fields.guests];
  const rooms = [...fields.rooms];
  const known = new Set([organiser, ...guests, ...rooms].map(addressKey));
  for (const person of added) {
    if (known.has(addressKey(person))) continue;
    known.add(addressKey(person));

    const room = allRooms.find((each) => addressKey(each) === addressKey(person));
    if (room === undefined) guests.push(person);
    else rooms.push({ name: room.name, email: room.email });
  }
  return { ...fields, guests, rooms };
}

/** Returns null unless the text consists of complete addresses. */
export function peopleIn(text: string): Guest[] | null {
  const people = parseAddresses(text).map(({ name, email }) => ({ name: name ?? '', email }));
  return people.every(({ email }) => isValidAddress(email)) ? people : null;
}

export const addsFile = ({ event, fields, base }: Draft): boolean =>
  (fields.attachments ?? []).some(
    ({ data }) => data !== null && (event === null || !base.attachments?.some((each) => each.data === data)),
  );

/** Checks only what the user has changed, so that an odd event from another client can still be renamed. */
export function problemOf(draft: Draft): string | null {
  const { event, fields, base, typed } = draft;
  const { time, repetition } = event === null ? fields : changedFields(fields, base);
  const until = repetition === 'notUnderstood' ? null : repetition?.until;
  if (typed.trim() !== '') return words.guests.invalid(typed.trim());
  if (time && isBackwards(time)) return words.time.backwards;
  if (repetition && addsFile(draft)) return words.attachments.notInSeries;
  return event?.isRepeating !== true && until && until < fields.time.start.slice(0, 10)
    ? words.repetition.endsEarly
    : null;
}

const keyOf = (accountId: string): string => `ringpost.event.${accountId}`;

/** Serves while the browser refuses its storage. */
const inMemory = new Map<string, Draft | null>();

export function keepDraft(accountId: string, draft: Draft | null): void {
  inMemory.set(accountId, draft);
  try {
    sessionStorage.removeItem(keyOf(accountId));
    if (draft !== null) sessionStorage.setItem(keyOf(accountId), JSON.stringify(draft));
  } catch {
    // The editor still warns before the page is left.
  }
}

export function keptDraft(accountId: string): Draft | null {
  try {
    return inMemory.get(accountId) ?? JSON.parse(sessionStorage.getItem(keyOf(accountId)) ?? 'null');
  } catch {
    return null;
  }
}
