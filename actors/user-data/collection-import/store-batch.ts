/**
 * Stores a batch of imported items in an account. It parses them, so it must run off the core thread.
 *
 * It writes past scheduling, so no invitation is sent. An item is found by its UID, and overwritten only on request, or by a later
 * version while it is still as an import left it. Repeating a batch is therefore safe.
 */
import { hash } from 'node:crypto';
import { fallback, OperationError } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { type Component, firstOf, parseComponents, textOf } from '../../mail/calendar/content-lines.ts';
import { newProperty, serialise, withProperty } from '../../mail/calendar/edit.ts';
import { contentHash } from '../../mail/calendar/import/entries.ts';
import { isLaterVersion } from '../../mail/calendar/import/ics-file.ts';
import { etagOf, readItem } from '../../mail/calendar/item.ts';
import { membersOf } from '../../mail/calendar/series.ts';
import { isInbox, storedHomeOf } from '../collection-access/home.ts';
import type { Asker } from '../collection-access/people.ts';
import { collectionsCalled, displayName, titleOf, xmlText } from '../collection-access/properties.ts';
import {
  type Change,
  type Collection,
  type CollectionName,
  collectionsOf,
  type CollectionType,
} from '../collections/protocol.ts';

export interface Batch {
  readonly type: CollectionType;
  /** The display name or path name of the collection, which is created if needed. */
  readonly into: string;
  readonly color: string | null;
  readonly texts: readonly string[];
  readonly replace: boolean;
  /** Keeps a stored item even if the batch has a later version. */
  readonly addsOnly?: boolean;
  readonly dryRun: boolean;
  /** The organisers that stand for the account, for `people/calendars/import-meetings.ts`. */
  readonly organisers?: readonly string[];
}

export interface MeetingOutcome {
  /** The account has become its organiser. */
  readonly isAdopted?: true;
  readonly roomsBooked?: number;
  /** An organiser that may stand for the account. */
  readonly undecided?: { readonly organiser: string; readonly name: string };
  readonly notes?: readonly string[];
}

export type Outcome = { readonly meeting?: MeetingOutcome } & (
  | { readonly kind: 'imported' | 'updated' | 'unchanged' }
  | { readonly kind: 'kept' | 'refused'; readonly problem: string }
);

interface Target {
  readonly asker: Asker;
  readonly mailboxId: string;
  readonly batch: Batch;
  readonly collection: CollectionName;
  readonly all: readonly Collection[];
}

interface Plan {
  readonly outcome: Outcome;
  readonly change?: Change;
}

export const colorProperty = '{http://apple.com/ns/ical/}calendar-color';
/** Holds the hash of what was imported. Any later edit breaks the match. */
const importedHash = 'X-RINGPOST-IMPORTED';
/** Holds the hash after the import's own changes to the organiser and the rooms. */
const settledHash = 'X-RINGPOST-SETTLED';
const lookupsAtOnceMax = 8;
/** These concern one item. Any other error, such as a full quota, ends the import. */
const itemCodes = ['itemChanged', 'uidConflict', 'wrongItemType', 'itemTooLarge'];

export async function ownCollections(asker: Asker, mailboxId: string, type: CollectionType): Promise<Collection[]> {
  const { collections } = await storedHomeOf(asker, { mailboxId });
  return collections.filter((each) => each.type === type && !isInbox(each) && !each.feed);
}

const hashOf = (item: Component): string => contentHash(item.name === 'VCARD' ? [item] : item.components);
const nameFor = (text: string): string => hash('sha256', text).slice(0, 32);

const isUnedited = (stored: Component): boolean =>
  [importedHash, settledHash].map((name) => textOf(stored, name)).includes(hashOf(stored));

/** Marks a change of the import itself, which a later import must not take for the user's edit. */
export const stillAsImported = (stored: Component, next: Component): Component =>
  isUnedited(stored) ? withProperty(next, newProperty(settledHash, hashOf(next))) : next;

