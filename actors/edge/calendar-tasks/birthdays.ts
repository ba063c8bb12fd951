/**
 * Makes the birthday calendar agree with the account's own address books. It is safe to repeat.
 *
 * The validators of this feed are the sync tokens of the books, so a refresh reads only the contacts that have changed.
 */
import { fallback, OperationError } from '../../../runtime/base/errors.ts';
import { pagesOf } from '../../../runtime/base/pages.ts';
import { digestOf, type SchedulingContext } from '../../delivery/scheduling/message.ts';
import { checkedItem, write } from '../../delivery/scheduling/stored.ts';
import { writeLines } from '../../mail/calendar/content-lines.ts';
import { escaped, newProperty } from '../../mail/calendar/edit.ts';
import { dateText } from '../../mail/calendar/values.ts';
import { storedHomeOf } from '../../user-data/collection-access/home.ts';
import {
  birthdayCalendar as collection,
  type Change,
  collectionLimits,
  type CollectionName,
  collectionsOf,
  type FeedTask,
  type Validators,
} from '../../user-data/collections/protocol.ts';
import { fieldsOf, firstValues, nameOf, parseCard } from '../jmap/contacts/fields.ts';

interface Refresh {
  readonly context: SchedulingContext;
  readonly mailboxId: string;
  /** The tags of the stored events, by name. */
  readonly etags: Map<string, string>;
  /** The events that no contact has accounted for yet. */
  readonly leftOver: Set<string>;
}

/** A leap year. A series starts in it if the year of birth is unknown, or too early for clients. */
const standInYear = 1972;
const titleLengthMax = 200;

/** Returns null unless the card has a valid date of birth. The title has no words, so it suits any language. */
export function birthdayEventOf(cardText: string, uid: string): string | null {
  const fields = fieldsOf(parseCard(cardText));
  const [, year, month, day] = /^(\d{4}|-)-(\d\d)-(\d\d)$/.exec(firstValues(fields, 'birthday')[0] ?? '') ?? [];
  const startIn = (each: number): Date => new Date(Date.UTC(each, Number(month) - 1, Number(day)));
  const isValid = (date: Date): boolean => date.getUTCMonth() === Number(month) - 1;
  // Some programs write the year 0000, 0001 or 1900 for an unknown one.
  const isYearKnown = Number(year) > 1900 && Number(year) < 3000;
  const start = [...(isYearKnown ? [Number(year)] : []), standInYear].map(startIn).find(isValid);
  if (start === undefined) return null;

  const name = nameOf(fields).replace(/\s+/g, ' ').slice(0, titleLengthMax).toWellFormed();
  const title = ['🎂', name, isYearKnown && `(${year})`].filter(Boolean).join(' ');
  // A plain yearly rule skips the years without a 29 February (RFC 5545 §3.3.10).
  const rule = month === '02' && day === '29' ? 'FREQ=YEARLY;BYMONTH=2;BYMONTHDAY=-1' : 'FREQ=YEARLY';
  return writeLines([
    ...['BEGIN:VCALENDAR', 'VERSION:2.0', 'PRODID:-//Ringpost//Calendar//EN', 'BEGIN:VEVENT'],
    ...[`UID:${uid}`, 'DTSTAMP:19700101T000000Z', newProperty('SUMMARY', escaped(title)).line],
    ...[`DTSTART;VALUE=DATE:${dateText(start.getTime())}`, 'DURATION:P1D', `RRULE:${rule}`, 'TRANSP:TRANSPARENT'],
    ...['END:VEVENT', 'END:VCALENDAR'],
  ]);
}

/** @param cardText null for a removed contact */
function changesFor({ etags, leftOver }: Refresh, uid: string, cardText: string | null): Change[] {
  const name = `${uid}.ics`;
  const text = cardText === null ? null : birthdayEventOf(cardText, uid);
  leftOver.delete(name);
  if (text === null) return etags.delete(name) ? [{ kind: 'remove', collection, name }] : [];

  const { etag, facts } = checkedItem(text, 'calendar');
  if (etag === etags.get(name)) return [];

  etags.set(name, etag);
  return [{ kind: 'put', collection, name, text, etag, facts, scheduleTag: null }];
}

async function store({ context, mailboxId }: Refresh, changes: Change[]): Promise<void> {
  while (changes.length > 0)
    await write(context, mailboxId, { changes: changes.splice(0, collectionLimits.changesPerWrite), isRefresh: true });
}

/** Returns the new sync token. */
async function followBook(refresh: Refresh, book: CollectionName, token: string | null): Promise<string> {
  const { context, mailboxId, leftOver } = refresh;
  const prefix = digestOf(mailboxId, book.name).slice(0, 16);
  const read = (since: string | null) =>
    context.core.query(
      collectionsOf(mailboxId),
      { kind: 'changes', viewer: 'owner', collection: book, since, withText: true },
      context.options,
    );

  // A restore, or a book that was created again, invalidates the token.
  const continued = token === null ? null : await read(token).catch(fallback(null, 'badSyncToken'));
  if (continued !== null) for (const name of leftOver) if (name.startsWith(prefix)) leftOver.delete(name);

  for (let page = continued ?? (await read(null)); ; page = await read(page.syncToken)) {
    const cards = [...page.items, ...page.removed.map((name) => ({ name, text: null }))];
    await store(
      refresh,
      cards.flatMap(({ name, text }) => changesFor(refresh, `${prefix}-${digestOf(name)}`, text)),
    );
    if (!page.hasMore) return page.syncToken;
  }
}

async function followBooks(context: SchedulingContext, mailboxId: string, known: Validators): Promise<Validators> {
  const { core, options } = context;
  const { collections } = await storedHomeOf(context, { mailboxId });
  const books = collections.filter(({ type }) => type === 'addressBook');

  const etags = new Map<string, string>();
  const read = (after: string | null) =>
    core.query(
      collectionsOf(mailboxId),
      { kind: 'list', viewer: 'owner', collection, after, withText: false },
      options,
    );
  for await (const { items } of pagesOf(read)) for (const { name, etag } of items) etags.set(name, etag);

  const refresh = { context, mailboxId, etags, leftOver: new Set(etags.keys()) };
  const tokens: Record<string, string> = {};
  for (const { type, name } of books) {
    const key = digestOf(name);
    tokens[key] = await followBook(refresh, { type, name }, known[key] ?? null);
  }

  await store(
    refresh,
    [...refresh.leftOver].map((name) => ({ kind: 'remove', collection, name })),
  );
  return tokens;
}

export async function refreshBirthdays(
  context: SchedulingContext,
  mailboxId: string,
  { name, validators: known }: FeedTask,
): Promise<void> {
  const outcome = await followBooks(context, mailboxId, known).then(
    (validators) => ({ validators, error: null }),
    (error: unknown) => {
      if (!(error instanceof OperationError) || error.transient) throw error;
      return { validators: null, error: error.message };
    },
  );
  await context.core
    .ask(collectionsOf(mailboxId), { kind: 'settleFeed', name, ...outcome }, context.options)
    .catch(fallback(null, 'noSuchCollection'));
}
