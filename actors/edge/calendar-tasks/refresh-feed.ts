/**
 * Makes a subscribed calendar equal to its source, and writes only what has changed. It is safe to repeat.
 *
 * A failed, unreadable or truncated response changes no event. Events lose their alarms and participants, so no client acts on them.
 */
import { hash } from 'node:crypto';
import { fallback, OperationError } from '../../../runtime/base/errors.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { HttpClientOptions } from '../../../runtime/http/client.ts';
import type { SchedulingContext } from '../../delivery/scheduling/message.ts';
import { type Put, write } from '../../delivery/scheduling/stored.ts';
import { parseCalendar, textOf } from '../../mail/calendar/content-lines.ts';
import { mapMembers, serialise, withoutProperties } from '../../mail/calendar/edit.ts';
import { contentHash, FileText, Uids } from '../../mail/calendar/import/entries.ts';
import { icsEntries } from '../../mail/calendar/import/ics-file.ts';
import { etagOf, type ReadItem, readItem } from '../../mail/calendar/item.ts';
import { storedHomeOf } from '../../user-data/collection-access/home.ts';
import { displayName, xmlText } from '../../user-data/collection-access/properties.ts';
import {
  type Change,
  collectionLimits,
  type CollectionName,
  type CollectionsAnswers,
  collectionsOf,
  feedLimits,
  type FeedTask,
} from '../../user-data/collections/protocol.ts';
import { fetchFeed } from './fetch-feed.ts';
import { feedFailed } from '../../mail/calendar/feed-url.ts';

interface Content {
  /** By name. */
  readonly events: Map<string, Put>;
  /** The names of malformed events, whose last good version stays. */
  readonly kept: Set<string>;
  title: string;
  unreadable: number;
}

const eventsMax = 10_000;
const batchItemsMax = 100;
const sliceMs = 20;
const readMsMax = 120_000;

const nameOf = (uid: string): string => `${hash('sha256', uid).slice(0, 32)}.ics`;

function putOf(collection: CollectionName, { component, facts }: ReadItem): Put {
  const calendar = mapMembers(component, (member) => ({
    ...withoutProperties(member, 'ORGANIZER', 'ATTENDEE'),
    components: [],
  }));
  // Many sources write the time of the request into each event.
  const lasting = calendar.components.map((each) => withoutProperties(each, 'LAST-MODIFIED', 'CREATED', 'SEQUENCE'));
  const etag = etagOf(
    [contentHash(lasting), ...lasting.filter(({ name }) => name === 'VTIMEZONE').map(serialise)].join(),
  );
  const name = nameOf(facts.uid);
  return { kind: 'put', collection, name, text: serialise(calendar), etag, scheduleTag: null, facts };
}

async function contentOf(
  { clock }: SchedulingContext,
  collection: CollectionName,
  bytes: Uint8Array,
): Promise<Content> {
  const file = new FileText(bytes, null);
  if (!/^END:VCALENDAR/im.test(file.raw))
    throw feedFailed(
      'The address does not return a complete calendar.',
      'use the link to the iCalendar (.ics) file, not to a web page.',
    );

  const content: Content = { events: new Map(), kept: new Set(), title: '', unreadable: 0 };
  const startMs = clock.monotonicMs();
  let pausedMs = startMs;
  let sizeBytes = 0;
  for (const entry of icsEntries(file, {}, new Uids())) {
    if (clock.monotonicMs() > pausedMs + sliceMs) {
      await sleep(clock, 1);
      pausedMs = clock.monotonicMs();
    }
    if (pausedMs > startMs + readMsMax) throw feedFailed('The calendar takes too long to read.');
    if (entry.kind === 'refused') content.unreadable++;
    if (entry.kind !== 'item') continue;

    const read = readItem(entry.text, 'calendar');
    if ('refusal' in read && read.refusal !== 'unsupportedComponent') {
      content.unreadable++;
      for (const each of parseCalendar(entry.text)?.components ?? []) content.kept.add(nameOf(textOf(each, 'UID')));
    }
    if ('refusal' in read || read.facts.type !== 'VEVENT') continue;

    const put = putOf(collection, read);
    content.events.set(put.name, put);
    content.title ||= entry.collection?.title ?? '';
    sizeBytes += Buffer.byteLength(put.text);
    if (content.events.size > eventsMax || sizeBytes > feedLimits.storedBytes)
      throw feedFailed(
        'The calendar has more than 10,000 events, or needs more than 64 MiB.',
        'import it as a file instead.',
      );
  }

  if (content.events.size === 0 && content.unreadable > 0)
    throw feedFailed('The calendar has no readable events. Any earlier ones are kept.');
  return content;
}

