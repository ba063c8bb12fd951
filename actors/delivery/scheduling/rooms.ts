/**
 * Decides whether a room takes a booking. The caller writes it with the returned `ifState`, so two bookings never pass on the same
 * reading of the calendar. A series that cannot be expanded never counts as free.
 */
import { dayMs, minuteMs } from '../../../runtime/base/durations.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { pagesOf } from '../../../runtime/base/pages.ts';
import { pacer } from '../../../runtime/threads/pacer.ts';
import { english, type Phrases, phrasesFor } from '../../base/notice-language.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import type { Room } from '../../directory/collection-directory/protocol.ts';
import { busyOccurrencesOf, type IsOwner, ownerZoneName } from '../../mail/calendar/busy.ts';
import { type Component, calendarBytesMax, parameterOf, textOf } from '../../mail/calendar/content-lines.ts';
import { escaped, serialise, withoutProperties } from '../../mail/calendar/edit.ts';
import type { TimeRange } from '../../mail/calendar/item-facts.ts';
import { allTime, type FloatingZone, type Occurrence } from '../../mail/calendar/occurrences.ts';
import { keyOf } from '../../mail/calendar/series.ts';
import { ownerFinder, zoneOfUser } from '../../user-data/collection-access/free-busy.ts';
import { isInbox, storedHomeOf } from '../../user-data/collection-access/home.ts';
import { mayBook } from '../../user-data/collection-access/membership.ts';
import { accountAt, type User } from '../../user-data/collection-access/people.ts';
import { type CollectionName, collectionsOf } from '../../user-data/collections/protocol.ts';
import { attendeeOf, hasMoved, type Key, Meeting, withAnswer, withLine } from './meeting.ts';
import type { SchedulingContext } from './message.ts';
import { checkedItem } from './stored.ts';

/** The items that a booking replaces. */
type Replaced = readonly { readonly collection: CollectionName; readonly name: string }[];

interface Booking {
  readonly account: User;
  readonly room: Room;
  readonly booker: AccountFacts;
  /** The user who has written to the booker's calendar. Never take it from SENT-BY, which a client can set. */
  readonly sentBy: string | undefined;
  /** The room's address in the meeting. */
  readonly own: string;
  readonly stored: Meeting;
  readonly wanted: Meeting;
  readonly replaced: Replaced;
}

interface Request {
  /** The meeting as the room would store it. */
  readonly wanted: Meeting;
  /** Its occurrences that can still collide. Null if there are too many. */
  readonly times: readonly Occurrence[] | null;
  /** Those of them whose time the room holds already. */
  readonly held: ReadonlySet<Occurrence>;
}

interface Decision {
  /** The occurrences that the room holds from now on. */
  readonly booked: Meeting;
  /** All parts, each with the room's answer. */
  readonly answers: Meeting;
  /** Set if it declines any. */
  readonly reason: string | undefined;
  readonly ifState: string;
}

/** The occurrences that collide with other bookings. Null stands for unknown ones. */
type Clashes = (Occurrence | null)[];

/** A parameter of the room's ATTENDEE line. With the value TRUE, the organiser agrees to a series with gaps. */
export const freeDatesParameter = 'X-RINGPOST-FREE-DATES';

/** Two series without an end are compared for this long. */
const horizonMs = 5 * 366 * dayMs;
/** The occurrences that one decision answers one by one. Each becomes an override in the organiser's copy. */
const separateAnswersMax = 100;
const namedDatesMax = 10;

/** Null if there are too many. */
function busyTimes(
  { calendar }: Meeting,
  { startMs, endMs }: TimeRange,
  zone: FloatingZone,
  isOwner?: IsOwner,
): Occurrence[] | null {
  const range = { startMs, endMs: endMs === Infinity ? startMs + horizonMs : endMs };
  return busyOccurrencesOf(calendar, range, zone, isOwner);
}

const keyOfOccurrence = ({ recurrenceId }: Occurrence): Key => recurrenceId && keyOf(recurrenceId);
const ownerZoneOf = ({ calendar }: Meeting): FloatingZone => textOf(calendar, ownerZoneName) || null;
const startsOf = ({ series, parts }: Meeting) => [...parts.values()].flatMap((part) => series.startOf(part) ?? []);

