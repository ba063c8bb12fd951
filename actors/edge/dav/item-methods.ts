/** GET, PUT, DELETE, MOVE and COPY. Every change of an item goes through scheduling, which checks its conditions in the turn that writes. */
import { isUtf8 } from 'node:buffer';
import { errorData, fallback } from '../../../runtime/base/errors.ts';
import { releaseRooms } from '../../delivery/scheduling/hand-over.ts';
import { moveItem, type Place, removeItem, saveItem } from '../../delivery/scheduling/save.ts';
import { newId } from '../../delivery/scheduling/stored.ts';
import { decodeCalendar, parseComponents, unfold } from '../../mail/calendar/content-lines.ts';
import { escaped, mapMembers, newProperty, serialise, withProperty } from '../../mail/calendar/edit.ts';
import { readItem } from '../../mail/calendar/item.ts';
import { type Handle, handleOf, isInbox, setHidden } from '../../user-data/collection-access/home.ts';
import { getItems, isMasked } from '../../user-data/collection-access/items.ts';
import { itemChanged, itemTooLarge, notPermitted, privateItem } from '../../user-data/collections/codes.ts';
import { collectionLimits, collectionsOf } from '../../user-data/collections/protocol.ts';
import { contentTypeOf } from './properties.ts';
import { DavError, type DavRequest, davLimits, notFound, type Reply } from './request.ts';
import { collectionUrl, locationOf, segmentOf, targetOf } from './resources.ts';
import { element, href } from './xml.ts';

interface Slot {
  readonly handle: Handle;
  readonly name: string;
}

