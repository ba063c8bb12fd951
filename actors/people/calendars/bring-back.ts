/**
 * Adds the collections and items that an account lacks, from its deleted items, a backup or a removed account.
 *
 * It overwrites nothing, so it can be repeated. No share returns, and no item gains a reader. `recover-meetings.ts` decides who is told.
 * A meeting names the people whom it meant, also if their addresses have changed hands since (`moved-since.ts`).
 */
import { errorData, fallback } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { pagesOf } from '../../../runtime/base/pages.ts';
import { isRecalled } from '../../mail/calendar/item-facts.ts';
import {
  type Collection,
  type CollectionName,
  collectionsOf,
  type FormerCollection,
  type Kept,
  type StoredItem,
  type Task,
} from '../../user-data/collections/protocol.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import { ask, query } from '../../operations/calls/directory.ts';
import { addRecovered, noneRecovered, type Recovered } from './recovered.ts';
import { collectionsIn, type RecoveryContext, viewer } from '../../operations/calls/collections.ts';
import type { PeopleContext } from '../context.ts';

const itemsAtOnceMax = 16;

export interface FormerItem extends Omit<StoredItem, 'sizeBytes' | 'modifiedMs'> {
  /** Until this time, its addresses have followed their owners. Null if an older command does not say. */
  readonly asOfMs: number | null;
  /** It was deleted, and not as a part of its collection. */
  readonly wasDeletedAlone?: boolean;
}

export const itemsAmong = (kept: readonly Kept[]): FormerItem[] =>
  kept.flatMap(({ item, keptMs, wentWithCollection }) =>
    item === null || isRecalled(item) ? [] : { ...item, asOfMs: keptMs, wasDeletedAlone: !wentWithCollection },
  );

export interface Target {
  readonly context: RecoveryContext;
  readonly mailboxId: string;
  readonly isDryRun: boolean;
  /** The account that had the items. It can be an earlier account of the same owner. */
  readonly formerAccountId?: string | undefined;
}

/** @param fromMs leaves out the events that have ended by then */
export async function* itemPages(
  context: PeopleContext,
  mailboxId: string,
  { type, name }: CollectionName,
  fromMs?: number,
): AsyncIterable<readonly StoredItem[]> {
  const range = fromMs !== undefined && { range: { startMs: fromMs, endMs: Infinity } };
  const request = { kind: 'list', viewer, collection: { type, name }, withText: true, ...range } as const;
  const pages = pagesOf((after: string | null) => query(context, collectionsOf(mailboxId), { ...request, after }));
  for await (const { items } of pages) yield items as readonly StoredItem[];
}

const readersOf = ({ grants }: FormerCollection): string[] =>
  grants.filter(({ right }) => right === 'read' || right === 'write').map(({ grantee }) => grantee);

const mayReceive = (current: Collection, former: FormerCollection): boolean =>
  readersOf(current).every((reader) => readersOf(former).includes(reader)) &&
  former.itemTypes.every((type) => current.itemTypes.includes(type));

/** Returns the former collection, or one beside it if that now has other readers or other types of item. */
async function destinationOf({ context, mailboxId }: Target, former: FormerCollection) {
  const { type } = former;
  const all = await collectionsIn(context, mailboxId);
  for (let attempt = 0; ; attempt++) {
    const name = attempt === 0 ? former.name : `${former.name.slice(0, 400).toWellFormed()}-restored-${attempt}`;
    const current = all.find((each) => each.type === type && each.name === name);
    if (current === undefined || mayReceive(current, former)) return { collection: { type, name }, current };
  }
}

/** Creates the collection, and gives an empty one its former properties and its denial of busy times. */
async function prepare(
  { context, mailboxId }: Target,
  { itemTypes, properties, grants }: FormerCollection,
  collection: CollectionName,
  current: Collection | undefined,
): Promise<void> {
  const ref = collectionsOf(mailboxId);
  if (current === undefined) {
    const command = { kind: 'create', viewer, collection, itemTypes, properties } as const;
    await ask(context, ref, command).catch(fallback(null, 'collectionExists'));
  } else if (current.itemCount > 0) return;
  else if (Object.keys(current.properties).length === 0 && Object.keys(properties).length > 0)
    await ask(context, ref, { kind: 'setProperties', viewer, collection, changes: properties });

  if (collection.type === 'calendar' && grants.every(({ grantee }) => grantee !== 'colleagues'))
    await ask(context, ref, { kind: 'grant', viewer, collection, grantee: 'colleagues', right: 'none' });
}

