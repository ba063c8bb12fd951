/**
 * Adds the members of an invited group to a meeting, each with MEMBER (RFC 5545 §3.2.11), so that each can answer.
 *
 * It adds only colleagues, and only for a plain group to which the organiser may post. The members of a mailing list stay hidden.
 * They get the invitation by mail, as do those of a group that would exceed the limit on attendees.
 */
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { pagesOf } from '../../../runtime/base/pages.ts';
import { groups } from '../../directory/group/protocol.ts';
import { localDomains } from '../../directory/local-domain/protocol.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { type Property, parameterOf } from '../../mail/calendar/content-lines.ts';
import { newProperty, withAdded } from '../../mail/calendar/edit.ts';
import {
  accountOfMailbox,
  isDirectoryOn,
  isSameDomain,
  partyAt,
  queriesAtOnceMax,
  type User,
} from '../../user-data/collection-access/people.ts';
import { MemberWalk } from '../routing/member-walk.ts';
import { admissionOf } from '../routing/posting.ts';
import { addressOf, attendeeOf, having, isServerScheduled, type Meeting, mapPeople, unanswered } from './meeting.ts';
import { attendeesMax, type SchedulingContext } from './message.ts';
import { leftOutOf } from './revise.ts';
import { copyOf } from './stored.ts';

/** Returns the address of the group through which a person is invited, or ''. */
export function groupOf(attendee: Property | undefined): string {
  const written = attendee?.parameters.get('MEMBER')?.[0];
  return written === undefined ? '' : addressOf(newProperty('ATTENDEE', written));
}

const hiddenMembersMax = 20_000;

/** @param withHidden true to include the members of mailing lists and of `@DOMAIN` */
async function colleaguesIn(
  context: SchedulingContext,
  organiser: User,
  groupId: string,
  countMax: number,
  withHidden = false,
): Promise<User[]> {
  const { core, options } = context;
  const poster = { accountId: organiser.accountId, address: organiser.address, isInternal: true };
  const mailboxIds = new Set<string>();
  const left = new Set([organiser.mailboxId]);
  const domain = domainOfAddress(organiser.address);
  let hasDomain = false;
  const end = await new MemberWalk(core, options).visit(groupId, {
    async enter(id) {
      const group = await core.query(groups.ref(id), { kind: 'facts' }, options);
      const isOpen =
        group !== null &&
        (group.list === null || withHidden) &&
        isSameDomain(group, organiser) &&
        (await admissionOf(core, options, group, poster)) === 'admit';
      return isOpen ? false : 'skip';
    },
    page(_outside, behindAliases, members) {
      for (const { account, suspended } of members) if (account) (suspended ? left : mailboxIds).add(account.mailboxId);
      for (const id of behindAliases.flatMap((each) => each.mailboxIds)) mailboxIds.add(id);
      hasDomain ||= withHidden && members.some(({ address, suspended }) => address === `@${domain}` && !suspended);
      return mailboxIds.size > countMax;
    },
  });
  if (end !== 'complete') return [];

  const read = (after: string | null) =>
    core.query(localDomains.ref(domain), { kind: 'addresses', after, limit: 1_000 }, options);
  for await (const { addresses } of hasDomain ? pagesOf(read) : []) {
    for (const { type, mailboxId } of addresses)
      if (type === 'account' && mailboxId !== null) mailboxIds.add(mailboxId);
    if (mailboxIds.size > countMax) break;
  }

  const found = await mapBounded(
    [...mailboxIds].filter((id) => !left.has(id)),
    queriesAtOnceMax,
    (id) => accountOfMailbox(context, id),
  );
  return found.flatMap((each) => (each?.enabled && isSameDomain(each, organiser) ? each : []));
}

/**
 * Returns the colleagues who have a meeting only as members of one of these groups, each with that group. Other addresses are ignored.
 * @param others the people who are listed as guests, or were removed
 */
