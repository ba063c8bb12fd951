/**
 * Makes a guest of a person who answers a meeting that does not list them: a member of an invited group, or a colleague to whom a
 * guest has forwarded the invitation. The organiser decides about anyone else, because a guest gets all later changes.
 */
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import { groups } from '../../directory/group/protocol.ts';
import { type Component, propertiesOf, textOf } from '../../mail/calendar/content-lines.ts';
import { newProperty, withAdded } from '../../mail/calendar/edit.ts';
import { isPrivate } from '../../mail/calendar/privacy.ts';
import { accountAt, areColleagues, partyAt, queriesAtOnceMax } from '../../user-data/collection-access/people.ts';
import { admissionOf } from '../routing/posting.ts';
import { addressOf, answerIn, answerOf, attendeeOf, having, isCancelled, type Meeting, unanswered } from './meeting.ts';
import { attendeesMax, type SchedulingContext } from './message.ts';
import { leftOutOf, uninvitedOf } from './revise.ts';
import { attendingAddress, isOwnAddress } from './stored.ts';

interface Reply {
  readonly stored: Meeting;
  readonly reply: Meeting;
  /** It has been authenticated. */
  readonly sender: string;
}

/** Returns the invited group that has the sender as a member. The other guests must not learn who reads a mailing list elsewhere. */
async function invitedGroupOf(
  context: SchedulingContext,
  { stored, sender }: Reply,
  isColleague: boolean,
): Promise<string | undefined> {
  const { core, options } = context;
  const poster = { accountId: null, address: sender, isInternal: false };
  const candidates = [...stored.attendees].flatMap(([address, line]) =>
    line.parameters.has('MEMBER') || answerOf(line) !== unanswered ? [] : address,
  );
  const found = await mapBounded(candidates, queriesAtOnceMax, async (address) => {
    const party = await partyAt(context, address);
    const group = party?.type === 'group' ? await core.query(groups.ref(party.id), { kind: 'facts' }, options) : null;
    if (group === null || (group.list !== null && !isColleague)) return false;
    return (await admissionOf(core, options, { ...group, posting: 'members', owners: [] }, poster)) === 'admit';
  });
  return candidates[found.indexOf(true)];
}

/** A calendar that shows only busy times gives away the UID, but not the title. Outlook puts words before it. A reply is one guess. */
function hasSeenInvitation({ stored, reply, sender }: Reply): boolean {
  const [key, part] = [...stored.align(reply)][0]!;
  const asked = stored.at(key);
  const title = asked ? textOf(asked, 'SUMMARY') : '';
  const attends = answerIn(part, sender) !== 'DECLINED';
  return attends && title !== '' && textOf(part, 'SUMMARY').endsWith(title) && !isPrivate(stored.calendar);
}

/** Returns the organiser's copy with the sender as an unanswered guest, or null if it stays as it is. */
export async function withUnlistedGuest(
  context: SchedulingContext,
  organiser: AccountFacts,
  given: Reply,
): Promise<Meeting | null> {
  const { stored, reply, sender } = given;
  const { attendees } = stored;
  if (attendees.has(sender) || !reply.attendees.has(sender)) return null;
  if (attendees.size >= attendeesMax || sender === stored.organiser) return null;

  const account = await accountAt(context, sender);
  const isAmong = async (addresses: ReadonlySet<string>): Promise<boolean> => {
    if (account === null) return addresses.has(sender);
    return (
      await mapBounded([...addresses], queriesAtOnceMax, (each) => isOwnAddress(context, account, each))
    ).includes(true);
  };
  if (account?.accountId === organiser.accountId || (await isAmong(leftOutOf(stored)))) return null;

  const isColleague = account !== null && (await areColleagues(context, organiser, account));
  const group = await invitedGroupOf(context, given, isColleague);
  if (group === undefined && (!isColleague || !hasSeenInvitation(given) || (await isAmong(uninvitedOf(stored)))))
    return null;

  const parameters = { PARTSTAT: unanswered, RSVP: 'TRUE', ...(group && { MEMBER: `mailto:${group}` }) };
  const line = having(newProperty('ATTENDEE', `mailto:${sender}`, parameters), 'CN', account?.displayName ?? '');
  const answered = stored.align(reply);
  const parts = new Map(stored.parts);
  for (const key of group === undefined && !answered.has(null) ? answered.keys() : []) {
    const part = stored.at(key);
    if (part !== undefined) parts.set(key, part);
  }

  // An occurrence for only some of the guests is not part of a forwarded series.
  const regulars = answered.has(null) && parts.has(null) ? propertiesOf(parts.get(null)!, 'ATTENDEE') : null;
  const isOpen = (part: Component, key: number | null): boolean => {
    if (group !== undefined) return attendeeOf(part, group) !== undefined;
    return regulars ? regulars.every((each) => attendeeOf(part, addressOf(each))) : answered.has(key);
  };
  const next = stored.withParts(
    [...parts].map(([key, part]) => (isOpen(part, key) && !isCancelled(part) ? withAdded(part, line) : part)),
  );
  return next.attendees.has(sender) ? next : null;
}

/** Returns the address by which the meeting lists a sender who has an account here, which can be another of their addresses. */
export async function listedAddressOf(context: SchedulingContext, stored: Meeting, sender: string): Promise<string> {
  const account = stored.attendees.has(sender) ? null : await accountAt(context, sender);
  return (account && (await attendingAddress(context, account, stored))) ?? sender;
}
