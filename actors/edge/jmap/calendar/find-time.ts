/** `FreeBusy/query` and `Room/query`: the busy times of guests and rooms, and the rooms that a user may book. */
import { z } from 'zod';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { mapBounded } from '../../../../runtime/base/map-bounded.ts';
import { collectionDirectory } from '../../../directory/collection-directory/protocol.ts';
import { domainOfAddress } from '../../../mail/address.ts';
import { lastTimeMs } from '../../../mail/calendar/values.ts';
import { freeBusyOf } from '../../../user-data/collection-access/free-busy.ts';
import { handleOf } from '../../../user-data/collection-access/home.ts';
import { mayBook } from '../../../user-data/collection-access/membership.ts';
import { accountById, queriesAtOnceMax, type User } from '../../../user-data/collection-access/people.ts';
import { type Arguments, parseArguments } from '../call.ts';
import type { CollectionContext } from './context.ts';
import { zoneName } from './event-times.ts';
import type { CalendarMethods } from './shapes.ts';
import { offHoursOf } from './working-hours.ts';

const limits = { people: 100, days: 62, peopleAtOnce: 4, answerMs: 20_000 };

const instant = z.int().min(-lastTimeMs).max(lastTimeMs);
const period = { startMs: instant, endMs: instant };
const schema = z
  .strictObject({
    ...period,
    emails: z.array(z.string().max(1_000)).max(limits.people),
    timeZone: zoneName,
    except: z.strictObject({ ...period, collectionId: z.string().max(1_000), uid: z.string() }).optional(),
  })
  .refine(({ startMs, endMs }) => endMs > startMs && endMs - startMs <= limits.days * dayMs, {
    message: `endMs must be after startMs, by at most ${limits.days} days`,
  });

export async function queryFreeBusy(
  context: CollectionContext,
  args: Arguments,
): Promise<CalendarMethods['FreeBusy/query']['result']> {
  const { user, clock } = context;
  const { emails, timeZone, except, ...range } = parseArguments(schema, args);
  const handle = except && (await handleOf(context, user, { type: 'calendar', name: except.collectionId }));
  const view = {
    floatingZone: timeZone,
    hoursOf: (owner: User) => offHoursOf(context, owner, range),
    deadlineMs: clock.monotonicMs() + limits.answerMs,
    ...(handle && handle.right !== 'read' && { except: { ...except, organiserId: handle.owner.accountId } }),
  };

  const list = await mapBounded(emails, limits.peopleAtOnce, async (email) => {
    const answer = await freeBusyOf(context, user, email, range, view);
    if (answer.status !== 'known') return { email, busy: null, offHours: null };
    return {
      email,
      offHours: answer.hours ?? null,
      busy: answer.periods.map(({ startMs, endMs, type }) => ({
        startMs,
        endMs,
        isTentative: type === 'BUSY-TENTATIVE',
      })),
    };
  });
  return { list };
}

export async function queryRooms(
  context: CollectionContext,
  args: Arguments,
): Promise<CalendarMethods['Room/query']['result']> {
  const { core, options, user } = context;
  parseArguments(z.strictObject({}), args);

  const rooms = await core.query(
    collectionDirectory,
    { kind: 'rooms', domain: domainOfAddress(user.address) },
    options,
  );
  const found = await mapBounded(rooms, queriesAtOnceMax, async (room) => {
    const account = (await mayBook(context, user, room)) ? await accountById(context, room.accountId) : null;
    return account?.enabled ? [{ email: account.address, name: account.displayName, seats: room.capacity }] : [];
  });

  const order = new Intl.Collator('en', { numeric: true });
  return { list: found.flat().sort((a, b) => order.compare(a.name || a.email, b.name || b.email)) };
}
