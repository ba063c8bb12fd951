/**
 * The one way in which a user changes an event, task or card. The turn that stores the change of a meeting also stores the task that
 * tells its participants (RFC 6638 §3.2). A writer of a shared calendar acts for its owner.
 *
 * Refusals have the codes of the actor and of `readItem`, or `tooManyAttendees`, `tooManyOccurrences`, `mixedOrganisers`,
 * `organiserOnly`, `meetingExists` or `roomTaken`.
 */
import { dayMs } from '../../../runtime/base/durations.ts';
import { fallback, type OperationError, refused } from '../../../runtime/base/errors.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import { propertiesOf } from '../../mail/calendar/content-lines.ts';
import { newProperty } from '../../mail/calendar/edit.ts';
import type { ReadItem } from '../../mail/calendar/item.ts';
import type { ItemFacts } from '../../mail/calendar/item-facts.ts';
import { isInbox } from '../../user-data/collection-access/home.ts';
import { hidesAlarms, withStoredAlarms } from '../../user-data/collection-access/owners-alarms.ts';
import { accountAt, accountOfMailbox, areColleagues, roomOf } from '../../user-data/collection-access/people.ts';
import {
  type Change,
  type CollectionName,
  collectionsOf,
  type Item,
  type Task,
  type Viewer,
} from '../../user-data/collections/protocol.ts';
import { reportMasked } from './assistants.ts';
import { withGroupMembers } from './groups.ts';
import {
  addressOf,
  having,
  isServerScheduled,
  Meeting,
  mapPeople,
  withoutParameters,
  withServerAgent,
} from './meeting.ts';
import { attendeesMax, type MeetingChange, exceptionsMax, type SchedulingContext } from './message.ts';
import { type Told, toldOf, variantsOf } from './plan.ts';
import { contradicts, reviseAsOrganiser, withAnswersOf, withMovedOccurrences, withOwnAnswers } from './revise.ts';
import { withRoomsMarked } from './room-requests.ts';
import { requireFreeRoom } from './rooms.ts';
import { startTasks } from './run-tasks.ts';
import {
  attendingAddress,
  checkedItem,
  copiesOf,
  copyOf,
  isOwnAddress,
  removalOf,
  roleIn,
  tasksFor,
  untilWritten,
  type Write,
  write,
} from './stored.ts';

export interface Place {
  /** The id of the mailbox that owns the collection. */
  readonly owner: string;
  readonly viewer: Viewer;
  readonly collection: CollectionName;
  readonly name: string;
}

interface Target extends Place {
  /** Null requires that the item does not exist, and `*` that it does. */
  readonly ifEtag?: string | null | undefined;
  readonly ifScheduleTag?: string | undefined;
  /** The address of the signed-in user. */
  readonly userAddress?: string | undefined;
  /** Set if no calendar client makes the change, so that SCHEDULE-AGENT does not count. */
  readonly isByServer?: true;
  /** The calendars of colleagues and rooms still follow. */
  readonly sendsNoMail?: boolean;
}

interface Saved {
  readonly isNew: boolean;
  /** Null if the stored text is not the given one (RFC 4791 §5.3.4). */
  readonly etag: string | null;
  readonly scheduleTag: string | null;
}

/** Only a change with `isByServer` lists anyone. */
interface Reported {
  readonly told: Told;
}

interface Revision {
  /** Null to store the client's text as an item that is no meeting of the owner. */
  readonly meeting: Meeting | null;
  readonly removals: readonly Change[];
  readonly tasks: readonly Task[];
}

interface Plan {
  readonly changes: readonly Change[];
  readonly tasks: readonly Task[];
}

/** A null text removes the item. */
type Edit = Target & { readonly text: string | null };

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

const noSuchItem = (): OperationError => refused('noSuchItem', 'The item does not exist.');

function requireNoInbox({ collection }: Place): void {
  if (isInbox(collection))
    throw refused('notPermitted', {
      problem: 'Only the server files items in the scheduling inbox.',
      fix: 'use a calendar.',
    });
}