async function planOf({ asker, mailboxId, batch, collection, all }: Target, given: string): Promise<Plan> {
  const { type } = batch;
  const read = readItem(given, type);
  if ('refusal' in read) return { outcome: { kind: 'refused', problem: read.cause } };

  const { component, facts } = read;
  const content = hashOf(component);
  const put = (kind: 'imported' | 'updated', name: string, ifEtag: string | null): Plan => {
    const text = type === 'calendar' ? serialise(withProperty(component, newProperty(importedHash, content))) : given;
    const etag = etagOf(text);
    const scheduleTag = membersOf(component).some((each) => firstOf(each, 'ORGANIZER')) ? etag : null;
    return { outcome: { kind }, change: { kind: 'put', collection, name, text, etag, scheduleTag, facts, ifEtag } };
  };

  const found = await asker.core.query(
    collectionsOf(mailboxId),
    { kind: 'byUid', viewer: 'owner', type, uid: facts.uid },
    asker.options,
  );
  if (found[0] === undefined)
    return put('imported', `${nameFor(facts.uid)}.${type === 'calendar' ? 'ics' : 'vcf'}`, null);

  const item = found.find((each) => each.collection.name === collection.name)?.item;
  if (item === undefined) {
    const [other] = collectionsCalled(all, found[0].collection.name);
    return {
      outcome: { kind: 'kept', problem: `It is already in "${other ? titleOf(other) : found[0].collection.name}".` },
    };
  }

  const [stored] = parseComponents(item.text ?? '');
  if (stored !== undefined && hashOf(stored) === content) return { outcome: { kind: 'unchanged' } };

  const isAsImported = stored !== undefined && isUnedited(stored);
  if (isAsImported && textOf(stored, importedHash) === content) return { outcome: { kind: 'unchanged' } };

  if (batch.replace || (!batch.addsOnly && isAsImported && isLaterVersion(membersOf(component), membersOf(stored))))
    return put('updated', item.name, item.etag);
  return { outcome: { kind: 'kept', problem: 'The account has a different version.' } };
}

async function createCollection({ asker, mailboxId, batch, collection }: Target): Promise<void> {
  const properties = {
    [displayName]: xmlText(batch.into),
    ...(batch.color === null ? {} : { [colorProperty]: batch.color }),
  };
  const itemTypes = batch.type === 'calendar' ? (['VEVENT', 'VTODO', 'VJOURNAL'] as const) : (['VCARD'] as const);
  await asker.core
    .ask(
      collectionsOf(mailboxId),
      { kind: 'create', viewer: 'owner', collection, itemTypes, properties },
      asker.options,
    )
    .catch(fallback(null, 'collectionExists'));
}

async function store(target: Target, texts: readonly string[]): Promise<Outcome[]> {
  const { asker, mailboxId, batch, collection, all } = target;
  const plans = await mapBounded(texts, lookupsAtOnceMax, (text) => planOf(target, text));
  const changes = plans.flatMap(({ change }) => change ?? []);
  const outcomes = plans.map(({ outcome }) => outcome);
  if (batch.dryRun || changes.length === 0) return outcomes;

  if (!all.some(({ name }) => name === collection.name)) await createCollection(target);
  try {
    await asker.core.ask(collectionsOf(mailboxId), { kind: 'write', viewer: 'owner', changes }, asker.options);
    return outcomes;
  } catch (error) {
    if (!(error instanceof OperationError && itemCodes.includes(error.code))) throw error;
    if (texts.length === 1) return [{ kind: 'refused', problem: error.message }];

    const half = texts.length >> 1;
    return [...(await store(target, texts.slice(0, half))), ...(await store(target, texts.slice(half)))];
  }
}

/** Returns an outcome for each text. The caller has checked that the user may write as the owner. */
export async function storeBatch(asker: Asker, mailboxId: string, batch: Batch): Promise<Outcome[]> {
  const all = await ownCollections(asker, mailboxId, batch.type);
  // A derived name finds the collection again after the user has renamed it.
  const name = collectionsCalled(all, batch.into)[0]?.name ?? nameFor(batch.into.toLowerCase());
  return store({ asker, mailboxId, batch, all, collection: { type: batch.type, name } }, batch.texts);
}
