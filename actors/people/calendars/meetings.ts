/** The steps of account commands that need the scheduling code: the meetings of an account that leaves or returns, and the bookings of a room. */
import { errorData } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import { comingMeetings, type HandedOver, handOverMeetings, isComing } from '../../delivery/scheduling/hand-over.ts';
import { Meeting } from '../../delivery/scheduling/meeting.ts';
import type { SchedulingContext } from '../../delivery/scheduling/message.ts';
import { requireFreeRoom } from '../../delivery/scheduling/rooms.ts';
import { accounts } from '../../directory/account/protocol.ts';
import { isInbox } from '../../user-data/collection-access/home.ts';
import { accountOfMailbox, queriesAtOnceMax, roomOf } from '../../user-data/collection-access/people.ts';
import type { Removal } from '../../user-data/mailbox/protocol.ts';
import { accountOf, query } from '../../operations/calls/directory.ts';
import type { Lockdown } from '../life-cycle/ending.ts';
import type { Account } from '../life-cycle/holding.ts';
import { itemPages, type Target } from './bring-back.ts';
import { MeetingRecoverer } from './recover-meetings.ts';
import { collectionsIn, type RecoveryContext } from '../../operations/calls/collections.ts';
import type { PeopleContext } from '../context.ts';

const addressesShownMax = 50;

const schedulingOf = (context: RecoveryContext): SchedulingContext => ({
  ...context,
  options: { principal: context.principal },
});

/** Counts the meetings that the account organises, and that have not ended. */
export async function countMeetings(context: PeopleContext, account: Account): Promise<number> {
  let count = 0;
  for await (const _ of comingMeetings(schedulingOf(context), { ...account, displayName: '' })) count++;
  return count;
}

function describeTold({ told, unreached, waiting }: HandedOver): string[] {
  const sentence = (label: string, addresses: ReadonlySet<string>): string[] => {
    const more = addresses.size > addressesShownMax ? ` and ${addresses.size - addressesShownMax} more` : '';
    return addresses.size === 0
      ? []
      : [`${label}: ${[...addresses].sort().slice(0, addressesShownMax).join(', ')}${more}.`];
  };
  return [
    ...sentence('Told', told),
    ...sentence('Still waiting or held for review', waiting),
    ...sentence('Not reached, so tell them yourself', unreached),
  ];
}

/** @param colleague null cancels the meetings */
export async function passMeetings(
  context: PeopleContext,
  lockdown: Lockdown,
  account: Account,
  colleague: string | null,
): Promise<void> {
  const count = await countMeetings(context, account);
  if (count === 0) return;

  const ending =
    colleague === null
      ? {
          effect: 'Cancel them, tell the guests, and free their rooms.',
          undo: 'Invite the participants again.',
        }
      : {
          effect: `Make ${colleague} the organiser, and tell the guests. Rooms stay booked. A private meeting passes only to a guest.`,
          undo: `${colleague} cancels them, and the former organiser invites again.`,
        };
  const change = { kind: 'meetings', title: 'Meetings', label: formatPlural(count, 'coming meeting'), ...ending };
  await lockdown.change(change, async () => {
    const factsOf = ({ accountId }: Pick<Account, 'accountId'>) =>
      query(context, accounts.ref(accountId), { kind: 'facts' });
    const to = colleague === null ? null : await factsOf(await accountOf(context, colleague));
    const done = await handOverMeetings(schedulingOf(context), { from: await factsOf(account), to });
    // The report takes the change after this step.
    change.label = formatPlural(done.count, 'coming meeting');
    change.effect = [change.effect, ...describeTold(done)].join(' ');
  });
}

/** Counts the events in a room's calendar that have not ended. A series counts once. */
export async function countBookings(context: PeopleContext, mailboxId: string): Promise<number> {
  let count = 0;
  for await (const items of itemPages(context, mailboxId, { type: 'calendar', name: 'default' }, context.clock.nowMs()))
    count += items.filter(({ text }) => isComing(context, Meeting.of(text))).length;
  return count;
}

/** Null for a room, whose bookings are only checked. */
export async function recovererOf({ context, mailboxId, isDryRun, formerAccountId }: Target) {
  const scheduling = schedulingOf(context);
  const account = await accountOfMailbox(scheduling, mailboxId);
  return account === null || (await roomOf(scheduling, account))
    ? null
    : new MeetingRecoverer(scheduling, account, isDryRun, formerAccountId);
}

/** Applies what colleagues have changed or cancelled while the account was removed. Returns a line if a calendar refuses. */
export async function catchUpMeetings(context: PeopleContext, { mailboxId, removedMs }: Removal): Promise<string[]> {
  const scheduling = schedulingOf(context);
  const account = await accountOfMailbox(scheduling, mailboxId);
  if (account === null) return [];

  const recoverer = new MeetingRecoverer(scheduling, account, false);
  let refusedCount = 0;
  const count = (error: unknown): void => {
    const { transient, code } = errorData(error);
    if (transient || code === 'internal') throw error;
    refusedCount++;
  };
  for (const collection of await collectionsIn(context, mailboxId)) {
    if (collection.type !== 'calendar' || isInbox(collection)) continue;

    for await (const items of itemPages(context, mailboxId, collection, removedMs)) {
      const meetings = items.filter(({ text }) => /^ORGANIZER[;:]/im.test(text));
      await mapBounded(meetings, queriesAtOnceMax, ({ facts }) => recoverer.catchUp(facts.uid).catch(count));
    }
  }
  return refusedCount === 0 ? [] : [`Meetings: the latest changes of ${formatPlural(refusedCount, 'meeting')}`];
}

/** For a room, returns a function that refuses an event whose time is taken, and gives the condition for its write. */
export async function roomCheckOf(context: RecoveryContext, mailboxId: string) {
  const scheduling = schedulingOf(context);
  const account = await accountOfMailbox(scheduling, mailboxId);
  if (account === null || !(await roomOf(scheduling, account))) return null;
  return (text: string) => requireFreeRoom(scheduling, account, [Meeting.of(text)], []);
}
