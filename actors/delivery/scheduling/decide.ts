/** Decides what the save or the removal of an item means for a meeting: the version to store, and the tasks that tell its participants. */
import { dayMs, hourMs } from '../../../runtime/base/durations.ts';
import { fallback, type OperationError, refused } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { isFeatureOn } from '../../../runtime/node/feature-check.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import { firstOf, type Property, parameterOf, propertiesOf, textOf } from '../../mail/calendar/content-lines.ts';
import { newProperty, withProperty } from '../../mail/calendar/edit.ts';
import type { ReadItem } from '../../mail/calendar/item.ts';
import type { ItemFacts } from '../../mail/calendar/item-facts.ts';
import { isInbox } from '../../user-data/collection-access/home.ts';
import {
  accountAt,
  accountOfMailbox,
  areColleagues,
  queriesAtOnceMax,
} from '../../user-data/collection-access/people.ts';
import type { Change, Item, Memo, Task } from '../../user-data/collections/protocol.ts';
import { storeInInbox } from '../routing/server-notice.ts';
import { groupOf, hasOnlyNewGroups, withGroupMembers } from './groups.ts';
import { reviseAsGuest } from './guest-copy.ts';
import {
  addressOf,
  answerIn,
  answerOf,
  attendeeOf,
  hasMoved,
  having,
  isServerScheduled,
  mapPeople,
  Meeting,
  sequenceOf,
  unanswered,
  withLine,
  withoutParameters,
  withoutRecords,
  withSequence,
  withServerAgent,
} from './meeting.ts';
import { attendeesMax, digestOf, exceptionsMax, type MeetingChange, type SchedulingContext } from './message.ts';
import { variantsOf } from './plan.ts';
import { contradicts, reviseAsOrganiser, uninvitedOf, withGroupsOpen, withOwnAnswers } from './revise.ts';
import { withRoomsMarked } from './room-requests.ts';
import {
  attendingAddress,
  type Copy,
  copiesOf,
  copyOf,
  historyOf,
  isOwnAddress,
  removalOf,
  roleIn,
  type Target,
  tasksFor,
} from './stored.ts';

/** They are written in the turn of the change. */
export interface Consequences {
  readonly tasks: readonly Task[];
  readonly memo?: Memo | undefined;
  /** Set for an event whose new guests get no invitation, because it has no organiser. */
  readonly uninvitedTitle?: string;
}

interface Revision extends Consequences {
  /** Null to store the client's text as an item that is no meeting of the owner. */
  readonly meeting: Meeting | null;
  readonly removals: readonly Change[];
}

interface Save {
  readonly item: Item | null;
  readonly read: ReadItem;
  /** Tells whether the writer has the right to a copy in another calendar. */
  readonly mayRead: (copy: Copy) => Promise<boolean>;
}

/** The stored and the sent version in the calendar of `account`. */
interface Versions {
  readonly account: AccountFacts;
  readonly stored: Meeting;
  readonly sent: Meeting;
}

const variantsMax = 5_000;
const plain: Revision = { meeting: null, removals: [], tasks: [] };

const organiserOnly = (what: string): OperationError =>
  refused('organiserOnly', {
    problem: `Only the organiser can change ${what}.`,
    fix: 'sync the calendar, or ask the organiser.',
  });

const meetingExists = (): OperationError =>
  refused('meetingExists', {
    problem: 'Another calendar of this account has a meeting with the same UID.',
    fix: 'move or change that meeting instead.',
  });

function checkMeeting(meeting: Meeting): void {
  const { parts, attendees, organiser } = meeting;
  if (attendees.size > attendeesMax)
    throw refused('tooManyAttendees', {
      problem: `The meeting has ${attendees.size} attendees, and the limit is ${attendeesMax}.`,
      fix: 'invite a mailing list instead.',
    });
  if ([...parts.values()].some((part) => propertiesOf(part, 'ORGANIZER').some((each) => addressOf(each) !== organiser)))
    throw refused('mixedOrganisers', {
      problem: 'The meeting has more than one organiser.',
      fix: 'give all occurrences the same one.',
    });
  if (variantsOf(meeting) > variantsMax)
    throw refused('tooManyOccurrences', {
      problem: 'Too many occurrences of the meeting have their own list of attendees.',
      fix: 'end the series, and start a new one.',
    });
}

