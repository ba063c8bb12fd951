/** Creates, describes, shares and removes collections. */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { recheckAlarms } from './alarms.ts';
import {
  collectionExists,
  collectionLimit,
  collectionStays,
  feedIsReadOnly,
  inboxNotShared,
  notPermitted,
  wrongItemType,
} from './codes.ts';
import { addFeed, feedKey } from './feeds.ts';
import { replaceItem } from './items.ts';
import { keepCollection } from './kept.ts';
import {
  allCollections,
  collectionDigest,
  createdIdMin,
  detailsOf,
  emptyCollection,
  findCollection,
  isInbox,
  itemTypesOf,
  openCollection,
  requireName,
  saveCollection,
} from './open-collection.ts';
import { assistanceOf, collectionLimits, type Properties, type PropertyChanges } from './protocol.ts';
import {
  collectionKey,
  type CollectionRow,
  type Command,
  detailsKey,
  type DetailsRow,
  digestOf,
  type ItemRow,
  sweptKey,
  viewKey,
  type ViewRow,
} from './rows.ts';
import { nextSeq } from './tokens.ts';

export const sweepTimer = 'sweep';

const sweepStep = { items: 100, tombstones: 500, bytes: 1024 * 1024, pauseMs: 10 };

export function create(
  turn: Turn,
  { viewer, collection: name, itemTypes, properties, feedUrl }: Command<'create'>,
): null {
  if (viewer !== 'owner') throw notPermitted();
  requireName(name.name);
  if (findCollection(turn, name) !== undefined) throw collectionExists(name);
  if (allCollections(turn).length >= collectionLimits.collections) {
    throw collectionLimit(collectionLimits.collections, 'calendars and address books in one account');
  }
  const wrongType = itemTypes.find((type) => !itemTypesOf[name.type].includes(type));
  if (wrongType !== undefined) throw wrongItemType(name, wrongType);

  const seq = nextSeq(turn);
  const collection = {
    ...emptyCollection(createdIdMin + seq, name),
    ...(itemTypes.length > 0 && { itemTypes: [...new Set(itemTypes)] }),
    ...(feedUrl !== undefined && { isFeed: true as const }),
    seq,
  };
  if (feedUrl !== undefined) addFeed(turn, collection.id, feedUrl);
  changeDetails(turn, collection, { properties: withChanges({}, properties, collectionLimits.propertyBytes) });
  return null;
}

function changeDetails(turn: Turn, collection: CollectionRow, change: Partial<DetailsRow>): void {
  saveCollection(turn, collection);
  turn.put(detailsKey(collection.id), { ...detailsOf(turn, collection), ...change });
  nextSeq(turn);
}

function withChanges(properties: Properties, changes: PropertyChanges, bytesMax: number): Properties {
  const entries = Object.entries({ ...properties, ...changes }).filter(
    (entry): entry is [string, string] => entry[1] !== null,
  );
  if (Buffer.byteLength(JSON.stringify(entries)) > bytesMax) {
    throw collectionLimit(bytesMax, 'bytes of properties', 'shorten or remove some.');
  }
  return Object.fromEntries(entries);
}

export function setProperties(turn: Turn, command: Command<'setProperties'>): null {
  const collection = openCollection(turn, command, 'owner');
  const { properties } = detailsOf(turn, collection);
  changeDetails(turn, collection, {
    properties: withChanges(properties, command.changes, collectionLimits.propertyBytes),
  });
  if (Object.keys(command.changes).some((name) => name.includes('}calendar-timezone'))) recheckAlarms(turn);
  return null;
}

export function grant(turn: Turn, command: Command<'grant'>): null {
  const { grantee, right } = command;
  const collection = openCollection(turn, command, 'owner');
  if (isInbox(collection)) throw inboxNotShared();
  if (collection.isFeed) throw feedIsReadOnly();

  const grants = detailsOf(turn, collection).grants.filter((each) => each.grantee !== grantee);
  if (right !== 'none') grants.push({ grantee, right, ...assistanceOf(command) });
  if (grants.length > collectionLimits.grants) {
    throw collectionLimit(collectionLimits.grants, 'shares of one calendar or address book', 'share it with a group.');
  }

  changeDetails(turn, collection, { grants });
  return null;
}

export function setView(turn: Turn, { id, changes }: Command<'setView'>): null {
  const { views, viewBytes } = collectionLimits;
  const key = viewKey(digestOf(turn, id));
  const stored = turn.get<ViewRow>(key);
  const properties = withChanges(stored?.properties ?? {}, changes, viewBytes);
  const isEmpty = Object.keys(properties).length === 0;
  if (!isEmpty && stored === undefined && turn.range({ prefix: ['v'], limit: views }).length >= views) {
    throw collectionLimit(views, 'shared calendars and address books with your own properties');
  }

  if (isEmpty) turn.delete(key);
  else turn.put(key, { id, properties } satisfies ViewRow);
  nextSeq(turn);
  return null;
}

/** Hides the collection and frees its name at once. `sweep` removes its items in steps. */
export function removeCollection(turn: Turn, command: Command<'removeCollection'>): null {
  const collection = openCollection(turn, command, 'owner');
  if (collection.id < createdIdMin) throw collectionStays(collection);

  turn.delete(collectionKey(collectionDigest(turn, collection)));
  if (collection.isFeed) turn.delete(feedKey(collection.id));
  turn.put(sweptKey(collection.id), collection);
  nextSeq(turn);
  sweep(turn);
  return null;
}

export function sweep(turn: Turn): void {
  let collection = turn.range<CollectionRow>({ prefix: ['x'], limit: 1 })[0]?.value;
  if (collection === undefined) return;

  const { id, sizeBytes } = collection;
  for (const { value } of turn.range<ItemRow>({ prefix: ['i', id], limit: sweepStep.items })) {
    if (sizeBytes - collection.sizeBytes >= sweepStep.bytes) break;
    collection = replaceItem(turn, collection, value.name, null);
  }

  const tombstones = turn.range({ prefix: ['r', id], limit: sweepStep.tombstones });
  for (const { key } of tombstones) turn.delete(key);

  if (tombstones.length > 0) {
    turn.put(sweptKey(id), { ...collection, tombstoneCount: collection.tombstoneCount - tombstones.length });
  } else {
    turn.delete(sweptKey(id));
    keepCollection(turn, collection);
  }
  turn.setTimer(sweepTimer, turn.nowMs + sweepStep.pauseMs);
}
