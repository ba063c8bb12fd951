/**
 * `Event/set`: runs one action. It applies the change to the stored version, and starts again if that changes before the write.
 * Scheduling informs the guests.
 */
import { z } from 'zod';
import { fallback, OperationError, refused } from '../../../../runtime/base/errors.ts';
import { Meeting } from '../../../delivery/scheduling/meeting.ts';
import { attendeesMax, digestOf } from '../../../delivery/scheduling/message.ts';
import { editItems, moveItem, removeItem, saveItem } from '../../../delivery/scheduling/save.ts';
import { checkedItem, roleIn, untilWritten } from '../../../delivery/scheduling/stored.ts';
import { parseAddress } from '../../../mail/address.ts';
import { calendarBytesMax } from '../../../mail/calendar/content-lines.ts';
import type { Handle } from '../../../user-data/collection-access/home.ts';
import { getItems, isMasked } from '../../../user-data/collection-access/items.ts';
import { type Arguments, idText, invalidArguments, parseArguments } from '../call.ts';
import { type CollectionContext, placeOf, requireHandle } from './context.ts';
import { answerEvent, type Editor, newEvent, noSuchEvent, removeFromEvent, updateEvent } from './event-edit.ts';
import { answers } from './event-fields.ts';
import { eventRef } from './event-query.ts';
import { withFreeDates } from './event-rooms.ts';
import { timeText, zoneName } from './event-times.ts';
import { reverted } from './event-undo.ts';
import { frequencies, weekdays } from './repetition.ts';
import type { EventAction, EventChange, EventFields, EventRef } from './shapes.ts';

const text = z.string().max(calendarBytesMax).trim();
const guests = z
  .array(
    z.object({
      email: z.string().max(320).trim(),
      name: z.string().max(1_000).default(''),
      isOptional: z.boolean().default(false),
    }),
  )
  .max(4 * attendeesMax);
const time = z.object({ start: timeText, end: timeText, timeZone: zoneName.nullable(), isAllDay: z.boolean() });
const repetition = z.object({
  frequency: z.enum(frequencies),
  interval: z.int().min(1).default(1),
  weekdays: z
    .array(z.enum(weekdays))
    .default([])
    .transform((days) => weekdays.filter((day) => days.includes(day))),
  weekOfMonth: z.literal([-1, 1, 2, 3, 4, 5, null]).default(null),
  count: z.int().min(1).nullable().default(null),
  until: z.iso.date().nullable().default(null),
});
const reminder = z.object({
  by: z.enum(['notification', 'mail']),
  minutesBefore: z.int().min(-9_999_999).max(9_999_999),
});
const fields = z
  .object({
    title: text,
    time,
    place: text,
    description: text,
    link: text,
    guests,
    rooms: guests,
    reminders: z.array(reminder).max(100),
    isPrivate: z.boolean(),
    isBusy: z.boolean(),
    repetition: z.union([repetition, z.literal('notUnderstood'), z.null()]),
  })
  .partial();

const selection = z.strictObject({ ref: eventRef, scope: z.enum(['this', 'following', 'all']) });
const actions = z.discriminatedUnion('action', [
  z.strictObject({
    action: z.literal('create'),
    collectionId: idText,
    uid: z.string().regex(/^[!-~]{1,255}$/),
    fields: fields.extend({ time }),
  }),
  selection.extend({ action: z.literal('update'), fields, base: fields, moveTo: idText.optional() }),
  selection.extend({ action: z.literal('remove') }),
  selection.extend({ action: z.literal('answer'), answer: z.enum(answers) }),
  z.strictObject({ action: z.literal('bookFreeDates'), ref: eventRef }),
  z.strictObject({ action: z.literal('undo'), undo: z.string() }),
]);

/** The change of one item. It needs no signature: an Undo has only the rights that the user has anyway. */
const step = z.strictObject({
  collectionId: idText,
  name: idText,
  movedFrom: idText.optional(),
  before: z.string().nullable(),
  after: z.string().nullable(),
});

type Step = z.output<typeof step>;
type Action<Name> = Extract<EventAction, { action: Name }>;

/** An item as it was read. If it does not exist, it has no tag and an empty meeting. */
interface Stored {
  readonly handle: Handle;
  readonly name: string;
  readonly etag: string | null;
  readonly meeting: Meeting;
}

interface Version {
  readonly stored: Stored;
  readonly next: Meeting;
}

const nothing = Meeting.of(null);
const textOf = (meeting: Meeting): string | null => (meeting.isEmpty ? null : meeting.text);

const stepOf = ({ handle, name, meeting }: Stored, after: Meeting): Step => ({
  collectionId: handle.name,
  name,
  before: textOf(meeting),
  after: textOf(after),
});

function changeOf(ref: EventRef | null, ...steps: Step[]): EventChange {
  const hasChanged = steps.some(({ before, after, movedFrom }) => before !== after || movedFrom !== undefined);
  return { ref, undo: hasChanged ? JSON.stringify(steps) : null, conflicts: [] };
}