/** Old meetings are uploaded when a calendar moves in, and deleted when it is tidied. Neither is worth a message. */
const isOver = ({ clock }: SchedulingContext, facts: ItemFacts | undefined): boolean =>
  facts === undefined || (facts.type === 'VEVENT' && (facts.span?.endMs ?? Infinity) < clock.nowMs() - dayMs);

const writerOf = ({ viewer, userAddress }: Target): Pick<MeetingChange, 'sentBy'> =>
  viewer === 'owner' || userAddress === undefined ? {} : { sentBy: userAddress };

function ownerLine(name: string, { address, displayName }: AccountFacts, parameters: Record<string, string>): Property {
  return having(newProperty(name, `mailto:${address}`, parameters), 'CN', displayName);
}

/** True if the meeting lists the account, and not as its chair. */
async function isInvited(context: SchedulingContext, account: AccountFacts, meeting: Meeting): Promise<boolean> {
  const own = await attendingAddress(context, account, meeting);
  return own !== undefined && !/^CHAIR$/i.test(parameterOf(meeting.attendees.get(own), 'ROLE'));
}

/** Some clients name their user as the organiser in any calendar. Answers would then look for the meeting in the wrong account. */
async function withOwnerAsOrganiser(
  context: SchedulingContext,
  target: Target,
  owner: AccountFacts,
  sent: Meeting,
): Promise<Meeting> {
  const { sentBy } = writerOf(target);
  const hasGuests = [...sent.attendees.values()].some(isServerScheduled);
  const written = sent.organiserLine?.value.trim() ?? '';
  // Android writes the name of its account, and other clients the URL of a principal.
  const isName = /^mailto:[^@]+$/i.test(written) && !(await isInvited(context, owner, sent));
  const isOwnName = isName || written.includes(`/principals/${owner.mailboxId}`);
  const writer = sentBy === undefined ? null : await accountAt(context, sentBy);
  const isWriter =
    writer !== null &&
    (await isOwnAddress(context, writer, sent.organiser)) &&
    (await copyOf(context, writer.mailboxId, sent.uid)) === undefined;
  if (!hasGuests || !(isWriter || (sent.organiser === '' && isOwnName))) return sent;

  const organiser = ownerLine('ORGANIZER', owner, sentBy === undefined ? {} : { 'SENT-BY': `mailto:${sentBy}` });
  const chair = ownerLine('ATTENDEE', owner, { ROLE: 'CHAIR', PARTSTAT: 'ACCEPTED' });
  // Those clients also list their user as the host.
  const isHost = (line: Property): boolean =>
    (isWriter ? addressOf(line) === sent.organiser : line.value.trim() === written) &&
    (/^CHAIR$/i.test(parameterOf(line, 'ROLE')) || answerOf(line) === 'ACCEPTED');
  const hasOwner = sent.attendees.has(owner.address);
  return sent.map((part) =>
    mapPeople(
      mapPeople(part, 'ORGANIZER', () => organiser),
      'ATTENDEE',
      (line) => (isHost(line) ? (hasOwner ? null : chair) : line),
    ),
  );
}

/** Outlook's add-on names the organiser of a changed occurrence by another of their addresses, or by none. */
async function withOneOrganiser(context: SchedulingContext, account: AccountFacts, sent: Meeting): Promise<Meeting> {
  const named = new Set([...sent.parts.values()].flatMap((part) => propertiesOf(part, 'ORGANIZER').map(addressOf)));
  named.delete(sent.organiser);
  for (const address of named) if (address !== '' && !(await isOwnAddress(context, account, address))) return sent;
  return named.size === 0 ? sent : sent.map((part) => mapPeople(part, 'ORGANIZER', () => sent.organiserLine!));
}

/** Returns the address by which a guest answers. A meeting can list several of theirs, and a client changes only one. */
async function answeringAddress(
  context: SchedulingContext,
  { account, stored, sent }: Versions,
  own: string,
): Promise<string> {
  const hasNewAnswer = (address: string): boolean =>
    [...sent.parts].some(
      ([key, part]) => attendeeOf(part, address) && answerIn(part, address) !== answerIn(stored.at(key), address),
    );
  if (hasNewAnswer(own)) return own;

  const changed = [...stored.attendees.keys()].slice(0, attendeesMax).filter(hasNewAnswer);
  const owned = await mapBounded(changed, queriesAtOnceMax, (address) => isOwnAddress(context, account, address));
  return changed[owned.indexOf(true)] ?? own;
}