/** A proxy that compresses makes a tag weak, or appends to it. The tag still names one text, so both forms match. */
const tagsIn = (request: DavRequest, header: string): string[] | undefined =>
  request
    .header(header)
    ?.split(',')
    .map((tag) =>
      tag
        .trim()
        .replace(/^W\/|"/g, '')
        .replace(/-(?:gzip|br|zstd)$/, ''),
    );

const hasTag = (tags: readonly string[] | undefined, etag: string | null): boolean =>
  etag !== null && tags !== undefined && (tags.includes('*') || tags.includes(etag));

const tagHeaders = ({ etag, scheduleTag }: Record<'etag' | 'scheduleTag', string | null>): Record<string, string> => ({
  ...(etag !== null && { etag: `"${etag}"` }),
  ...(scheduleTag !== null && { 'schedule-tag': `"${scheduleTag}"` }),
});

/** Reduces If-Match and If-None-Match to one tag. Only a list or a combination needs the stored item. */
async function requiredEtag(request: DavRequest, { handle, name }: Slot): Promise<string | null | undefined> {
  const wanted = tagsIn(request, 'if-match');
  const unwanted = tagsIn(request, 'if-none-match');
  if (unwanted === undefined && (wanted?.length ?? 0) <= 1) return wanted?.[0];
  if (wanted === undefined && unwanted?.includes('*')) return null;

  const etag = (await getItems(request.context, handle, [name], false))[0]?.etag ?? null;
  if ((wanted !== undefined && !hasTag(wanted, etag)) || hasTag(unwanted, etag)) throw itemChanged(name);
  return etag;
}

function placeOf({ handle: { owner, viewer, collection, right }, name }: Slot): Place {
  if (right === 'read') throw notPermitted();
  return { owner: owner.mailboxId, viewer, collection, name };
}

const changeAt = async (request: DavRequest, slot: Slot) => ({
  ...placeOf(slot),
  ifEtag: await requiredEtag(request, slot),
  ifScheduleTag: tagsIn(request, 'if-schedule-tag-match')?.[0],
  userAddress: request.user.address,
});

/** Returns the place for a new or replaced item. */
async function slotAt(request: DavRequest, url: string): Promise<Slot> {
  const location = locationOf(request, url);
  if (location === null) throw notFound();
  if (location.kind !== 'item') throw new DavError(405, 'An item must be directly in a calendar or an address book.');

  const handle = await handleOf(request.context, request.user, location.collection);
  if (handle === null) throw new DavError(409, 'The calendar or address book does not exist.');
  if (isInbox(handle)) throw new DavError(403, 'Only the server writes to the scheduling inbox.');
  return { handle, name: location.name };
}

/** Adds the URL of the other item to a conflict of UIDs (RFC 4791 §5.3.2.1). */
async function explainConflict(
  { context, user }: DavRequest,
  { handle, name }: Slot,
  text: string,
  error: unknown,
): Promise<never> {
  const { type, viewer, owner, collection } = handle;
  const read = errorData(error).code === 'uidConflict' ? readItem(text, type) : null;
  if (read === null || 'refusal' in read) throw error;

  const found = await context.core.query(
    collectionsOf(owner.mailboxId),
    { kind: 'byUid', viewer, type, uid: read.facts.uid },
    context.options,
  );
  const otherName = found.find((each) => each.collection.name === collection.name)?.item.name ?? name;
  const other = href(collectionUrl(user, handle) + segmentOf(otherName));
  throw new DavError(
    409,
    errorData(error).text,
    element(`${type === 'calendar' ? 'cal' : 'card'}:no-uid-conflict`, other),
  );
}

export async function get(request: DavRequest): Promise<Reply> {
  const target = await targetOf(request);
  if (target.kind !== 'item') {
    const body = 'This is a CalDAV and CardDAV address. Enter it in a calendar or contacts client.\n';
    return { status: 200, headers: { 'content-type': 'text/plain; charset=utf-8' }, body };
  }

  const { item } = target;
  if (!hasTag(tagsIn(request, 'if-match') ?? ['*'], item.etag)) throw itemChanged(item.name);
  if (hasTag(tagsIn(request, 'if-none-match'), item.etag)) return { status: 304, headers: tagHeaders(item) };

  const headers = {
    ...tagHeaders(item),
    'content-type': contentTypeOf(item),
    'last-modified': new Date(item.modifiedMs).toUTCString(),
  };
  return { status: 200, headers, body: item.text! };
}

/** vCard requires no UID, and simple programs omit it in events too. Such an item gets that of the item it replaces, or a new one. */
async function withUid({ context }: DavRequest, { handle, name }: Slot, text: string): Promise<string> {
  if (/^[ \t]*UID\b/im.test(unfold(text))) return text;

  const faults: string[] = [];
  const [component, second] = parseComponents(text, (cause) => faults.push(cause));
  if (component === undefined || second !== undefined || faults.length > 0) return text;

  const [replaced] = await getItems(context, handle, [name], false);
  const uid = newProperty('UID', escaped(replaced?.facts.uid ?? newId(context)));
  return serialise(
    handle.type === 'calendar'
      ? mapMembers(component, (each) => withProperty(each, uid))
      : withProperty(component, uid),
  );
}

function cardTooLarge(text: string): Error {
  const { itemBytes } = collectionLimits;
  const withoutPhoto = unfold(text).replace(/^(?:[\w-]{1,64}\.)?PHOTO[;:].*/gim, '');
  if (Buffer.byteLength(withoutPhoto) > itemBytes) return itemTooLarge('item', itemBytes);

  const problem = `The photo makes this contact larger than the limit of ${itemBytes} bytes.`;
  const fix = `Fix: remove the photo, or use one of at most ${davLimits.photoBytes / 1_000} kB.`;
  return new DavError(413, `${problem} ${fix}`, '<card:max-resource-size/>');
}

/** The text decides whether it is accepted. Clients label it with many media types. */
export async function put(request: DavRequest): Promise<Reply> {
  const { context, body } = request;
  const slot = await slotAt(request, request.path);
  if (request.header('content-range') !== undefined) throw new DavError(400, 'PUT must send the entire item.');

  const charset = /charset="?([\w-]+)/i.exec(request.header('content-type') ?? '')?.[1] ?? null;
  const sent =
    isUtf8(body) && !body.subarray(0, 2).includes(0) ? new TextDecoder().decode(body) : decodeCalendar(body, charset);
  if (body.length > collectionLimits.itemBytes) throw cardTooLarge(sent);

  const text = await withUid(request, slot, sent);
  const saved = await saveItem(context, { ...(await changeAt(request, slot)), text }).catch((error: unknown) =>
    explainConflict(request, slot, text, error),
  );

  // RFC 4791 §5.3.4: without an ETag, the client fetches what was stored.
  const etag = Buffer.from(text).equals(body) ? saved.etag : null;
  return { status: saved.isNew ? 201 : 204, headers: tagHeaders({ ...saved, etag }) };
}

export async function remove(request: DavRequest): Promise<Reply> {
  const { context, user } = request;
  const target = await targetOf(request);
  if (!('handle' in target)) throw new DavError(403, 'Only calendars, address books and their items can be deleted.');

  const { handle } = target;
  if (target.kind === 'item') {
    const sendsReply = request.header('schedule-reply')?.toUpperCase() !== 'F';
    await removeItem(context, { ...(await changeAt(request, { handle, name: target.item.name })), sendsReply });
    return { status: 204 };
  }

  // A collection has no ETag. A client that sends one means an item whose name it has lost.
  if (tagsIn(request, 'if-match')?.includes('*') === false) throw itemChanged(handle.name);

  // RFC 6638 §3.2.3.2 would cancel the meetings, which no undelete takes back. A full disk must not prevent a deletion.
  if (handle.source === 'own' && handle.type === 'calendar' && handle.name !== 'default')
    await releaseRooms(context, user, handle.name).catch(fallback(null, 'storageFull'));

  const command = { kind: 'removeCollection', viewer: 'owner', collection: handle.collection } as const;
  if (handle.source === 'own') await context.core.ask(collectionsOf(user.mailboxId), command, context.options);
  else await setHidden(context, user, handle, true);
  return { status: 204 };
}

/** RFC 4918 §9.8, §9.9 */
export async function transfer(request: DavRequest, mode: 'move' | 'copy'): Promise<Reply> {
  const { context, user } = request;
  const source = await targetOf(request);
  if (source.kind !== 'item' || isInbox(source.handle))
    throw new DavError(403, 'Only the items of calendars and address books can be moved or copied.');

  const { handle, item } = source;
  if (isMasked(handle, item)) throw privateItem();

  const destination = request.header('destination');
  if (destination === undefined) throw new DavError(400, 'The header Destination is missing.');

  const from = { handle, name: item.name };
  const to = await slotAt(request, destination);
  if (to.handle.type !== handle.type || (to.handle.name === handle.name && to.name === item.name))
    throw new DavError(403, 'The destination must be another place in a collection of the same type.');
  if (!hasTag(tagsIn(request, 'if-match') ?? ['*'], item.etag)) throw itemChanged(item.name);

  const overwrites = request.header('overwrite')?.toUpperCase() !== 'F';
  const written =
    mode === 'move'
      ? moveItem(context, { from: await changeAt(request, from), to: placeOf(to), overwrites })
      : saveItem(context, {
          ...placeOf(to),
          text: item.text!,
          ifEtag: overwrites ? undefined : null,
          userAddress: user.address,
        });
  const { isNew } = await written.catch((error: unknown) => explainConflict(request, to, item.text!, error));
  return { status: isNew ? 201 : 204 };
}