async function changesFor(
  { core, options }: SchedulingContext,
  mailboxId: string,
  collection: CollectionName,
  { events, kept }: Content,
): Promise<Change[]> {
  const changed = new Map(events);
  const removals: Change[] = [];
  let after: string | null = null;
  do {
    const page: CollectionsAnswers['list'] = await core.query(
      collectionsOf(mailboxId),
      { kind: 'list', viewer: 'owner', collection, after, withText: false },
      options,
    );
    for (const { name, etag } of page.items) {
      if (!events.has(name) && !kept.has(name)) removals.push({ kind: 'remove', collection, name });
      else if (events.get(name)?.etag === etag) changed.delete(name);
    }
    after = page.next;
  } while (after !== null);
  return [...removals, ...changed.values()];
}

function* batchesOf(changes: readonly Change[]): Generator<Change[]> {
  const batch: Change[] = [];
  let sizeBytes = 0;
  for (const change of changes) {
    batch.push(change);
    sizeBytes += change.kind === 'put' ? Buffer.byteLength(change.text) : 0;
    if (batch.length < batchItemsMax && sizeBytes < collectionLimits.itemBytes) continue;

    yield batch.splice(0);
    sizeBytes = 0;
  }
  if (batch.length > 0) yield batch;
}

/** @param guards null if subscriptions are turned off */
export async function refreshFeed(
  context: SchedulingContext,
  mailboxId: string,
  { name, validators: known }: FeedTask,
  guards: HttpClientOptions | null,
): Promise<void> {
  const { core, clock, options } = context;
  const ref = collectionsOf(mailboxId);
  const collection = { type: 'calendar', name } as const;
  const find = async () =>
    (await storedHomeOf(context, { mailboxId })).collections.find((each) => each.feed && each.name === name);
  const feed = (await find())?.feed;
  if (feed === undefined) return;

  const refresh = async () => {
    if (guards === null) throw feedFailed('Subscribed calendars are turned off.', 'ask your administrator.');
    const { bytes, validators } = await fetchFeed(feed.url, known, clock, guards);
    if (bytes === null) return { validators, error: feed.error };

    const content = await contentOf(context, collection, bytes);
    for (const changes of batchesOf(await changesFor(context, mailboxId, collection, content)))
      await write(context, mailboxId, { changes, isRefresh: true });

    // The host name stands in for a title that the user has not given.
    if (content.title !== '' && (await find())?.properties[displayName] === new URL(feed.url).hostname) {
      const changes = { [displayName]: xmlText(content.title.slice(0, 200).toWellFormed()) };
      await core.ask(ref, { kind: 'setProperties', viewer: 'owner', collection, changes }, options);
    }
    return {
      validators,
      error: content.unreadable === 0 ? null : `Malformed events were left out: ${content.unreadable}.`,
    };
  };

  const outcome = await refresh().catch((error: unknown) => {
    if (error instanceof OperationError && error.transient) throw error;
    if (error instanceof OperationError) return { validators: null, error: error.message };

    // A repetition would fail too, and hold up the other feeds of the account.
    context.log?.error({ err: error, mailboxId }, 'could not refresh a subscribed calendar');
    return { validators: null, error: 'The calendar could not be read.' };
  });
  await core.ask(ref, { kind: 'settleFeed', name, ...outcome }, options).catch(fallback(null, 'noSuchCollection'));
}