async function writableCalendar(context: CollectionContext, id: string): Promise<Handle> {
  const handle = await requireHandle(context, 'calendar', id);
  if (handle.right !== 'read') return handle;
  throw refused('notPermitted', {
    problem: 'You may only read this calendar.',
    fix: 'choose another one, or ask its owner.',
  });
}

async function read(context: CollectionContext, handle: Handle, name: string): Promise<Stored> {
  const [item] = await getItems(context, handle, [name], true);
  if (item && isMasked(handle, item))
    throw refused('notPermitted', { problem: 'The event is private.', fix: 'ask its owner to change it.' });
  if (item && item.facts.type !== 'VEVENT') throw noSuchEvent();
  return { handle, name, etag: item?.etag ?? null, meeting: Meeting.of(item?.text) };
}

async function editorOf(context: CollectionContext, { owner }: Handle, meeting: Meeting): Promise<Editor> {
  return { owner, role: await roleIn(context, owner, meeting), nowMs: context.clock.nowMs() };
}

/** An empty meeting removes the item. @throws {OperationError} `itemChanged` */
async function store(
  context: CollectionContext,
  { handle, name, etag, meeting }: Stored,
  next: Meeting,
): Promise<void> {
  if (textOf(next) === textOf(meeting)) return;

  await context.call.recheck();
  const target = { ...placeOf(context, handle, name), ifEtag: etag };
  await (next.isEmpty ? removeItem(context, target) : saveItem(context, { ...target, text: next.text }));
}

/** Runs `takeBack` if `work` is refused. After a transient error, the work may have been done. */
async function orTakeBack(work: Promise<void>, takeBack: () => Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (error instanceof OperationError && !error.transient) await takeBack();
    throw error;
  }
}

/** The user could neither complete nor take back a change of several writes once the event is masked. */
function requireUnmasked(handle: Handle, meeting: Meeting): void {
  if (handle.masks !== 'none' && !meeting.isEmpty && isMasked(handle, checkedItem(meeting.text, 'calendar')))
    throw refused('notPermitted', {
      problem: 'Only the owner of that calendar could read this private event.',
      fix: 'turn off Private, or use one of your own calendars.',
    });
}

/** Moves first, because a change of a meeting sends messages that cannot be taken back. */
async function storeIn(context: CollectionContext, handle: Handle, stored: Stored, next: Meeting): Promise<void> {
  if (handle.name === stored.handle.name) return await store(context, stored, next);

  requireUnmasked(handle, stored.meeting);
  const from = placeOf(context, stored.handle, stored.name);
  const to = placeOf(context, handle, stored.name);
  if ((await read(context, handle, stored.name)).etag !== null)
    throw refused('uidConflict', {
      problem: 'The other calendar already has this event.',
      fix: 'remove one of the two.',
    });

  await context.call.recheck();
  await moveItem(context, { from: { ...from, ifEtag: stored.etag }, to, overwrites: false });
  await orTakeBack(store(context, { ...stored, handle }, next), () =>
    moveItem(context, { from: to, to: from, overwrites: false }),
  );
}

const isSameAccount = (one: Handle, other: Handle): boolean => one.owner.accountId === other.owner.accountId;

/** Stores all versions or none. They must belong to one account. */
async function storeTogether(context: CollectionContext, versions: readonly Version[]): Promise<void> {
  const edits = versions
    .filter(({ stored, next }) => textOf(next) !== textOf(stored.meeting))
    .map(({ stored, next }) => ({
      ...placeOf(context, stored.handle, stored.name),
      ifEtag: stored.etag,
      text: textOf(next),
    }));

  await context.call.recheck();
  await editItems(context, edits);
}

/** Is one write within an account. Between accounts the later part goes first, so that an interruption loses no occurrence. */
async function storeSplit(
  context: CollectionContext,
  stored: Stored,
  head: Meeting,
  handle: Handle,
  tail: Meeting,
): Promise<Step> {
  const isWithin = isSameAccount(handle, stored.handle);
  if (!isWithin && tail.attendees.size > 0)
    throw refused('notPermitted', {
      problem: 'A meeting cannot move to the calendar of another account.',
      fix: 'invite that account instead.',
    });
  requireUnmasked(handle, tail);

  const name = `${tail.uid}.ics`;
  const added = await read(context, handle, name);
  if (isWithin) {
    await storeTogether(context, [
      { stored, next: head },
      { stored: added, next: tail },
    ]);
  } else {
    await store(context, added, tail);
    await orTakeBack(store(context, stored, head), async () =>
      store(context, await read(context, handle, name), nothing),
    );
  }
  return { collectionId: handle.name, name, before: null, after: tail.text };
}

/** Addresses that the event already has pass, because other programs accept more. */
function checkGuests({ guests: people = [], rooms = [] }: Partial<EventFields>, { attendees }: Meeting): void {
  for (const { email } of [...people, ...rooms]) {
    try {
      if (!attendees.has(email)) parseAddress(email);
    } catch (error) {
      fallback(null)(error);
      throw refused('invalidGuest', {
        problem: `${JSON.stringify(email)} is not a mail address.`,
        fix: 'correct it, or remove that guest.',
      });
    }
  }
}

