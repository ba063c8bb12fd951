/**
 * The one way in which a user changes an event, task or card. The turn that stores the change of a meeting also stores the task that
 * tells its participants (RFC 6638 §3.2). A writer of a shared calendar acts for its owner.
 *
 * Refusals have the codes of the actor and of `readItem`, or `tooManyAttendees`, `tooManyOccurrences`, `mixedOrganisers`,
 * `organiserOnly`, `meetingExists` or `roomTaken`.
 */
import { fallback, type OperationError, refused } from '../../../runtime/base/errors.ts';
import type { ReadItem } from '../../mail/calendar/item.ts';
import { isInbox } from '../../user-data/collection-access/home.ts';
import { hidesAlarms, withStoredAlarms } from '../../user-data/collection-access/owners-alarms.ts';
import { accountOfMailbox, roomOf } from '../../user-data/collection-access/people.ts';
import { type Change, collectionsOf, type Item, type Task, type Viewer } from '../../user-data/collections/protocol.ts';
import { reportMasked } from './assistants.ts';
import { type Consequences, decideRemoval, decideSave, hasOrganiser, reportNoOrganiser } from './decide.ts';
import { Meeting } from './meeting.ts';
import type { SchedulingContext } from './message.ts';
import { type Told, toldOf } from './plan.ts';
import { requireFreeRoom } from './rooms.ts';
import { startTasks } from './run-tasks.ts';
import {
  type Copy,
  checkedItem,
  type Place,
  removalOf,
  roleIn,
  type Target,
  untilWritten,
  type Write,
  write,
} from './stored.ts';

export type { Place };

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

interface Plan extends Consequences {
  readonly changes: readonly Change[];
}

/** A null text removes the item. */
type Edit = Target & { readonly text: string | null };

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
  const mayRead = async (copy: Copy): Promise<boolean> =>
    (await itemAt(context, { ...request, collection: copy.collection, name: copy.item.name })) !== null;
  const { meeting, removals, ...consequences } = await decideSave(context, request, { item, read, mayRead });
  const isAsSent = meeting === null || meeting.text === new Meeting(read.component).map((part) => part).text;
  const text = isAsSent ? request.text : meeting.text;
  const { etag, facts } = isAsSent ? read : checkedItem(text, 'calendar');
  const scheduleTag = meeting && etag;
  return {
    changes: [
      ...removals,
      { kind: 'put', collection, name, text, etag, facts, scheduleTag, ifEtag: item?.etag ?? null },
    ],
    ...consequences,
    // A task adds SCHEDULE-STATUS.
    saved: { isNew: item === null, etag: isAsSent && consequences.tasks.length === 0 ? etag : null, scheduleTag },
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
  const { saved, tasks, uninvitedTitle } = await untilWritten(context, `${owner} ${read.facts.uid}`, async () => {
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
      memo: plan.memo,
      ...(await roomCondition(context, request, changes)),
    });
    return isAsSent ? plan : { ...plan, saved: { ...plan.saved, etag: null } };
  });

  // The page warns before it saves.
  if (read.facts.isPrivate && isMaskedFor(viewer) && !request.isByServer && request.userAddress !== undefined)
    await reportMasked(context, owner, request.userAddress).catch(fallback(null));
  await startTasks(context, owner, tasks);
  if (uninvitedTitle !== undefined) await reportNoOrganiser(context, owner, uninvitedTitle);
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

    const { tasks, memo } = await decideRemoval(context, request, item, sendsReply);
    await write(context, owner, { viewer, changes: [removalOf({ collection, item })], tasks, memo });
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
  return { changes: [removalOf({ collection, item })], ...(await decideRemoval(context, edit, item, true)) };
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
  const memo = plans.find((plan) => plan.memo)?.memo;

  await write(context, first.owner, {
    viewer,
    changes,
    tasks,
    memo,
    ...(await roomCondition(context, first, changes)),
  });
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
    const { tasks, memo } = replaced
      ? await decideRemoval(context, { ...to, userAddress: from.userAddress }, replaced, true)
      : { tasks: [], memo: undefined };
    await write(context, to.owner, {
      viewer,
      changes,
      tasks,
      memo,
      ...(await roomCondition(context, to, changes)),
    });
    return { isNew: replaced === null, removal, tasks };
  });

  if (!isWithin) await write(context, from.owner, { viewer: from.viewer, changes: [moved.removal] });
  await startTasks(context, to.owner, moved.tasks);
  return { isNew: moved.isNew };
}