const isMaskedFor = (viewer: Viewer): boolean => viewer !== 'owner' && !viewer.seesPrivate;

async function itemAt(
  { core, options }: SchedulingContext,
  { owner, viewer, collection, name }: Place,
): Promise<Item | null> {
  const [item = null] = await core.query(
    collectionsOf(owner),
    { kind: 'get', viewer, collection, names: [name], withText: true },
    options,
  );
  if (isMaskedFor(viewer) && item?.facts.isPrivate)
    throw refused('notPermitted', { problem: 'The item is private.', fix: 'ask its owner to change it.' });
  return item;
}

/** The write checks this too. But earlier refusals would tell a reader about other calendars, and a move would stop halfway. */
async function requireWriter(
  { core, options }: SchedulingContext,
  { owner, viewer, collection }: Place,
): Promise<void> {
  if (viewer === 'owner') return;

  const { collections } = await core.query(collectionsOf(owner), { kind: 'home', viewer }, options);
  if (
    !collections.some(
      ({ type, name, right }) => type === collection.type && name === collection.name && right === 'write',
    )
  )
    throw refused('notPermitted', { problem: 'You lack the right to do this.', fix: 'ask the owner for it.' });
}

function unmetCondition({ ifEtag, ifScheduleTag }: Target, item: Item | null): OperationError | null {
  const hasEtag = ifEtag === undefined || (ifEtag === '*' ? item !== null : ifEtag === (item?.etag ?? null));
  if (hasEtag && (ifScheduleTag === undefined || ifScheduleTag === item?.scheduleTag)) return null;
  return refused('itemChanged', {
    problem: 'The item was created, changed or removed in the meantime.',
    fix: 'load it again, and repeat the change.',
  });
}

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

/** Some clients name their user as the organiser in any calendar. Answers would then look for the meeting in the wrong account. */
async function withOwnerAsOrganiser(
  context: SchedulingContext,
  target: Target,
  owner: AccountFacts,
  sent: Meeting,
): Promise<Meeting> {
  const { sentBy } = writerOf(target);
  const writer = sentBy === undefined ? null : await accountAt(context, sentBy);
  if (writer === null || !(await isOwnAddress(context, writer, sent.organiser))) return sent;
  if (![...sent.attendees.values()].some(isServerScheduled) || (await copyOf(context, writer.mailboxId, sent.uid)))
    return sent;

  const line = having(
    newProperty('ORGANIZER', `mailto:${owner.address}`, { 'SENT-BY': `mailto:${sentBy}` }),
    'CN',
    owner.displayName,
  );
  return sent.map((part) => mapPeople(part, 'ORGANIZER', () => line));
}

/** The client of an attendee also applies the mail of outside organisers, so only a colleague's meeting is protected. */
async function requireSameTimes(
  context: SchedulingContext,
  account: AccountFacts,
  stored: Meeting,
  sent: Meeting,
): Promise<void> {
  if (stored.organiser === '' || (stored.organiser === sent.organiser && !contradicts(stored, sent))) return;

  const organiser = await accountAt(context, stored.organiser);
  if (organiser !== null && (await areColleagues(context, account, organiser)))
    throw organiserOnly('the time or the organiser of a meeting');
}

async function tasksForRemoval(
  context: SchedulingContext,
  target: Target,
  item: Item,
  sendsReply: boolean,
): Promise<Task[]> {
  const meeting = Meeting.of(target.collection.type === 'calendar' && !isInbox(target.collection) ? item.text : null);
  const account = meeting.organiser === '' ? null : await accountOfMailbox(context, target.owner);
  const role = account && (await roleIn(context, account, meeting));
  if (role === null || (role.role === 'attendee' && !sendsReply)) return [];

  // An import can leave the same meeting in two calendars.
  const copies = await copiesOf(context, target.owner, meeting.uid);
  if (copies.filter((each) => each.meeting.organiser === meeting.organiser).length > 1) return [];
  return tasksFor(context, {
    ...role,
    ...writerOf(target),
    uid: meeting.uid,
    before: target.isByServer ? withServerAgent(meeting).text : item.text,
    after: null,
    sendsNoMail: target.sendsNoMail === true || isOver(context, item.facts),
  });
}