export const takesFreeDates = (part: Component | undefined, room: string): boolean =>
  parameterOf(attendeeOf(part, room), freeDatesParameter).toUpperCase() === 'TRUE';

/** A meeting takes its room even if it leaves its guests free. */
export const asBooking = (meeting: Meeting, room: string): Meeting =>
  meeting.map((part) => {
    const accepted = withoutProperties(withAnswer(part, room, 'ACCEPTED'), 'X-MICROSOFT-CDO-INTENDEDSTATUS');
    return withLine(accepted, 'TRANSP', 'OPAQUE');
  });

/** The past of a running series is left out, because it can no longer collide. */
export function rangeOf(wanted: Meeting, nowMs: number): TimeRange {
  const { startMs, endMs } = checkedItem(wanted.text, 'calendar').facts.span ?? allTime;
  return { startMs: endMs > nowMs ? Math.max(startMs, nowMs - 2 * dayMs) : startMs, endMs };
}

export function collisions(wanted: Meeting, other: Meeting, range: TimeRange, isOwner?: IsOwner): Clashes {
  // Both are read in one zone, so that all-day bookings of adjacent days never overlap.
  const zones = [wanted, other].flatMap(startsOf).flatMap(({ zone }) => zone ?? []);
  const zone = ownerZoneOf(wanted) ?? ownerZoneOf(other) ?? zones[0] ?? null;
  const own = busyTimes(wanted, range, zone);
  const taken = own?.length === 0 ? [] : busyTimes(other, range, zone, isOwner);
  if (own === null || taken === null) return [null];

  // Both are ordered by start.
  let at = 0;
  const collides = ({ startMs, endMs }: Occurrence): boolean => {
    while (at < taken.length && taken[at]!.endMs <= startMs) at++;
    return at < taken.length && taken[at]!.startMs < endMs;
  };
  return own.filter(collides);
}

async function conflictsOf(
  context: SchedulingContext,
  account: User,
  wanted: Meeting,
  replaced: Replaced,
): Promise<{ clashes: Clashes; ifState: string }> {
  const { core, options, clock } = context;
  const { state, collections } = await storedHomeOf(context, account);
  const range = rangeOf(wanted, clock.nowMs());
  const takeTurn = pacer(clock, account.accountId);
  const findOwner = ownerFinder(context, account);
  const clashes = new Map<Key | undefined, Occurrence | null>();

  for (const { type, name } of collections.filter((each) => each.type === 'calendar' && !isInbox(each))) {
    const query = { kind: 'list', viewer: 'owner', collection: { type, name }, range, withText: true } as const;
    const read = (after: string | null) => core.query(collectionsOf(account.mailboxId), { ...query, after }, options);
    for await (const { items } of pagesOf(read)) {
      for (const item of items) {
        if (replaced.some((each) => each.collection.name === name && each.name === item.name)) continue;

        const span = item.facts.span ?? allTime;
        const common = { startMs: Math.max(range.startMs, span.startMs), endMs: Math.min(range.endMs, span.endMs) };
        const other = Meeting.of(item.text);
        for (const each of collisions(wanted, other, common, await findOwner(other.calendar)))
          clashes.set(each ? keyOfOccurrence(each) : undefined, each);
        // Two long series take a while, and the thread serves other requests too.
        await takeTurn();
      }
    }
  }
  return { clashes: [...clashes.values()], ifState: state };
}

/** Checks a direct write to a room's calendar, to which its policy does not apply. @throws {OperationError} `roomTaken` */
export async function requireFreeRoom(
  context: SchedulingContext,
  account: User,
  bookings: readonly Meeting[],
  replaced: Replaced,
): Promise<{ ifState?: string }> {
  const condition: { ifState?: string } = {};
  for (const [at, wanted] of bookings.entries()) {
    const { clashes, ifState } = await conflictsOf(context, account, wanted, replaced);
    const collides = (other: Meeting): boolean =>
      collisions(wanted, other, rangeOf(wanted, context.clock.nowMs())).length > 0;
    if (clashes.length > 0 || bookings.slice(0, at).some(collides))
      throw refused('roomTaken', { problem: english.room.taken, fix: 'choose another time or room.' });
    condition.ifState ??= ifState;
  }
  return condition;
}