async function colleagueAt(
  context: SchedulingContext,
  account: AccountFacts,
  address: string,
): Promise<AccountFacts | null> {
  const other = address === '' ? null : await accountAt(context, address);
  return other !== null && (await areColleagues(context, account, other)) ? other : null;
}

/** The client of an attendee also applies the mail of outside organisers, so only a colleague's meeting is protected. */
async function requireSameTimes(context: SchedulingContext, { account, stored, sent }: Versions): Promise<void> {
  if (sent.organiser === '' || (stored.organiser === sent.organiser && !contradicts(stored, sent))) return;
  if (await colleagueAt(context, account, stored.organiser))
    throw organiserOnly('the time or the organiser of a meeting');
}

export async function decideRemoval(
  context: SchedulingContext,
  target: Target,
  item: Item,
  sendsReply: boolean,
): Promise<Consequences> {
  const meeting = Meeting.of(target.collection.type === 'calendar' && !isInbox(target.collection) ? item.text : null);
  const account = meeting.organiser === '' ? null : await accountOfMailbox(context, target.owner);
  const role = account && (await roleIn(context, account, meeting));
  if (role === null || (role.role === 'attendee' && !sendsReply)) return { tasks: [] };

  // An import can leave the same meeting in two calendars.
  const copies = await copiesOf(context, target.owner, meeting.uid);
  if (copies.filter((each) => each.meeting.organiser === meeting.organiser).length > 1) return { tasks: [] };

  const tasks = tasksFor(context, {
    ...role,
    ...writerOf(target),
    uid: meeting.uid,
    before: target.isByServer ? withServerAgent(meeting).text : item.text,
    after: null,
    sendsNoMail: target.sendsNoMail === true || isOver(context, item.facts),
  });
  if (tasks.length === 0) return { tasks };

  const history = await historyOf(context, target.owner, meeting.uid, meeting.organiser);
  return { tasks, memo: { ...history, value: { ...history.value, removedSequence: meeting.sequence } } };
}

export const hasOrganiser = ({ component }: ReadItem): boolean =>
  component.components.some((each) => propertiesOf(each, 'ORGANIZER').length > 0);

/** Most clients keep SCHEDULE-AGENT=CLIENT as they keep any parameter that they do not know, and send nothing. */
function inheritsAgent({ stored, sent }: Versions): boolean {
  const people = stored.organiserLine ? [stored.organiserLine, ...stored.attendees.values()] : [];
  const isByClient = (line: Property): boolean => /^CLIENT$/i.test(parameterOf(line, 'SCHEDULE-AGENT'));
  return people.some(isByClient) && textOf(stored.calendar, 'PRODID') !== textOf(sent.calendar, 'PRODID');
}

/** A node of 0.3.0 would send the record of the removed guests to all others. */
async function withRecordsSettled(context: SchedulingContext, stored: Meeting, meeting: Meeting): Promise<Meeting> {
  if (uninvitedOf(meeting).size === 0) return meeting;
  if (!(await isFeatureOn(context, '0.4.0'))) return meeting.map(withoutRecords);
  return (await hasOnlyNewGroups(context, stored, meeting)) ? withGroupsOpen(stored, meeting) : meeting;
}

async function asOrganiser(
  context: SchedulingContext,
  target: Target,
  versions: Versions,
  sender: string,
): Promise<Meeting> {
  const { account, stored, sent } = versions;
  const own = sent.attendees.has(sender) ? sender : await attendingAddress(context, account, sent);
  const keepsAnswers = typeof target.ifEtag !== 'string' || target.ifEtag === '*';
  const marked = await withRoomsMarked(context, account, sent);
  const memberCount = [...stored.attendees.values()].filter(groupOf).length;
  const expanded = await withGroupMembers(context, account, {
    stored,
    sent: marked,
    // Only a client that has read the item has its ETag. The Schedule-Tag comes with the reply to a write.
    isComplete:
      target.isByServer === true || !keepsAnswers || (target.ifScheduleTag !== undefined && memberCount === 1),
  });
  const meeting = await withRecordsSettled(context, stored, reviseAsOrganiser(stored, expanded, keepsAnswers, own));
  if (!stored.isEmpty) return meeting;

  // A client moves a meeting, or takes back its removal, by DELETE and PUT. The invitation must outrank the cancellation.
  const { removedSequence = -Infinity } = (await historyOf(context, account.mailboxId, sent.uid, sender)).value;
  return meeting.map((part) => withSequence(part, Math.max(sequenceOf(part), removedSequence + 2)));
}

