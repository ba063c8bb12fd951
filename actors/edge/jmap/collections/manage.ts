/** Creates, describes, shares and removes calendars and address books on behalf of the signed-in user. */
import { z } from 'zod';
import { fallback, refused } from '../../../../runtime/base/errors.ts';
import { requireFeature } from '../../../../runtime/node/feature-check.ts';
import type { UserContext } from '../../../people/access/own-changes.ts';
import { linkOwn, shareOwn } from '../../../people/calendars/own-shares.ts';
import { settingsOfCore } from '../../../base/live-settings.ts';
import { comingMeetings } from '../../../delivery/scheduling/hand-over.ts';
import { removeItem } from '../../../delivery/scheduling/save.ts';
import { defaultReminderChanges, defaultRemindersMax } from '../../../user-data/collection-access/default-reminders.ts';
import { type Handle, setHidden, setProperties } from '../../../user-data/collection-access/home.ts';
import { linksOf } from '../../../user-data/collection-access/links.ts';
import { isDirectoryOn } from '../../../user-data/collection-access/people.ts';
import { displayName, neverBusy, xmlText } from '../../../user-data/collection-access/properties.ts';
import { isDefaultGrant, sharesOf } from '../../../user-data/collection-access/sharing.ts';
import { colorProperty } from '../../../user-data/collection-import/store-batch.ts';
import {
  assistanceOf,
  birthdayCalendar,
  collectionsOf,
  type Properties,
} from '../../../user-data/collections/protocol.ts';
import { keepDeletedKey } from '../../../user-data/mailbox/protocol.ts';
import { untickedProperty } from '../calendar/collections.ts';
import { type CollectionContext, placeOf, requireHandle } from '../calendar/context.ts';
import { type Arguments, idText, invalidArguments, isId, parseArguments } from '../call.ts';
import type { CollectionRef, LinkLevel, ResultOf } from './shapes.ts';

export const collectionRef = z.strictObject({ type: z.enum(['calendar', 'addressBook']), id: idText });

/** Long work returns after this time, so that the page can show its progress. */
export const stepMs = 2_000;

const reminders = z
  .array(
    z.strictObject({ by: z.enum(['notification', 'mail']), minutesBefore: z.int().min(-9_999_999).max(9_999_999) }),
  )
  .max(defaultRemindersMax)
  .exactOptional();
