/** Reads the items of a handle. Private events are masked and alarms removed here, before a filter or a search can match their text. */
import { parseCalendar } from '../../mail/calendar/content-lines.ts';
import { serialise } from '../../mail/calendar/edit.ts';
import { etagOf } from '../../mail/calendar/item.ts';
import type { TimeRange } from '../../mail/calendar/item-facts.ts';
import { withTimesOnly } from '../../mail/calendar/privacy.ts';
import { type Changes, type CollectionsAnswers, collectionsOf, type Item } from '../collections/protocol.ts';
import type { Handle } from './home.ts';
import { hidesAlarms, withoutAlarms } from './owners-alarms.ts';
import type { Asker } from './people.ts';

/** The user sees only the time of such an item, and must not change, move or delete it. */
export const isMasked = ({ masks }: Pick<Handle, 'masks'>, { facts }: Pick<Item, 'facts'>): boolean =>
  facts.type !== 'VCARD' && (masks === 'all' || (masks === 'private' && facts.isPrivate));

const timesOnly = (text: string): string =>
  serialise(withTimesOnly(parseCalendar(text) ?? { name: 'VCALENDAR', properties: [], components: [] }));

function reduced(item: Item, reduce: (text: string) => string): Item {
  const text = item.text === null ? null : reduce(item.text);
  return { ...item, text, sizeBytes: Buffer.byteLength(text ?? '') };
}

function shown(context: Asker, handle: Handle, item: Item): Item {
  if (item.facts.type === 'VCARD') return item;
  if (!isMasked(handle, item))
    return hidesAlarms(context, handle.viewer, handle.right === 'write') ? reduced(item, withoutAlarms) : item;

  // The stored tag is a hash of the text, so it would confirm a guess at the title.
  const etag = etagOf(JSON.stringify([item.seq, item.modifiedMs]));
  return { ...reduced(item, timesOnly), etag, scheduleTag: null };
}

/** Answers for a prefix of `names` if the texts are large. */
export async function getItems(
  context: Asker,
  handle: Handle,
  names: readonly string[],
  withText: boolean,
): Promise<CollectionsAnswers['get']> {
  const { core, options } = context;
  const { owner, viewer, collection } = handle;
  const items = await core.query(
    collectionsOf(owner.mailboxId),
    { kind: 'get', viewer, collection, names, withText },
    options,
  );
  return items.map((item) => item && shown(context, handle, item));
}

export async function listItems(
  context: Asker,
  handle: Handle,
  wanted: { readonly range?: TimeRange; readonly after: string | null; readonly withText: boolean },
): Promise<CollectionsAnswers['list']> {
  const { core, options } = context;
  const { owner, viewer, collection } = handle;
  const page = await core.query(
    collectionsOf(owner.mailboxId),
    { ...wanted, kind: 'list', viewer, collection },
    options,
  );
  return { ...page, items: page.items.map((item) => shown(context, handle, item)) };
}

export async function changesOf(
  context: Asker,
  handle: Handle,
  wanted: { readonly since: string | null; readonly limit?: number; readonly withText: boolean },
): Promise<Changes> {
  const { core, options } = context;
  const { owner, viewer, collection } = handle;
  const page = await core.query(
    collectionsOf(owner.mailboxId),
    { ...wanted, kind: 'changes', viewer, collection },
    options,
  );
  return { ...page, items: page.items.map((item) => shown(context, handle, item)) };
}
