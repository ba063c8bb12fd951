/** Changes items. Each item that is stored, replaced or removed passes through `replaceItem`. */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { checkAlarmsSoon, indexAlarms } from './alarms.ts';
import {
  collectionLimit,
  feedIsReadOnly,
  itemChanged,
  itemTooLarge,
  noSuchItem,
  privateItem,
  stateChanged,
  uidChanged,
  uidConflict,
  wrongItemType,
} from './codes.ts';
import { checkFeedSpace, noteContactChange } from './feeds.ts';
import { noteChange } from './life-cycle.ts';
import { isInbox, openCollection, requireName, saveCollection, seesPrivate } from './open-collection.ts';
import { type Change, collectionLimits, type CollectionsAnswers } from './protocol.ts';
import {
  type CollectionRow,
  type Command,
  digestOf,
  itemKey,
  type ItemRow,
  logKey,
  type Rows,
  textKey,
  tombstoneKey,
  uidKey,
} from './rows.ts';
import { recordScheduling } from './tasks.ts';
import { setSpan } from './time-index.ts';
import { headOf, nextSeq, stateOf } from './tokens.ts';

type Put = Change & { readonly kind: 'put' };
type Content = Pick<Put, 'text' | 'etag' | 'scheduleTag' | 'facts'>;

export function write(turn: Turn, command: Command<'write'>): CollectionsAnswers['write'] {
  const { changes, ifState } = command;
  if (changes.length > collectionLimits.changesPerWrite) {
    throw collectionLimit(collectionLimits.changesPerWrite, 'changes in one write', 'send fewer at a time.');
  }
  if (ifState !== undefined && ifState !== stateOf(headOf(turn))) throw stateChanged();
  if (!recordScheduling(turn, command)) return { state: stateOf(headOf(turn)) };

  for (const change of changes) applyChange(turn, command, change);
  if (command.isRefresh) checkFeedSpace(turn);
  return { state: stateOf(headOf(turn)) };
}

function applyChange(turn: Turn, { viewer, isRefresh }: Command<'write'>, change: Change): void {
  const { name, ifEtag } = change;
  const collection = openCollection(turn, { viewer, collection: change.collection }, 'write');
  if (collection.isFeed !== isRefresh) throw feedIsReadOnly();

  const stored = turn.get<ItemRow>(itemKey(collection.id, digestOf(turn, name)));
  if (stored?.facts.isPrivate === true && !seesPrivate(turn, collection, viewer)) throw privateItem();
  if (ifEtag !== undefined && ifEtag !== (stored?.etag ?? null)) throw itemChanged(name);
  if (change.kind === 'put') checkPut(turn, collection, change, stored);
  else if (stored === undefined) throw noSuchItem(name);

  const changed = replaceItem(turn, collection, name, change.kind === 'put' ? change : null);
  saveCollection(turn, isInbox(changed) ? trimInbox(turn, changed) : changed);
}

function checkPut(turn: Turn, collection: CollectionRow, { name, text, facts }: Put, stored?: ItemRow): void {
  const { itemBytes, uidBytes, items } = collectionLimits;
  // Clients name an item after its UID, and some programs end a UID with a line break.
  requireName(name.replace(/\r?\n(?=\.(?:ics|vcf))/, ' '));
  if (!collection.itemTypes.includes(facts.type)) throw wrongItemType(collection, facts.type);
  if (Buffer.byteLength(text) > itemBytes) throw itemTooLarge('item', itemBytes);
  if (Buffer.byteLength(facts.uid) > uidBytes) throw itemTooLarge('UID', uidBytes);
  if (isInbox(collection) || stored?.facts.uid === facts.uid) return;

  if (stored !== undefined) throw uidChanged(name);
  const other = turn.get<string>(uidKey(collection.id, digestOf(turn, facts.uid)));
  if (other !== undefined) throw uidConflict(turn.get<ItemRow>(itemKey(collection.id, other))!.name);
  if (collection.itemCount >= items) throw collectionLimit(items, 'items in one calendar or address book');
}

/** Stores an item with its index entries, or removes it if `content` is null. The caller saves the returned collection. */
export function replaceItem(
  turn: Turn,
  collection: CollectionRow,
  name: string,
  content: Content | null,
): CollectionRow {
  const { id } = collection;
  const digest = digestOf(turn, name);
  const stored = turn.get<ItemRow>(itemKey(id, digest));
  const seq = nextSeq(turn);
  const sizeBytes = Buffer.byteLength(content?.text ?? '');
  noteChange(turn, collection, stored, content);
  if (indexAlarms(turn, collection, digest, content, turn.earliestMs)) checkAlarmsSoon(turn);
  if (collection.type === 'addressBook') noteContactChange(turn);

  if (stored !== undefined) {
    turn.delete(itemKey(id, digest));
    turn.delete(textKey(id, digest));
    turn.delete(logKey(id, stored.seq));
    turn.delete(uidKey(id, digestOf(turn, stored.facts.uid)));
  }
  if (content !== null) {
    const { etag, scheduleTag, facts, text } = content;
    const row: ItemRow = { name, etag, scheduleTag, facts, sizeBytes, modifiedMs: turn.nowMs, seq };
    storeRows(turn, collection, digest, row, text);
  }

  const before = stored?.facts.span ?? null;
  const span = content?.facts.span ?? null;
  if (span?.startMs !== before?.startMs || span?.endMs !== before?.endMs) setSpan(turn, id, digest, span);

  const changed = {
    ...collection,
    seq,
    itemCount: collection.itemCount + Number(content !== null) - Number(stored !== undefined),
    sizeBytes: collection.sizeBytes + sizeBytes - (stored?.sizeBytes ?? 0),
  };
  return content === null ? addTombstone(turn, changed, name) : changed;
}

export function storeRows(rows: Rows, collection: CollectionRow, digest: string, item: ItemRow, text: string): void {
  const { id } = collection;
  rows.put(itemKey(id, digest), item);
  rows.put(textKey(id, digest), text);
  rows.put(logKey(id, item.seq), digest);
  if (!isInbox(collection)) rows.put(uidKey(id, digestOf(rows, item.facts.uid)), digest);
}

/** A range read costs as much as the turn has written, so tombstones are dropped in batches. */
const forgottenAtOnce = 100;

function addTombstone(turn: Turn, collection: CollectionRow, name: string): CollectionRow {
  const tombstoneCount = collection.tombstoneCount + 1;
  turn.put(tombstoneKey(collection.id, collection.seq), name);
  if (tombstoneCount < collectionLimits.tombstones + forgottenAtOnce) return { ...collection, tombstoneCount };

  const oldest = turn.range({ prefix: ['r', collection.id], limit: forgottenAtOnce });
  for (const { key } of oldest) turn.delete(key);
  return { ...collection, tombstoneCount: tombstoneCount - oldest.length, forgottenSeq: Number(oldest.at(-1)!.key[2]) };
}

/** Drops the oldest messages, because many clients never empty the inbox. */
function trimInbox(turn: Turn, full: CollectionRow): CollectionRow {
  let inbox = full;
  while (inbox.itemCount > collectionLimits.inboxItems || inbox.sizeBytes > collectionLimits.inboxBytes) {
    const [oldest] = turn.range<string>({ prefix: ['l', inbox.id], limit: 1 });
    inbox = replaceItem(turn, inbox, turn.get<ItemRow>(itemKey(inbox.id, oldest!.value))!.name, null);
  }
  return inbox;
}
