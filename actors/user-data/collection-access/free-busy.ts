/** Returns the times at which an account is busy. An answer is complete or says why there is none, so a failure never reads as free. */
import { hourMs } from '../../../runtime/base/durations.ts';
import { fallback, tryLater } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { pagesOf } from '../../../runtime/base/pages.ts';
import { pacer } from '../../../runtime/threads/pacer.ts';
import { type BusyPeriod, busyPeriodsOf, type IsOwner, mergedPeriods } from '../../mail/calendar/busy.ts';
import { type Component, parseCalendar, type Property, propertiesOf } from '../../mail/calendar/content-lines.ts';
import type { TimeRange } from '../../mail/calendar/item-facts.ts';
import type { FloatingZone } from '../../mail/calendar/occurrences.ts';
import { type Collection, collectionsOf } from '../collections/protocol.ts';
import { type Handle, isInbox, memberRight, ownHandle, storedHomeOf } from './home.ts';
import { granteeTestFor } from './membership.ts';
import {
  type AccessContext,
  accountAt,
  areColleagues,
  type Asker,
  partyAt,
  queriesAtOnceMax,
  type User,
} from './people.ts';
import { floatingZoneOf, transparency } from './properties.ts';

type FreeBusy<Hours> =
  | { readonly status: 'known'; readonly periods: readonly BusyPeriod[]; readonly hours?: Hours }
  /** `unknownUser` also stands for an account whose times the user may not see. `unavailable` may pass. */
  | { readonly status: 'unknownUser' | 'unavailable' };

/** An occurrence that is being edited, and so is no conflict with itself. */
interface Edited extends TimeRange {
  readonly uid: string;
  readonly organiserId: string;
}

interface View {
  /** The asker's zone. It applies to all-day events if that of their owner is unknown. */
  readonly floatingZone?: FloatingZone;
  readonly except?: Edited;
  readonly deadlineMs?: number;
}

interface PersonView<Hours> extends View {
  /** Reads the working hours, which those may see who see the busy times. */
  readonly hoursOf?: (owner: User) => Promise<Hours>;
}

const lookUpsMax = 200;
const periodsMax = 50_000;
/** For all calendars of one account. */
const answerMsMax = 15_000;

/** Returns the zone that the calendar page has last reported, else that of the main calendar. */
export async function zoneOfUser(context: Asker, user: Pick<User, 'mailboxId'>): Promise<FloatingZone> {
  const { zone } = await context.core.query(collectionsOf(user.mailboxId), { kind: 'reminderTerms' }, context.options);
  if (zone !== null) return zone;

  const { collections } = await storedHomeOf(context, user);
  return floatingZoneOf(collections.find(({ type, name }) => type === 'calendar' && name === 'default')!);
}

/** Finds the owner among the attendees, also under an alias. If it fails to, a declined meeting counts as busy. */
export function ownerFinder(context: Asker, owner: User): (calendar: Component) => Promise<IsOwner> {
  const known = new Map([[`mailto:${owner.address}`, true]]);
  const isOwner = ({ value }: Property): boolean => known.get(value.toLowerCase()) === true;

  return async ({ components }) => {
    const attendees = components.flatMap((each) => propertiesOf(each, 'ATTENDEE'));
    for (const { value } of attendees.some(isOwner) ? [] : attendees) {
      if (known.has(value.toLowerCase()) || known.size > lookUpsMax) continue;
      known.set(value.toLowerCase(), (await partyAt(context, value))?.id === owner.accountId);
    }
    return isOwner;
  };
}

/** Without this check, a UID would reveal who attends the meeting of another organiser. */
async function isOrganisedBy(context: Asker, calendar: Component, owner: User, accountId: string): Promise<boolean> {
  const [organiser] = calendar.components.flatMap((each) => propertiesOf(each, 'ORGANIZER'));
  return (organiser ? (await partyAt(context, organiser.value))?.id : owner.accountId) === accountId;
}

/** The times need not be equal: a period is cut to the range, and an all-day event follows the zone of each calendar. */
const isPeriodOf = (edited: Edited, { startMs, endMs }: TimeRange): boolean =>
  startMs < edited.endMs && endMs > edited.startMs && endMs - startMs <= edited.endMs - edited.startMs + hourMs;