async function asGuest(
  context: SchedulingContext,
  target: Target,
  { account, stored, sent }: Versions,
  own: string,
): Promise<ReturnType<typeof reviseAsGuest>> {
  const colleague = await colleagueAt(context, account, stored.organiser);
  const original = colleague && (await copyOf(context, colleague.mailboxId, stored.uid))?.meeting;
  // The client can be ahead of the server if that colleague's own client has mailed the change.
  const isAhead = (latest: Meeting): boolean =>
    latest.sequence > stored.sequence && [...sent.parts.keys()].every((key) => !hasMoved(latest, sent, key));
  const mayBeUpdate = !original || isAhead(original);

  // A client can still list a person whom the organiser has removed, and that is no forward.
  const removed = original ? uninvitedOf(original) : new Set<string>();
  for (const address of stored.attendees.keys()) removed.delete(address);
  const current = sent.map((part) => mapPeople(part, 'ATTENDEE', (line, each) => (removed.has(each) ? null : line)));

  const answersOverrides = target.isByServer !== true;
  return reviseAsGuest(stored, current, { own, mayBeUpdate, answersOverrides, nowMs: context.clock.nowMs() });
}

/** A mail client files an invitation when its user answers, also one that has arrived after its cancellation. */
async function unlessCancelled(context: SchedulingContext, account: AccountFacts, sent: Meeting): Promise<Meeting> {
  const { versions } = (await historyOf(context, account.mailboxId, sent.uid, sent.organiser)).value;
  const cancel = versions.find(
    ({ key, isCancelled, sequence }) => key === null && isCancelled && sequence > sent.sequence,
  );
  return cancel ? sent.map((part) => withSequence(withLine(part, 'STATUS', 'CANCELLED'), cancel.sequence)) : sent;
}

/** Returns the title of a coming event that gains unanswered guests. */
function titleIfUninvited(context: SchedulingContext, { item, read }: Save): Pick<Consequences, 'uninvitedTitle'> {
  const [part] = read.component.components.filter((each) => firstOf(each, 'ATTENDEE'));
  if (part?.name !== 'VEVENT' || isOver(context, read.facts)) return {};

  const { organiser, attendees } = new Meeting(read.component);
  const known = Meeting.of(item?.text).attendees;
  const isWaiting = ([address, line]: [string, Property]): boolean =>
    !known.has(address) && isServerScheduled(line) && answerOf(line) === unanswered;
  return organiser === '' && [...attendees].some(isWaiting)
    ? { uninvitedTitle: textOf(part, 'SUMMARY').slice(0, 200) }
    : {};
}

/** A client can upload an entire calendar, so there is at most one notice in an hour. A full mailbox does not fail the save. */
export async function reportNoOrganiser(context: SchedulingContext, owner: string, title: string): Promise<void> {
  const id = digestOf('no organiser', String(Math.floor(context.clock.nowMs() / hourMs)));
  await storeInInbox({ ...context, principal: context.options.principal }, owner, id, ({ calendar }) => ({
    subject: calendar.notSentSubject(title || calendar.noTitle),
    lines: [calendar.noOrganiser, calendar.inviteAgain],
  })).catch(fallback(null));
}