const hasOrganiser = ({ component }: ReadItem): boolean =>
  component.components.some((each) => propertiesOf(each, 'ORGANIZER').length > 0);

async function revise(
  context: SchedulingContext,
  target: Target,
  item: Item | null,
  read: ReadItem,
): Promise<Revision> {
  const { component, facts } = read;
  const account = hasOrganiser(read) ? await accountOfMailbox(context, target.owner) : null;
  if (account === null) return item ? { ...plain, tasks: await tasksForRemoval(context, target, item, false) } : plain;

  let stored = Meeting.of(item?.text);
  let sent = new Meeting(component);
  if (target.isByServer) {
    stored = withServerAgent(stored);
    sent = withServerAgent(sent);
  }
  if (stored.organiser !== sent.organiser) sent = await withOwnerAsOrganiser(context, target, account, sent);
  const role = await roleIn(context, account, sent);
  const wasOrganiser = stored.organiser !== '' && (await isOwnAddress(context, account, stored.organiser));
  if (wasOrganiser && role?.role !== 'organiser')
    return { ...plain, tasks: await tasksForRemoval(context, target, item!, false) };
  if (role === null) return plain;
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
  if (isAnswer)
    stored = (await itemAt(context, { ...target, collection: twin.collection, name: twin.item.name }))
      ? twin.meeting
      : stored;
  if (!wasOrganiser) await requireSameTimes(context, account, stored, sent);
  if (!wasOrganiser && stored.organiser !== sent.organiser) stored = Meeting.of(null);

  const sendsNoMail = isOver(context, facts) && isOver(context, item?.facts);
  const keepsAnswers = typeof target.ifEtag !== 'string' || target.ifEtag === '*';
  let meeting = sent;
  if (role.role === 'organiser') {
    checkMeeting(sent);
    const own = sent.attendees.has(role.sender) ? role.sender : await attendingAddress(context, account, sent);
    if (!sendsNoMail || !stored.isEmpty)
      meeting = reviseAsOrganiser(
        stored,
        await withGroupMembers(context, account, stored, await withRoomsMarked(context, account, sent)),
        keepsAnswers,
        own,
      );
  } else if (isAnswer) {
    // Thunderbird answers from the message before it has synced, under a name of its own. The copy takes that name.
    meeting = withOwnAnswers(stored, sent, role.sender);
  } else {
    meeting = withMovedOccurrences(stored, sent);
    if (target.ifScheduleTag !== undefined) meeting = withAnswersOf(stored, meeting, role.sender);
  }

  const forced = [sent.organiserLine!, ...sent.attendees.values()]
    .filter(({ parameters }) => parameters.has('SCHEDULE-FORCE-SEND'))
    .map(addressOf);
  meeting = meeting.map((part) => withoutParameters(part, 'SCHEDULE-FORCE-SEND'));
  const tasks = tasksFor(context, {
    ...role,
    ...writerOf(target),
    ...(wasOrganiser && stored.organiser !== sent.organiser && { formerOrganiser: stored.organiser }),
    uid: facts.uid,
    before: stored.isEmpty ? null : stored.text,
    after: meeting.text,
    forced,
    sendsNoMail: sendsNoMail || target.sendsNoMail === true,
  });
  return { meeting, removals: isAnswer ? [removalOf(twin)] : [], tasks };
}

/** A room does not sign in, so its calendar is only written as a shared one. */
async function roomCondition(context: SchedulingContext, place: Place, changes: readonly Change[]): Promise<Write> {
  const account =
    place.viewer === 'owner' || place.collection.type !== 'calendar'
      ? null
      : await accountOfMailbox(context, place.owner);
  if (account === null || !(await roomOf(context, account))) return {};

  const bookings = changes.flatMap((change) => (change.kind === 'put' ? [Meeting.of(change.text)] : []));
  return await requireFreeRoom(context, account, bookings, changes);
}