export async function unlistedMembersOf(
  context: SchedulingContext,
  organiser: User,
  uid: string,
  addresses: readonly string[],
  others: readonly string[],
): Promise<Map<string, string>> {
  const members = new Map<string, string>();
  const parties = await mapBounded(addresses, queriesAtOnceMax, (address) => partyAt(context, address));
  if (!parties.some((party) => party?.type === 'group')) return members;

  const known = await mapBounded(others, queriesAtOnceMax, (address) => partyAt(context, address));
  const knownIds = new Set(known.map((party) => party?.id));
  for (const [at, party] of parties.entries()) {
    const all = party?.type === 'group' ? await colleaguesIn(context, organiser, party.id, hiddenMembersMax, true) : [];
    await mapBounded(all, queriesAtOnceMax, async ({ accountId, mailboxId, address }) => {
      if (!knownIds.has(accountId) && (await copyOf(context, mailboxId, uid))) members.set(address, addresses[at]!);
    });
  }
  return members;
}

/** True if a change adds groups, and keeps none that was invited before. Then no guest was removed as a member of one of them. */
export async function hasOnlyNewGroups(
  context: SchedulingContext,
  stored: Meeting,
  meeting: Meeting,
): Promise<boolean> {
  const invited = stored.attendees;
  const addresses = [...meeting.attendees].flatMap(([address, line]) => (groupOf(line) === '' ? address : []));
  if (stored.isEmpty || addresses.every((each) => invited.has(each))) return false;

  const parties = await mapBounded(addresses, queriesAtOnceMax, (address) => partyAt(context, address));
  const found = addresses.filter((_, at) => parties[at]?.type === 'group');
  return found.length > 0 && !found.some((each) => invited.has(each));
}

interface Versions {
  readonly stored: Meeting;
  readonly sent: Meeting;
  /** False if the client may never have read the members that the server has added. */
  readonly isComplete: boolean;
}

/** Expands a group that has none of its members beside it, and removes the members of a group that was removed. */
export async function withGroupMembers(
  context: SchedulingContext,
  organiser: User,
  { stored, sent, isComplete }: Versions,
): Promise<Meeting> {
  let meeting = sent.map((part, key) =>
    mapPeople(part, 'ATTENDEE', (attendee, address) => {
      // Android drops MEMBER.
      const group = groupOf(attendee) || groupOf(attendeeOf(stored.at(key), address));
      if (group !== '' && attendeeOf(stored.at(key), group) && !attendeeOf(part, group)) return null;
      return group === groupOf(attendee) ? attendee : having(attendee, 'MEMBER', `mailto:${group}`);
    }),
  );

  const invited = stored.attendees;
  const expanded = new Set([...meeting.attendees.values(), ...(isComplete ? invited.values() : [])].map(groupOf));
  const candidates = [...meeting.attendees].filter(
    ([address, line]) => isServerScheduled(line) && !expanded.has(address),
  );
  const parties = await mapBounded(candidates, queriesAtOnceMax, ([address]) => partyAt(context, address));
  for (const [at, party] of parties.entries()) {
    if (party?.type !== 'group' || !(await isDirectoryOn(context))) continue;

    const [group, line] = candidates[at]!;
    const members = await colleaguesIn(context, organiser, party.id, attendeesMax - meeting.attendees.size);
    const parameters = { PARTSTAT: unanswered, RSVP: 'TRUE', MEMBER: `mailto:${group}` };
    const leftOut = leftOutOf(stored.isEmpty ? sent : stored);
    // The client has listed a member without MEMBER itself, so it has left them out on purpose.
    const isRemoved = (address: string): boolean =>
      invited.has(group) && invited.has(address) && groupOf(invited.get(address)) === '';
    const isWanted = ({ address }: User): boolean =>
      !isRemoved(address) && (!leftOut.has(address) || !(stored.isEmpty || invited.has(group)));
    const lines = members
      .filter(isWanted)
      .map(({ address, displayName }) =>
        having(
          having(newProperty('ATTENDEE', `mailto:${address}`, parameters), 'CN', displayName),
          'ROLE',
          parameterOf(line, 'ROLE'),
        ),
      );
    meeting = meeting.map((part) =>
      attendeeOf(part, group) ? withAdded(part, ...lines.filter((each) => !attendeeOf(part, addressOf(each)))) : part,
    );
  }
  return meeting;
}
