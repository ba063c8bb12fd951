/** `Collection/get`: the calendars and address books that a user reaches. */
import { z } from 'zod';
import { defaultRemindersOf } from '../../../user-data/collection-access/default-reminders.ts';
import { type Handle, homeOf, isInbox } from '../../../user-data/collection-access/home.ts';
import { displayName, propertyText } from '../../../user-data/collection-access/properties.ts';
import { type Arguments, parseArguments } from '../call.ts';
import type { CollectionContext } from './context.ts';
import type { CalendarMethods, CollectionInfo } from './shapes.ts';

const schema = z.strictObject({ type: z.enum(['calendar', 'addressBook']).optional() });

/** Unlike hiding, it leaves the collection on the user's devices. */
export const untickedProperty = '{urn:ringpost}unticked';

export const holdsEvents = (handle: Handle): boolean => handle.itemTypes.includes('VEVENT') && !isInbox(handle);

function infoOf(handle: Handle): CollectionInfo {
  const { name, type, source, owner, right, isHidden, itemCount, syncToken } = handle;
  // Apple's clients append the opacity.
  const colour = /^#[\da-f]{6}/i.exec(propertyText(handle, '{http://apple.com/ns/ical/}calendar-color').trim());
  return {
    id: name,
    type,
    title: propertyText(handle, displayName) || (name === 'default' ? '' : name),
    colour: colour?.[0].toLowerCase() ?? null,
    source,
    owner: { email: owner.address, name: owner.displayName },
    mayWrite: right !== 'read',
    isHidden,
    isShown: !isHidden && !(untickedProperty in handle.properties),
    itemCount,
    state: syncToken,
    ...(type === 'calendar' && handle.masks !== 'none' && { masksPrivate: true }),
    ...(type === 'calendar' && right !== 'read' && { defaultReminders: defaultRemindersOf(handle) }),
    ...(handle.feed && { feed: { ...handle.feed, url: handle.feed.url.replace(/\/\/[^/]*@/, '//') } }),
  };
}

export async function getCollections(
  context: CollectionContext,
  args: Arguments,
): Promise<CalendarMethods['Collection/get']['result']> {
  const { type } = parseArguments(schema, args);
  const { state, handles } = await homeOf(context, context.user, { ...(type && { type }), withHidden: true });
  return { state, list: handles.filter((each) => each.type === 'addressBook' || holdsEvents(each)).map(infoOf) };
}