/** Returns a viewer for one write to two collections of an account. Check the right to each of them first. */
const jointViewer = (one: Viewer, other: Viewer): Viewer =>
  one === 'owner' || other === 'owner' ? other : { ...other, grantees: [...one.grantees, ...other.grantees] };

async function planSave(
  context: SchedulingContext,
  request: Target & { readonly text: string },
  item: Item | null,
  read: ReadItem,
): Promise<Plan & { readonly saved: Saved }> {
  const { collection, name } = request;
  const { meeting, removals, tasks } = await revise(context, request, item, read);
  const isAsSent = meeting === null || meeting.text === new Meeting(read.component).map((part) => part).text;
  const text = isAsSent ? request.text : meeting.text;
  const { etag, facts } = isAsSent ? read : checkedItem(text, 'calendar');
  const scheduleTag = meeting && etag;
  return {
    changes: [
      ...removals,
      { kind: 'put', collection, name, text, etag, facts, scheduleTag, ifEtag: item?.etag ?? null },
    ],
    tasks,
    // A task adds SCHEDULE-STATUS.
    saved: { isNew: item === null, etag: isAsSent && tasks.length === 0 ? etag : null, scheduleTag },
  };
}

const reportOf = (target: Target | undefined, tasks: readonly Task[]): Reported => ({
  told: toldOf(target?.isByServer ? tasks : []),
});

export async function saveItem(
  context: SchedulingContext,
  request: Target & { readonly text: string },
): Promise<Saved & Reported> {
  const { owner, viewer, collection } = request;
  requireNoInbox(request);
  const read = checkedItem(request.text, collection.type);

  // A new item needs no read, unless its write fails.
  let isPresumedNew = request.ifEtag === null && viewer === 'owner' && !hasOrganiser(read);
  const { saved, tasks } = await untilWritten(context, `${owner} ${read.facts.uid}`, async () => {
    const item = isPresumedNew ? null : await itemAt(context, request);
    isPresumedNew = false;
    await requireWriter(context, request);
    const unmet = unmetCondition(request, item);
    if (unmet !== null) return unmet;

    const text = item && hidesAlarms(context, viewer, true) ? withStoredAlarms(request.text, item.text!) : request.text;
    const isAsSent = text === request.text;
    const plan = await planSave(context, { ...request, text }, item, isAsSent ? read : checkedItem(text, 'calendar'));
    const { changes } = plan;
    await write(context, owner, {
      viewer,
      changes,
      tasks: plan.tasks,
      ...(await roomCondition(context, request, changes)),
    });
    return isAsSent ? plan : { ...plan, saved: { ...plan.saved, etag: null } };
  });

  // The page warns before it saves.
  if (read.facts.isPrivate && isMaskedFor(viewer) && !request.isByServer && request.userAddress !== undefined)
    await reportMasked(context, owner, request.userAddress).catch(fallback(null));
  await startTasks(context, owner, tasks);
  return { ...saved, ...reportOf(request, tasks) };
}

/** The organiser's removal cancels a meeting. An attendee's declines it, unless `sendsReply` is false (RFC 6638 §8.1). */
export async function removeItem(
  context: SchedulingContext,
  request: Target & { readonly sendsReply?: boolean },
): Promise<Reported> {
  const { owner, viewer, collection, name, sendsReply = true } = request;
  const stored = await untilWritten(context, `${owner} ${name}`, async () => {
    const item = await itemAt(context, request);
    if (item === null) return noSuchItem();
    const unmet = unmetCondition(request, item);
    if (unmet !== null) return unmet;

    const tasks = await tasksForRemoval(context, request, item, sendsReply);
    await write(context, owner, { viewer, changes: [removalOf({ collection, item })], tasks });
    return tasks;
  });

  await startTasks(context, owner, stored);
  return reportOf(request, stored);
}

async function planEdit(context: SchedulingContext, edit: Edit): Promise<Plan> {
  const { collection, text } = edit;
  requireNoInbox(edit);
  const item = await itemAt(context, edit);
  await requireWriter(context, edit);
  const unmet = unmetCondition(edit, item);
  if (unmet !== null) throw unmet;

  if (text !== null) return await planSave(context, { ...edit, text }, item, checkedItem(text, collection.type));
  if (item === null) throw noSuchItem();
  return { changes: [removalOf({ collection, item })], tasks: await tasksForRemoval(context, edit, item, true) };
}

