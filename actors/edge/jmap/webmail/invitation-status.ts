/** `Invitation/status`: compares the first event of a calendar part with the user's own calendars. It changes nothing. */
import { z } from 'zod';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { type Standing, standingOf } from '../../../delivery/scheduling/answer.ts';
import type { Meeting } from '../../../delivery/scheduling/meeting.ts';
import { takesProposals } from '../../../delivery/scheduling/propose.ts';
import { textOf } from '../../../mail/calendar/content-lines.ts';
import { isInbox, storedHomeOf } from '../../../user-data/collection-access/home.ts';
import { transparency } from '../../../user-data/collection-access/properties.ts';
import type { CollectionContext } from '../calendar/context.ts';
import { eventTimeOf, viewerText } from '../calendar/event-times.ts';
import type { EventList, EventOccurrence } from '../calendar/shapes.ts';
import { type Arguments, invalidArguments, parseArguments } from '../call.ts';
import { type Offer, offerFor } from './invitation-offer.ts';
import { mailedArguments, readMailed, shownOccurrence } from './mailed-meeting.ts';
import { callMethod } from './suggestions.ts';

export interface DayEntry {
  readonly kind: 'invited' | 'conflict' | 'other';
  readonly title: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly isAllDay: boolean;
}

export interface InvitationDay {
  /** `2027-03-01`, in the viewer's zone. A series gives its next date. */
  readonly date: string;
  /** Ordered by start. */
  readonly entries: readonly DayEntry[];
  readonly moreEntries: number;
  readonly conflicts: number;
  /** False if there may be further conflicts. */
  readonly isComplete: boolean;
}

export interface InvitationStatus extends Standing {
  readonly day: InvitationDay | null;
  readonly offer?: Offer | null;
  /** The time for which `Invitation/propose` would propose another, in the viewer's zone. Null if it takes no proposal. */
  readonly proposable?: Pick<EventOccurrence, 'start' | 'end' | 'isAllDay' | 'isRepeating'> | null;
}

const entriesMax = 8;
const titleLengthMax = 200;
/** The part of a long event that is compared. */
const comparedMsMax = 31 * dayMs;
const ranks = { invited: 0, conflict: 1, other: 2 } as const;

const schema = mailedArguments.extend({ timeZone: z.string().max(100) });

const dateOf = (wallMs: number): string => new Date(wallMs).toISOString().slice(0, 10);

/** The calendars that count for the user's busy times (RFC 6638 §9.1). */
async function blockingCalendars(context: CollectionContext): Promise<string[]> {
  const { collections } = await storedHomeOf(context, context.user);
  return collections
    .filter((each) => each.itemTypes.includes('VEVENT') && !isInbox(each))
    .filter(({ properties }) => properties[transparency]?.includes('transparent') !== true)
    .map(({ name }) => name);
}

async function dayOf(context: CollectionContext, meeting: Meeting, timeZone: string): Promise<InvitationDay | null> {
  const { zones } = meeting.series;
  const invited = shownOccurrence(meeting, context.clock.nowMs(), timeZone);
  if (invited === undefined) return null;

  const { startMs } = invited;
  const endMs = Math.max(startMs + 1, Math.min(invited.endMs, startMs + comparedMsMax));
  const date = dateOf(zones.wallTimeAt(timeZone, startMs));
  const { list, isComplete } = await callMethod<EventList>(context.call, 'Event/query', {
    start: date,
    end: dateOf(zones.wallTimeAt(timeZone, endMs - 1) + dayMs),
    timeZone,
    collectionIds: await blockingCalendars(context),
  });

  const entryOf = ({ title, start, end, isAllDay, isBusy }: EventOccurrence): DayEntry => {
    const msOf = (text: string): number => (isAllDay ? zones.instantOf(timeZone, Date.parse(text))! : Date.parse(text));
    const kind = isBusy && msOf(start) < endMs && msOf(end) > startMs ? 'conflict' : 'other';
    return { kind, title, startMs: msOf(start), endMs: msOf(end), isAllDay };
  };
  const summary = textOf(invited.component, 'SUMMARY');
  // An event without a UID has received one when it was added.
  const isItself = ({ uid, title }: EventOccurrence): boolean =>
    meeting.uid ? uid === meeting.uid : title === summary;
  const own = { startMs, endMs: invited.endMs, isAllDay: invited.start.isDate };
  const all: DayEntry[] = [
    { ...own, kind: 'invited', title: summary },
    ...list.filter((each) => !isItself(each) && !each.isCancelled && each.answer !== 'declined').map(entryOf),
  ];

  const entries = all
    .toSorted((a, b) => ranks[a.kind] - ranks[b.kind] || Math.abs(a.startMs - startMs) - Math.abs(b.startMs - startMs))
    .slice(0, entriesMax)
    .map((each) => ({ ...each, title: each.title.slice(0, titleLengthMax).toWellFormed() }))
    .sort((a, b) => a.startMs - b.startMs);
  return {
    date,
    entries,
    moreEntries: all.length - entries.length,
    conflicts: all.filter(({ kind }) => kind === 'conflict').length,
    isComplete: isComplete && endMs >= invited.endMs,
  };
}

function proposableIn(
  meeting: Meeting,
  nowMs: number,
  timeZone: string,
): NonNullable<InvitationStatus['proposable']> | null {
  const occurrence = shownOccurrence(meeting, nowMs, timeZone);
  if (!occurrence || meeting.uid === '' || !takesProposals(occurrence.component)) return null;

  const { start, end, isAllDay } = eventTimeOf(occurrence);
  const local = (ms: number): string => viewerText(meeting.series.zones, timeZone, ms);
  const span = isAllDay ? { start, end } : { start: local(occurrence.startMs), end: local(occurrence.endMs) };
  return { ...span, isAllDay, isRepeating: occurrence.recurrenceId !== null };
}

export async function invitationStatus(context: CollectionContext, given: Arguments): Promise<InvitationStatus> {
  const { call, user } = context;
  const { timeZone, ...args } = parseArguments(schema, given);
  const mailed = await readMailed(context, args);
  const meeting = mailed.message;
  if (meeting.series.zones.instantOf(timeZone, 0) === null)
    throw invalidArguments(`The time zone "${timeZone}" is unknown. Use a name such as Europe/Berlin.`);

  const { latest, ...standing } = await standingOf(context, user, meeting);
  await call.pause();
  return {
    ...standing,
    // The organiser decides a proposal by the conflicts at the proposed time.
    day: await dayOf(context, mailed.method === 'COUNTER' ? meeting : latest, timeZone),
    offer: await offerFor(context, mailed),
    proposable: proposableIn(meeting, context.clock.nowMs(), timeZone),
  };
}