/** Returns the booking with the zone of its dates, which stays what it was when the room was first booked. */
async function withOwnerZone(
  context: SchedulingContext,
  { booker, stored }: Booking,
  wanted: Meeting,
): Promise<Meeting> {
  const isFloating = startsOf(wanted).some(({ ms }) => ms === null);
  const zone = isFloating ? (ownerZoneOf(stored) ?? (await zoneOfUser(context, booker))) : null;
  const bare = withoutProperties(wanted.calendar, ownerZoneName);
  return new Meeting(zone === null ? bare : withLine(bare, ownerZoneName, escaped(zone)));
}

async function isAllowed(context: SchedulingContext, { room, booker, sentBy }: Booking): Promise<boolean> {
  if (await mayBook(context, booker, room)) return true;

  const assistant = sentBy === undefined ? null : await accountAt(context, sentBy);
  return assistant !== null && (await mayBook(context, assistant, room));
}

/** Returns the reason for each part that the policy forbids. Times that the room holds already are not checked again. */
async function breaches(
  context: SchedulingContext,
  booking: Booking,
  { wanted, times, held }: Request,
  { room: words }: Phrases,
): Promise<Map<Key, string>> {
  if (times === null) return new Map([[null, words.tooManyDates]]);

  const nowMs = context.clock.nowMs();
  const { durationMsMax, aheadMsMax, allowsRecurring } = booking.room;
  const hasRight = await isAllowed(context, booking);
  const reasonFor = (part: Component, added: readonly Occurrence[]): string | null => {
    if (!hasRight) return words.notAllowed;
    if (part.name !== 'VEVENT') return words.onlyEvents;
    if (!allowsRecurring && times.length > 1) return words.noSeries;
    if (durationMsMax !== null && added.some(({ startMs, endMs }) => endMs - startMs > durationMsMax))
      return words.tooLong(Math.floor(durationMsMax / minuteMs));
    if (aheadMsMax !== null && added.some(({ startMs }) => startMs > nowMs + aheadMsMax))
      return words.tooFarAhead(Math.ceil(aheadMsMax / dayMs));
    return null;
  };

  const reasons = new Map<Key, string>();
  const byPart = Map.groupBy(times, ({ component }) => component);
  for (const [key, part] of wanted.parts) {
    const added = byPart.get(part)?.filter((each) => !held.has(each));
    const isNew = added === undefined ? hasMoved(booking.stored, wanted, key) : added.length > 0;
    const reason = isNew ? reasonFor(part, added ?? []) : null;
    if (reason !== null) reasons.set(key, reason);
  }
  return reasons;
}

async function requestOf(context: SchedulingContext, booking: Booking): Promise<Request> {
  const wanted = await withOwnerZone(context, booking, asBooking(booking.wanted, booking.own));
  const range = rangeOf(wanted, context.clock.nowMs());
  const zone = ownerZoneOf(wanted);
  const periodOf = ({ startMs, endMs }: TimeRange): string => `${startMs}/${endMs}`;
  const heldPeriods = new Set(busyTimes(booking.stored, range, zone)?.map(periodOf));
  const times = busyTimes(wanted, range, zone);
  return { wanted, times, held: new Set(times?.filter((each) => heldPeriods.has(periodOf(each)))) };
}

/** True if the room's policy forbids the series, whichever dates are free. */
export async function forbidsSeries(context: SchedulingContext, booking: Booking): Promise<boolean> {
  return (await breaches(context, booking, await requestOf(context, booking), english)).has(null);
}