const setArguments = collectionRef.extend({
  isNew: z.boolean().default(false),
  title: z.string().trim().min(1).max(200).optional(),
  colour: z
    .string()
    .regex(/^#[\da-f]{6}$/i)
    .optional(),
  isShown: z.boolean().optional(),
  isHidden: z.boolean().optional(),
  defaultReminders: z.strictObject({ timed: reminders, allDay: reminders }).optional(),
});
const birthdayArguments = setArguments.pick({ title: true, colour: true }).required({ title: true });
const removeArguments = collectionRef.extend({ cancelsMeetings: z.boolean() });
const level = z.enum(['none', 'freeBusy', 'read', 'write']);
const shareArguments = collectionRef.extend({
  change: z
    .strictObject({
      email: z.string().max(320),
      level,
      getsMail: z.boolean().optional(),
      seesPrivate: z.boolean().optional(),
    })
    .optional(),
});
const linkArguments = z.strictObject({ id: idText, level: level.exclude(['write']) });

export const keptMsOf = async ({ core }: CollectionContext): Promise<number> =>
  Number((await settingsOfCore(core))(keepDeletedKey));

/** @throws {OperationError} `noSuchCollection`, `notPermitted` */
async function requireOwn(context: CollectionContext, { type, id }: CollectionRef): Promise<Handle> {
  const handle = await requireHandle(context, type, id);
  if (handle.source === 'own') return handle;
  throw refused('notPermitted', { problem: 'Only the owner can do this.', fix: `ask ${handle.owner.address}.` });
}

/** Also refuses a subscribed calendar. */
export async function requireOwnContent(context: CollectionContext, ref: CollectionRef): Promise<Handle> {
  const handle = await requireOwn(context, ref);
  if (handle.right === 'owner') return handle;
  throw refused('notPermitted', { problem: 'A subscribed calendar can only be read.', fix: 'choose another one.' });
}

const appearanceOf = (title: string | undefined, colour: string | undefined): Properties => ({
  ...(title !== undefined && { [displayName]: xmlText(title.toWellFormed()) }),
  ...(colour !== undefined && { [colorProperty]: colour.toUpperCase() }),
});

export async function addBirthdays(context: CollectionContext, args: Arguments): ResultOf<'Collection/addBirthdays'> {
  const { core, options, user, call } = context;
  const { title, colour } = parseArguments(birthdayArguments, args);
  await requireFeature(context, '0.4.0');
  await call.recheck();

  const command = {
    kind: 'create',
    viewer: 'owner',
    collection: birthdayCalendar,
    itemTypes: ['VEVENT'],
    properties: { ...appearanceOf(title, colour), ...neverBusy },
    feedUrl: 'urn:ringpost:birthdays',
  } as const;
  await core.ask(collectionsOf(user.mailboxId), command, options).catch(fallback(null, 'collectionExists'));
  return { id: birthdayCalendar.name };
}

export async function setCollection(context: CollectionContext, args: Arguments): ResultOf<'Collection/set'> {
  const { core, options, user, call } = context;
  const { type, id, isNew, title, colour, isShown, isHidden, defaultReminders } = parseArguments(setArguments, args);
  const properties = appearanceOf(title, colour);
  await call.recheck();

  if (isNew) {
    if (!isId(id) || title === undefined) throw invalidArguments('A new one needs a "title", and a UUID as its "id".');

    const collection = { type, name: id };
    const command = { kind: 'create', viewer: 'owner', collection, itemTypes: [], properties } as const;
    await core.ask(collectionsOf(user.mailboxId), command, options).catch(fallback(null, 'collectionExists'));
  }

  const handle = await requireHandle(context, type, id);
  if (defaultReminders !== undefined && (type !== 'calendar' || handle.right !== 'owner'))
    throw invalidArguments('Only your own calendars remind you. Choose one that is not shared with you or subscribed.');
  if (isHidden !== undefined) {
    if (handle.source === 'own') throw invalidArguments('Your own cannot be hidden from your devices. Use "isShown".');
    await setHidden(context, user, handle, isHidden);
  }

  const changes = {
    ...properties,
    ...defaultReminderChanges(user, defaultReminders ?? {}),
    ...(isShown !== undefined && { [untickedProperty]: isShown ? null : 'true' }),
  };
  if (Object.keys(changes).length > 0) await setProperties(context, user, handle, changes);
  return {};
}

/** Yields the names of the coming meetings that the user organises there. */
async function* meetingsIn(context: CollectionContext, { type, name, right }: Handle): AsyncGenerator<string> {
  if (type !== 'calendar' || right !== 'owner') return;

  for await (const { item } of comingMeetings(context, context.user, name)) {
    await context.call.pause();
    yield item.name;
  }
}

export async function previewRemoval(
  context: CollectionContext,
  args: Arguments,
): ResultOf<'Collection/previewRemoval'> {
  const handle = await requireOwn(context, parseArguments(collectionRef, args));
  let meetings = 0;
  for await (const _ of meetingsIn(context, handle)) meetings++;
  return { meetings, isShared: !handle.grants.every(isDefaultGrant), keptMs: await keptMsOf(context) };
}

/** The collection stays until its last meeting is cancelled, so a repetition finishes an interrupted call. */
export async function removeCollection(context: CollectionContext, args: Arguments): ResultOf<'Collection/remove'> {
  const { core, options, clock, user, call } = context;
  const { cancelsMeetings, ...ref } = parseArguments(removeArguments, args);
  const handle = await requireOwn(context, ref).catch(fallback(null, 'noSuchCollection'));
  if (handle === null) return { cancelled: 0, isDone: true };

  await call.recheck();
  const untilMs = clock.monotonicMs() + stepMs;
  let cancelled = 0;
  // The actor refuses to remove the main calendar, which must then still have its meetings.
  for await (const name of cancelsMeetings && ref.id !== 'default' ? meetingsIn(context, handle) : []) {
    await removeItem(context, placeOf(context, handle, name)).catch(fallback(null, 'noSuchItem'));
    cancelled++;
    if (clock.monotonicMs() >= untilMs) return { cancelled, isDone: false };
  }

  const command = { kind: 'removeCollection', viewer: 'owner', collection: handle.collection } as const;
  await core.ask(collectionsOf(user.mailboxId), command, options);
  return { cancelled, isDone: true };
}

function withCaller(context: CollectionContext): CollectionContext & UserContext {
  const { credential, clientAddress } = context.call.caller;
  return { ...context, account: context.user, caller: { via: 'jmap', credentialId: credential.id, clientAddress } };
}

export async function shareCollection(context: CollectionContext, args: Arguments): ResultOf<'Collection/share'> {
  const { change, ...ref } = parseArguments(shareArguments, args);
  if (change !== undefined) {
    if (ref.type === 'addressBook' && change.level === 'freeBusy')
      throw invalidArguments('An address book has no busy times. Use "read" or "write".');

    await context.call.recheck();
    await shareOwn(withCaller(context), await requireOwnContent(context, ref), change.email, change.level, change);
  }

  const handle = await requireOwnContent(context, ref);
  const hasColleagues = await isDirectoryOn(context);
  const shares = (await sharesOf(context, context.user, handle))
    .filter((each) => hasColleagues || !isDefaultGrant(each))
    .map((each) => ({
      email: each.address,
      name: each.displayName,
      level: each.right,
      isGroup: each.grantee.startsWith('group:'),
      ...assistanceOf(each),
    }));
  return { shares, hasColleagues, link: (linksOf(handle)[0]?.right ?? 'none') as LinkLevel };
}

export async function linkCollection(context: CollectionContext, args: Arguments): ResultOf<'Collection/link'> {
  const { id, level: right } = parseArguments(linkArguments, args);
  const handle = await requireOwnContent(context, { type: 'calendar', id });
  await context.call.recheck();
  return { path: await linkOwn(withCaller(context), handle, right) };
}