/**
 * Applies edits within one account in one turn. They reach the participants in order, so one can take a room that an earlier one
 * releases. Call it within `untilWritten`.
 */
export async function editItems(context: SchedulingContext, edits: readonly Edit[]): Promise<Reported> {
  const [first] = edits;
  if (first === undefined) return reportOf(first, []);

  const plans = await Promise.all(edits.map((edit) => planEdit(context, edit)));
  const changes = plans.flatMap((plan) => plan.changes);
  const tasks = plans
    .flatMap((plan) => plan.tasks)
    .map((task, at, all) => (at === 0 ? task : { ...task, waitsFor: all[at - 1]!.id }));
  const viewer = edits.map((edit) => edit.viewer).reduce(jointViewer);

  await write(context, first.owner, { viewer, changes, tasks, ...(await roomCondition(context, first, changes)) });
  await startTasks(context, first.owner, tasks);
  return reportOf(first, tasks);
}

/** Answers and updates look for a meeting in the accounts of its participants. */
async function requireNoMeeting(context: SchedulingContext, owners: readonly string[], item: Item): Promise<void> {
  const meeting = Meeting.of(item.text);
  for (const owner of meeting.attendees.size === 0 ? [] : owners) {
    const account = await accountOfMailbox(context, owner);
    if (account && (await roleIn(context, account, meeting)))
      throw refused('notPermitted', {
        problem: 'A meeting cannot move to the calendar of another account.',
        fix: 'invite that account instead.',
      });
  }
}

/** Is one turn within an account. Between accounts it writes before it removes, so an interruption leaves the item in both. */
export async function moveItem(
  context: SchedulingContext,
  { from, to, overwrites }: { readonly from: Target; readonly to: Place; readonly overwrites: boolean },
): Promise<{ readonly isNew: boolean }> {
  requireNoInbox(from);
  requireNoInbox(to);
  const isWithin = from.owner === to.owner;
  if (
    isWithin &&
    from.collection.type === to.collection.type &&
    from.collection.name === to.collection.name &&
    from.name === to.name
  )
    throw refused('notPermitted', {
      problem: 'The source and the destination are the same.',
      fix: 'choose another destination.',
    });

  const moved = await untilWritten(context, `${from.owner} ${from.name}`, async () => {
    const item = await itemAt(context, from);
    if (item === null) return noSuchItem();
    const replaced = await itemAt(context, to);
    await Promise.all([requireWriter(context, from), requireWriter(context, to)]);
    const unmet = unmetCondition(from, item) ?? (overwrites ? null : unmetCondition({ ...to, ifEtag: null }, replaced));
    if (unmet !== null) return unmet;
    if (!isWithin) await requireNoMeeting(context, [from.owner, to.owner], item);

    const { collection, name } = to;
    const { etag, facts, scheduleTag } = item;
    const removal = removalOf({ collection: from.collection, item });
    const changes: Change[] = [
      ...(isWithin ? [removal] : []),
      ...(replaced ? [removalOf({ collection, item: replaced })] : []),
      { kind: 'put', collection, name, text: item.text!, etag, facts, scheduleTag, ifEtag: null },
    ];
    const viewer = isWithin ? jointViewer(from.viewer, to.viewer) : to.viewer;
    const tasks = replaced
      ? await tasksForRemoval(context, { ...to, userAddress: from.userAddress }, replaced, true)
      : [];
    await write(context, to.owner, {
      viewer,
      changes,
      tasks,
      ...(await roomCondition(context, to, changes)),
    });
    return { isNew: replaced === null, removal, tasks };
  });

  if (!isWithin) await write(context, from.owner, { viewer: from.viewer, changes: [moved.removal] });
  await startTasks(context, to.owner, moved.tasks);
  return { isNew: moved.isNew };
}