/** Skips an item whose UID is in any collection. Of two with one UID, the first counts. @throws {OperationError} `overQuota` */
export async function bringBack(
  target: Target,
  former: FormerCollection,
  items: readonly FormerItem[],
): Promise<Recovered> {
  const { context, mailboxId, isDryRun } = target;
  const ref = collectionsOf(mailboxId);
  const distinct = [...new Map(items.toReversed().map((item) => [item.facts.uid, item])).values()];
  const isMissing = await mapBounded(distinct, itemsAtOnceMax, async ({ facts: { uid } }) => {
    return (await query(context, ref, { kind: 'byUid', viewer, type: former.type, uid })).length === 0;
  });
  const missing = distinct.filter((_, at) => isMissing[at]);
  const result = { ...noneRecovered(), alreadyPresent: items.length - missing.length };

  const { collection, current } = await destinationOf(target, former);
  if (missing.length === 0 && collection.name !== former.name) return result;
  if (current === undefined) result.created.push(collection.name);
  if (!isDryRun) await prepare(target, former, collection, current);

  const meetings = former.type === 'calendar' ? await import('./meetings.ts') : null;
  const checkRoom = (await meetings?.roomCheckOf(context, mailboxId)) ?? null;
  const recoverer = await meetings?.recovererOf(target);
  const moved = former.type === 'calendar' ? new (await import('./moved-since.ts')).MovedAddresses(target) : null;
  await mapBounded(missing, checkRoom === null ? itemsAtOnceMax : 1, async (stored) => {
    try {
      const item = (await moved?.applyTo(stored)) ?? stored;
      const condition = await checkRoom?.(item.text);
      const outcome = await recoverer?.recover(item, (next, tasks) => add(target, collection, next, { tasks }));
      if (outcome === undefined && !isDryRun) await add(target, collection, item, condition);

      result.restored++;
      if (outcome?.isReinvited) result.reinvited++;
      if (outcome?.lacksRoom) result.withoutRoom++;
      if (item.scheduleTag !== null) result.meetings++;
      if (item !== stored) result.readdressed++;
    } catch (error) {
      const { code, transient, text } = errorData(error);
      if (transient || code === 'overQuota') throw error;
      if (code === 'uidConflict') result.alreadyPresent++;
      else result.failures.push({ what: `${former.name}/${stored.name}`, code, problem: text });
    }
  });
  return result;
}

async function add(
  { context, mailboxId }: Target,
  collection: CollectionName,
  item: FormerItem,
  more?: { readonly ifState?: string; readonly tasks?: readonly Task[] },
): Promise<void> {
  const { text, etag, scheduleTag, facts } = item;
  const put = (name: string): Promise<unknown> => {
    const change = { kind: 'put', collection, name, text, etag, scheduleTag, facts, ifEtag: null } as const;
    return ask(context, collectionsOf(mailboxId), { kind: 'write', viewer, changes: [change], ...more });
  };

  const isNameTaken = (await put(item.name).catch(fallback(null, 'itemChanged'))) === null;
  if (isNameTaken) await put(`${etag}.${collection.type === 'calendar' ? 'ics' : 'vcf'}`);
}

/** Copies the collections of a removed account into another one. */
export async function copyCollections(context: PeopleContext, fromId: string, mailboxId: string): Promise<Recovered> {
  const removal = await query(context, mailboxes.ref(fromId), { kind: 'removal' });
  const target = { context, mailboxId, isDryRun: false, formerAccountId: removal?.accountId };
  const total = noneRecovered();
  for (const collection of await collectionsIn(context, fromId)) {
    for await (const page of itemPages(context, fromId, collection)) {
      const items = page.map((item) => ({ ...item, asOfMs: Math.max(item.modifiedMs, removal?.removedMs ?? 0) }));
      addRecovered(total, await bringBack(target, collection, items));
    }
  }
  return total;
}