/** Returns the room's answer for the master, and for each occurrence that has its own. True accepts. */
function verdictsOf(
  { stored, own }: Booking,
  { wanted, times, held }: Request,
  forbidden: ReadonlyMap<Key, string>,
  clashes: Clashes,
): Map<Key, boolean> {
  const taken = new Set(clashes.map((each) => each && keyOfOccurrence(each)));
  const isOpen = (key: Key): boolean => !taken.has(key) && !forbidden.has(key);
  const isRegular = (key: Key): boolean => !wanted.parts.has(key);
  const { master } = wanted.series;
  const sizeBytes = master ? Buffer.byteLength(serialise(master)) : 1;
  const countMax = Math.min(separateAnswersMax, Math.floor(calendarBytesMax / 4 / sizeBytes));

  const gaps = [...taken].filter((key) => key !== null && isRegular(key));
  const hasAgreed = takesFreeDates(master, own);
  const regular = (times ?? []).filter(({ component }) => component === master);
  const hasFreeDate = regular.some((each) => isOpen(keyOfOccurrence(each)));
  const allowsGaps =
    (hasAgreed || [...held].some((each) => each.recurrenceId && keyOf(each.recurrenceId) === keyOf(each.start))) &&
    hasFreeDate;
  const fits = gaps.length === 0 || (allowsGaps && gaps.length <= countMax && gaps.every((key) => wanted.at(key)));
  if (isOpen(null) && fits) return new Map([...wanted.parts.keys(), ...gaps].map((key) => [key, isOpen(key)]));

  // The series is declined. The dates that the room still takes get answers of their own.
  const takesNew = hasAgreed && isOpen(null);
  const keeps = (key: Key): boolean => key !== null && isOpen(key) && (takesNew || !hasMoved(stored, wanted, key));
  const verdicts = new Map([...wanted.parts.keys()].map((key) => [key, keeps(key)]));
  const kept = regular.filter((each) => takesNew || held.has(each)).map(keyOfOccurrence);
  for (const key of kept.filter((each) => each !== null && isOpen(each)).slice(0, countMax))
    if (wanted.at(key)) verdicts.set(key, true);
  return verdicts;
}

function clashText({ room: words, day, language }: Phrases, clashes: Clashes): string {
  const dates = clashes.flatMap((each) => (each?.recurrenceId ? each.start.wallMs : [])).sort((a, b) => a - b);
  if (dates.length === 0) return words.taken;

  const days = [...new Set(dates.map(day))];
  const named = new Intl.ListFormat(language).format(days.slice(0, namedDatesMax));
  return days.length > namedDatesMax ? words.takenOnMany(days.length, named) : words.takenOn(named);
}

/**
 * A new or moved series needs all its regular occurrences, unless the organiser agrees to gaps. A changed occurrence is declined by
 * itself. A time that the room holds stays booked as long as the meeting has it.
 */
export async function decideBooking(context: SchedulingContext, booking: Booking): Promise<Decision> {
  const { account, own, replaced } = booking;
  const phrases = await phrasesFor(context.core, booking.booker);
  const request = await requestOf(context, booking);
  const { wanted, times } = request;
  const forbidden = await breaches(context, booking, request, phrases);
  const { clashes, ifState } = await conflictsOf(context, account, wanted, replaced);

  const verdicts = verdictsOf(booking, request, forbidden, clashes);
  const answers = wanted.withParts(
    [...verdicts].map(([key, accepts]) =>
      withAnswer(wanted.parts.get(key) ?? wanted.at(key)!, own, accepts ? 'ACCEPTED' : 'DECLINED'),
    ),
  );
  const declined = [...verdicts.keys()].filter((key) => !verdicts.get(key));
  const booked = answers.without(declined);
  if (declined.length === 0) return { booked, answers, reason: undefined, ifState };

  const { room: words } = phrases;
  const isBooked = (each: Occurrence): boolean => verdicts.get(keyOfOccurrence(each)) ?? verdicts.get(null) === true;
  const bookedTimes = times?.filter(isBooked) ?? [];
  const last = bookedTimes.at(-1);
  const mayAgree = forbidden.size === 0 && !clashes.includes(null) && !takesFreeDates(wanted.series.master, own);
  const sentences = [
    [...forbidden.values()][0] ?? clashText(phrases, clashes),
    last &&
      (booked.parts.has(null)
        ? words.otherDatesBooked
        : words.datesBooked(bookedTimes.length, phrases.day(last.start.wallMs))),
    verdicts.get(null) === false &&
      mayAgree &&
      clashes.length + bookedTimes.length < times!.length &&
      words.freeDatesHint,
  ];
  return { booked, answers, reason: sentences.filter(Boolean).join(' '), ifState };
}
