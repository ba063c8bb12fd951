/** Finds collections, and checks the viewer's right. The standard collections exist without rows until their first change. */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import type { ItemType } from '../../mail/calendar/item-facts.ts';
import { badResourceName, noSuchCollection, notPermitted } from './codes.ts';
import {
  type Collection,
  collectionLimits,
  type CollectionName,
  type CollectionType,
  type Viewer,
} from './protocol.ts';
import { collectionKey, type CollectionRow, detailsKey, type DetailsRow, digestOf } from './rows.ts';

type Access = Collection['right'];

const ranks: Readonly<Record<Access, number>> = { none: 0, freeBusy: 1, read: 2, write: 3, owner: 4 };

export const itemTypesOf: Readonly<Record<CollectionType, readonly ItemType[]>> = {
  calendar: ['VEVENT', 'VTODO', 'VJOURNAL'],
  addressBook: ['VCARD'],
};

export function emptyCollection(id: number, { type, name }: CollectionName): CollectionRow {
  const counters = { seq: 0, itemCount: 0, sizeBytes: 0, tombstoneCount: 0, forgottenSeq: 0 };
  return { id, type, name, itemTypes: itemTypesOf[type], ...counters };
}

/** Lower ids are reserved for standard collections. */
export const createdIdMin = 10;

export const standardCollections = [
  emptyCollection(1, { type: 'calendar', name: 'default' }),
  emptyCollection(2, { type: 'calendar', name: 'inbox' }),
  emptyCollection(3, { type: 'addressBook', name: 'default' }),
];

export const isInbox = ({ type, name }: CollectionName): boolean => type === 'calendar' && name === 'inbox';

export const collectionDigest = (view: Pick<View, 'key'>, { type, name }: CollectionName): string =>
  digestOf(view, `${type}/${name}`);

export const findCollection = (view: View, wanted: CollectionName): CollectionRow | undefined =>
  view.get<CollectionRow>(collectionKey(collectionDigest(view, wanted))) ??
  standardCollections.find(({ type, name }) => type === wanted.type && name === wanted.name);

export const saveCollection = (turn: Turn, collection: CollectionRow): void =>
  turn.put(collectionKey(collectionDigest(turn, collection)), collection);

/** Returns them in the order of their creation. */
export function allCollections(view: View): CollectionRow[] {
  const stored = view
    .range<CollectionRow>({ prefix: ['c'], limit: collectionLimits.collections })
    .map(({ value }) => value);
  const unwritten = standardCollections.filter(({ id }) => !stored.some((each) => each.id === id));
  return [...stored, ...unwritten].sort((a, b) => a.id - b.id);
}

export function detailsOf(view: View, collection: CollectionRow): DetailsRow {
  const hasBusyTimes = collection.type === 'calendar' && !isInbox(collection) && !collection.isFeed;
  return (
    view.get<DetailsRow>(detailsKey(collection.id)) ?? {
      properties: {},
      grants: hasBusyTimes ? [{ grantee: 'colleagues', right: 'freeBusy' }] : [],
    }
  );
}

/** Returns the highest right that any of the viewer's grantees has. */
export function rightOf(view: View, collection: CollectionRow, viewer: Viewer): Access {
  if (viewer === 'owner') return 'owner';

  const grantees = new Set(viewer.grantees);
  let highest: Access = isInbox(collection) || collection.isFeed ? 'none' : (viewer.atLeast ?? 'none');
  for (const { grantee, right } of detailsOf(view, collection).grants) {
    if (grantees.has(grantee) && ranks[right] > ranks[highest]) highest = right;
  }
  return highest;
}

export const seesPrivate = (view: View, collection: CollectionRow, viewer: Viewer): boolean =>
  viewer === 'owner' ||
  detailsOf(view, collection).grants.some((each) => each.seesPrivate && viewer.grantees.includes(each.grantee));

export const allows = (right: Access, needed: Access): boolean => ranks[right] >= ranks[needed];

/** @throws {OperationError} `noSuchCollection`, `notPermitted` */
export function openCollection(
  view: View,
  { viewer, collection: name }: { readonly viewer: Viewer; readonly collection: CollectionName },
  needed: Access,
): CollectionRow {
  const collection = findCollection(view, name);
  const right = collection === undefined ? 'none' : rightOf(view, collection, viewer);
  if (collection === undefined || right === 'none') throw noSuchCollection(name);
  if (!allows(right, needed)) throw notPermitted();
  return collection;
}

export function requireName(name: string): void {
  if (name.length > collectionLimits.nameLength || /^\.{0,2}$|[\p{Cc}\p{Cs}]/u.test(name)) throw badResourceName(name);
}