async function create(context: CollectionContext, action: Action<'create'>): Promise<EventChange> {
  const handle = await writableCalendar(context, action.collectionId);
  const stored = await read(context, handle, `${digestOf(action.uid)}.ics`);
  checkGuests(action.fields, nothing);
  const { meeting, key } = newEvent(action.uid, action.fields, await editorOf(context, handle, nothing));
  if (stored.etag === null) await store(context, stored, meeting);

  const ref = { collectionId: handle.name, name: stored.name, recurrenceId: key };
  return changeOf(ref, { ...stepOf(stored, meeting), before: null });
}

async function change(
  context: CollectionContext,
  action: Action<'update' | 'remove' | 'answer'>,
): Promise<EventChange> {
  const { ref, scope } = action;
  const stored = await read(context, await writableCalendar(context, ref.collectionId), ref.name);
  if (stored.etag === null) throw noSuchEvent();

  const editor = await editorOf(context, stored.handle, stored.meeting);
  const chosen = { meeting: stored.meeting, key: ref.recurrenceId, scope };
  if (action.action !== 'update') {
    const next =
      action.action === 'answer'
        ? answerEvent(chosen, action.answer, editor)
        : (removeFromEvent(chosen, editor) ?? nothing);
    await store(context, stored, next);
    return changeOf(action.action === 'answer' ? ref : null, stepOf(stored, next));
  }

  const collectionId = action.moveTo ?? ref.collectionId;
  const moves = collectionId !== ref.collectionId;
  const target = moves ? await writableCalendar(context, collectionId) : stored.handle;
  checkGuests(action.fields, stored.meeting);
  // A repeated call finds the part that an interruption has left in another account.
  const uid = digestOf(stored.etag, String(ref.recurrenceId));
  const { meeting, key, head, conflicts } = updateEvent(chosen, action, editor, { uid, isNeeded: moves });
  if (conflicts.length > 0) return { ref, undo: null, conflicts };

  if (head !== undefined) {
    const added = await storeSplit(context, stored, head, target, meeting);
    return changeOf({ collectionId, name: added.name, recurrenceId: key }, stepOf(stored, head), added);
  }

  await storeIn(context, target, stored, meeting);
  const done = { ...stepOf(stored, meeting), collectionId, ...(moves && { movedFrom: ref.collectionId }) };
  return changeOf({ collectionId, name: ref.name, recurrenceId: key }, done);
}

async function bookFreeDates(context: CollectionContext, { ref }: Action<'bookFreeDates'>): Promise<EventChange> {
  const stored = await read(context, await writableCalendar(context, ref.collectionId), ref.name);
  if (stored.etag === null) throw noSuchEvent();

  const editor = await editorOf(context, stored.handle, stored.meeting);
  await store(context, stored, withFreeDates(stored.meeting, editor));
  return changeOf(ref);
}

/** Checks all steps before it writes. After an interruption, the same token completes it. */
async function undo(context: CollectionContext, steps: readonly Step[]): Promise<EventChange> {
  const versions: (Version & { readonly origin: Handle })[] = [];
  for (const { collectionId, name, movedFrom, before, after } of steps) {
    const stored = await read(context, await writableCalendar(context, collectionId), name);
    const origin = movedFrom === undefined ? stored.handle : await writableCalendar(context, movedFrom);
    const editor = await editorOf(context, stored.handle, Meeting.of(before ?? after));
    const next = reverted(Meeting.of(before), Meeting.of(after), stored.meeting, editor);
    versions.push({ stored, next, origin });
  }

  const isOneWrite = versions.every(
    ({ stored, origin }) => origin === stored.handle && isSameAccount(origin, versions[0]!.origin),
  );
  // The later part of a split releases the rooms before the earlier part takes them again.
  if (isOneWrite) await storeTogether(context, versions.toReversed());
  else for (const { origin, stored, next } of versions) await storeIn(context, origin, stored, next);
  return changeOf(null);
}

function stepsOf(token: string): Step[] {
  try {
    return z
      .tuple([step])
      .or(z.tuple([step, step]))
      .parse(JSON.parse(token));
  } catch {
    throw invalidArguments('"undo" is malformed. Pass it as Event/set has returned it.');
  }
}

export async function setEvent(context: CollectionContext, args: Arguments): Promise<EventChange> {
  const action = parseArguments(actions, args) as EventAction;
  const subject = `Event/set ${context.user.mailboxId} ${'ref' in action ? action.ref.name : ''}`;
  return await untilWritten(context, subject, () => {
    if (action.action === 'bookFreeDates') return bookFreeDates(context, action);
    if (action.action === 'undo') return undo(context, stepsOf(action.undo));
    return action.action === 'create' ? create(context, action) : change(context, action);
  });
}