/**
 * Returns the busy times of one calendar. With too many of them, the entire range is busy.
 * @throws {OperationError} `deadlinePassed`
 */
export async function busyTimesIn(
  context: AccessContext,
  handle: Handle,
  range: TimeRange,
  { floatingZone, except, deadlineMs = context.clock.monotonicMs() + answerMsMax }: View = {},
): Promise<BusyPeriod[]> {
  const { core, options, clock } = context;
  const { owner, viewer, collection } = handle;
  const findOwner = ownerFinder(context, owner);
  const zone = floatingZoneOf(handle) ?? (await zoneOfUser(context, owner)) ?? floatingZone;
  const read = (after: string | null) =>
    core.query(
      collectionsOf(owner.mailboxId),
      { kind: 'list', viewer, collection, range, after, withText: true },
      options,
    );

  const periods: BusyPeriod[] = [];
  const takeTurn = pacer(clock, options.principal.id);
  for await (const { items } of pagesOf(read)) {
    for (const { text, facts } of items.filter((item) => item.facts.type === 'VEVENT')) {
      await takeTurn();
      if (clock.monotonicMs() > deadlineMs) throw tryLater('deadlinePassed', 'Computing the busy times took too long.');

      const calendar = parseCalendar(text!);
      if (calendar === null || periods.length > periodsMax) return [{ ...range, type: 'BUSY' }];

      const isEdited = except?.uid === facts.uid && (await isOrganisedBy(context, calendar, owner, except.organiserId));
      for (const period of busyPeriodsOf(calendar, range, zone, await findOwner(calendar))) {
        if (isEdited && isPeriodOf(except, period)) continue;
        if (period.type === 'BUSY' && period.startMs <= range.startMs && period.endMs >= range.endMs) return [period];
        periods.push(period);
      }
    }
  }
  return mergedPeriods(periods);
}

/** Returns the calendars with events on which the user has any right. */
async function visibleCalendars(context: AccessContext, user: User, owner: User): Promise<Collection[]> {
  const { collections } = await storedHomeOf(context, owner);
  const calendars = collections.filter((each) => each.itemTypes.includes('VEVENT') && !isInbox(each));
  if (user.accountId === owner.accountId || (await memberRight(context, user, owner)) !== 'none') return calendars;

  const isColleague = await areColleagues(context, user, owner);
  const isGrantee = granteeTestFor(context, user);
  const areVisible = await mapBounded(calendars, 1, async ({ grants }) => {
    if (isColleague && grants.some(({ grantee }) => grantee === 'colleagues')) return true;
    return (await mapBounded(grants, queriesAtOnceMax, ({ grantee }) => isGrantee(grantee))).includes(true);
  });
  return calendars.filter((_, at) => areVisible[at]);
}

async function readFreeBusy<Hours>(
  context: AccessContext,
  user: User,
  address: string,
  range: TimeRange,
  { hoursOf, ...view }: PersonView<Hours>,
): Promise<FreeBusy<Hours>> {
  const owner = await accountAt(context, address);
  const calendars = owner?.enabled === true ? await visibleCalendars(context, user, owner) : [];
  // Meetings arrive in the default calendar. Without it, the owner would look free.
  if (owner === null || !calendars.some(({ name }) => name === 'default')) return { status: 'unknownUser' };

  // RFC 6638 §9.1
  const opaque = calendars.filter(({ properties }) => properties[transparency]?.includes('transparent') !== true);
  const deadlineMs = context.clock.monotonicMs() + answerMsMax;
  const periods = await mapBounded(opaque, 1, (stored) =>
    busyTimesIn(context, ownHandle(owner, stored), range, { deadlineMs, ...view }),
  );
  return { status: 'known', periods: mergedPeriods(periods.flat()), ...(hoursOf && { hours: await hoursOf(owner) }) };
}

/** @param address may start with `mailto:` */
export const freeBusyOf = <Hours>(
  context: AccessContext,
  user: User,
  address: string,
  range: TimeRange,
  view: PersonView<Hours> = {},
): Promise<FreeBusy<Hours>> =>
  readFreeBusy(context, user, address, range, view).catch(fallback({ status: 'unavailable' }));
