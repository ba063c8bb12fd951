/** The methods that set up work for `calendar-tasks/`: subscribed calendars, and the zone of reminders. */
import { z } from 'zod';
import { fallback } from '../../../../runtime/base/errors.ts';
import { settingsOfCore } from '../../../base/live-settings.ts';
import { digestOf } from '../../../delivery/scheduling/message.ts';
import { accounts } from '../../../directory/account/protocol.ts';
import { displayName, neverBusy, xmlText } from '../../../user-data/collection-access/properties.ts';
import { collectionsOf } from '../../../user-data/collections/protocol.ts';
import { feedUrl } from '../../../mail/calendar/feed-url.ts';
import { JmapError, parseArguments } from '../call.ts';
import type { CollectionMethod } from './context.ts';

const subscriptionsPerDayMax = 100;

const subscription = z.strictObject({
  url: z.string(),
  title: z.string().trim().max(200).optional(),
  colour: z
    .string()
    .regex(/^#[\da-f]{6}$/i)
    .optional(),
});

/** The name comes from the URL, so a repetition adds no second calendar. */
export const subscribe: CollectionMethod = async ({ core, options, user }, args) => {
  const { title, colour, ...given } = parseArguments(subscription, args);
  const url = feedUrl(given.url);
  if ((await settingsOfCore(core))('dav.subscriptions') === 'false')
    throw new JmapError('forbidden', 'Subscribed calendars are turned off. Ask your administrator.');

  const count = { kind: 'countChange', name: 'calendarSubscription', max: subscriptionsPerDayMax } as const;
  if (!(await core.ask(accounts.ref(user.accountId), count, options)).isCounted)
    throw new JmapError(
      'rateLimit',
      `You can subscribe ${subscriptionsPerDayMax} times in a day. Try again after midnight UTC.`,
    );

  const collection = { type: 'calendar', name: `feed-${digestOf(user.mailboxId, url.href)}` } as const;
  const properties = {
    [displayName]: xmlText(title || url.hostname),
    ...neverBusy,
    ...(colour !== undefined && { '{http://apple.com/ns/ical/}calendar-color': colour }),
  };
  const command = {
    kind: 'create',
    viewer: 'owner',
    collection,
    itemTypes: ['VEVENT'],
    properties,
    feedUrl: url.href,
  } as const;
  await core.ask(collectionsOf(user.mailboxId), command, options).catch(fallback(null, 'collectionExists'));
  return { id: collection.name };
};

export const refresh: CollectionMethod = async ({ core, options, user }, args) => {
  const { id } = parseArguments(z.strictObject({ id: z.string().max(512) }), args);
  await core.ask(collectionsOf(user.mailboxId), { kind: 'refreshFeed', name: id }, options);
  return {};
};

function knownZone(timeZone: string): string {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  } catch {
    throw new JmapError('invalidArguments', 'timeZone must be a name such as Europe/Berlin.');
  }
}

export const setZone: CollectionMethod = async ({ core, options, user }, args) => {
  const zone = knownZone(parseArguments(z.strictObject({ timeZone: z.string().max(100) }), args).timeZone);
  const ref = collectionsOf(user.mailboxId);
  const stored = await core.query(ref, { kind: 'reminderTerms' }, options);
  if (stored.zone !== zone) await core.ask(ref, { kind: 'setReminderZone', zone }, options);
  return {};
};