export async function decideSave(context: SchedulingContext, target: Target, save: Save): Promise<Revision> {
  const { item, read } = save;
  const { facts } = read;
  const isMeeting = hasOrganiser(read) || /^ORGANIZER/im.test(item?.text ?? '');
  const account =
    isMeeting && target.collection.type === 'calendar' ? await accountOfMailbox(context, target.owner) : null;
  if (account === null) return { ...plain, ...titleIfUninvited(context, save) };

  let stored = Meeting.of(item?.text);
  let sent = new Meeting(read.component);
  if (target.isByServer || inheritsAgent({ account, stored, sent })) {
    stored = withServerAgent(stored);
    sent = withServerAgent(sent);
  }
  if (stored.organiser !== sent.organiser || sent.organiser === '')
    sent = await withOwnerAsOrganiser(context, target, account, sent);

  const formerRole = await roleIn(context, account, stored);
  const wasOrganiser = formerRole?.role === 'organiser';
  let role = await roleIn(context, account, sent);
  if (wasOrganiser && role?.role !== 'organiser')
    return { ...plain, ...(await decideRemoval(context, target, item!, false)), ...titleIfUninvited(context, save) };

  // A guest's client can drop the people of a meeting, or write its own user as the organiser.
  const losesOrganiser = role === null ? ['', stored.organiser].includes(sent.organiser) : role.role === 'organiser';
  if (formerRole?.role === 'attendee' && stored.uid === sent.uid && losesOrganiser && !target.isByServer) {
    await requireSameTimes(context, { account, stored, sent });
    const line = stored.organiserLine!;
    if (sent.organiser !== stored.organiser) sent = sent.map((part) => withProperty(part, line));
    role = formerRole;
  }
  if (role === null) return { ...plain, ...titleIfUninvited(context, save) };
  if (sent.exceptionCount > exceptionsMax)
    throw refused('tooManyOccurrences', {
      problem: `The meeting has more than ${exceptionsMax} changed occurrences.`,
      fix: 'end the series, and start a new one.',
    });

  const copies = stored.organiser === '' ? await copiesOf(context, target.owner, facts.uid) : [];
  const twin = copies.find(({ meeting }) => meeting.organiser !== '');
  const isAnswer = twin?.meeting.organiser === sent.organiser && role.role === 'attendee' && item === null;
  // Within one calendar, the actor refuses the UID.
  if (twin && !isAnswer && twin.collection.name !== target.collection.name) throw meetingExists();
  if (isAnswer && (await save.mayRead(twin))) stored = withServerAgent(twin.meeting);
  if (!wasOrganiser) await requireSameTimes(context, { account, stored, sent });
  if (!wasOrganiser && (stored.organiser !== sent.organiser || stored.uid !== sent.uid)) stored = Meeting.of(null);

  if (role.role === 'organiser') sent = await withOneOrganiser(context, account, sent);
  else role = { ...role, sender: await answeringAddress(context, { account, stored, sent }, role.sender) };

  const isPast = isOver(context, facts) && isOver(context, item?.facts);
  const versions = { account, stored, sent };
  let meeting = sent;
  let forwardedTo: readonly string[] = [];
  if (role.role === 'organiser') {
    checkMeeting(sent);
    if (!isPast || !stored.isEmpty) meeting = await asOrganiser(context, target, versions, role.sender);
  } else if (isAnswer) {
    // Thunderbird answers from the message before it has synced, under a name of its own. The copy takes that name.
    meeting = withOwnAnswers(stored, sent, role.sender);
  } else if (stored.isEmpty) meeting = await unlessCancelled(context, account, sent);
  else ({ meeting, added: forwardedTo } = await asGuest(context, target, versions, role.sender));

  const forced = [sent.organiserLine!, ...sent.attendees.values()]
    .filter(({ parameters }) => parameters.has('SCHEDULE-FORCE-SEND'))
    .map(addressOf);
  meeting = meeting.map((part) => withoutParameters(part, 'SCHEDULE-FORCE-SEND'));
  const isMailedByClient = isAnswer && !isServerScheduled(sent.organiserLine);
  const tasks = tasksFor(context, {
    ...role,
    ...writerOf(target),
    ...(wasOrganiser && stored.organiser !== sent.organiser && { formerOrganiser: stored.organiser }),
    ...(forwardedTo.length > 0 && { forwardedTo: forwardedTo.slice(0, attendeesMax) }),
    uid: facts.uid,
    before: stored.isEmpty ? null : stored.text,
    after: meeting.text,
    forced,
    sendsNoMail: isPast || isMailedByClient || target.sendsNoMail === true,
  });
  return { meeting, removals: isAnswer ? [removalOf(twin)] : [], tasks };
}
