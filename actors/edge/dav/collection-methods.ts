/** Creates collections (RFC 4791 §5.3.1, RFC 5689), and changes their properties (RFC 4918 §9.2). A request applies entirely or not at all. */
import { fallback } from '../../../runtime/base/errors.ts';
import { componentsOf, parseCalendar } from '../../mail/calendar/content-lines.ts';
import type { ItemType } from '../../mail/calendar/item-facts.ts';
import { isInbox, isReservedName, setProperties } from '../../user-data/collection-access/home.ts';
import { availabilityNames } from '../../user-data/collection-access/working-hours.ts';
import {
  collectionsOf,
  type CollectionType,
  type Properties,
  type PropertyChanges,
} from '../../user-data/collections/protocol.ts';
import { multistatus, propstat, requireFewProperties, response } from './multistatus.ts';
import { homeViewId, isInternal, liveProperties } from './properties.ts';
import { DavError, type DavRequest, notFound, type Reply } from './request.ts';
import { collectionUrl, locationOf, type Resource, targetOf } from './resources.ts';
import {
  childOf,
  childrenOf,
  contentOf,
  documentOf,
  type Element,
  element,
  readDocument,
  storedNameOf,
  textIn,
  xmlType,
} from './xml.ts';

/** The new value of each property. Null removes it. */
type Updates = Map<string, Element | null>;

const protectedProperty = '<d:cannot-modify-protected-property/>';
const componentSet = 'cal:supported-calendar-component-set';
const calendarTypes: readonly ItemType[] = ['VEVENT', 'VTODO', 'VJOURNAL'];
const typeNames = { calendar: 'cal:calendar', addressBook: 'card:addressbook' } as const;

function updatesIn(root: Element | null): Updates {
  const updates: Updates = new Map();
  for (const step of childrenOf(root).filter(({ name }) => name === 'd:set' || name === 'd:remove'))
    for (const property of childrenOf(step, 'd:prop').flatMap((each) => childrenOf(each)))
      updates.set(property.name, step.name === 'd:set' ? property : null);
  requireFewProperties(updates.size);
  return updates;
}

/** Returns the precondition that an update fails, or ''. */
function faultOf(name: string, value: Element | null): string {
  if (isInternal(name) || (name in liveProperties && !liveProperties[name]!.isWritable)) return protectedProperty;
  if (name !== 'cal:calendar-timezone' || textIn(value).trim() === '') return '';

  const calendar = parseCalendar(textIn(value).trim());
  return calendar !== null && componentsOf(calendar, 'VTIMEZONE').length > 0 ? '' : '<cal:valid-calendar-data/>';
}

/** Returns the status of each property, or null if all updates are valid. */
function refusalOf(updates: Updates): string | null {
  const checked = [...updates].map(([name, value]) => ({ name, fault: faultOf(name, value) }));
  if (checked.every(({ fault }) => fault === '')) return null;
  return checked.map(({ name, fault }) => propstat(element(name), fault === '' ? 424 : 403, fault)).join('');
}

const changesOf = (updates: Updates): PropertyChanges =>
  Object.fromEntries([...updates].map(([name, value]) => [storedNameOf(name), value && contentOf(value)]));

/** Clients know the working hours under either of two names. */
function withBothNames(changes: PropertyChanges): PropertyChanges {
  const given = availabilityNames.find((name) => name in changes);
  if (given === undefined) return changes;
  return { ...changes, ...Object.fromEntries(availabilityNames.map((name) => [name, changes[given]!])) };
}

/** Returns the status of the properties. */
async function store({ context, user }: DavRequest, target: Resource, updates: Updates): Promise<number> {
  if (target.kind === 'home') {
    const command = { kind: 'setView', id: homeViewId(target.type), changes: changesOf(updates) } as const;
    await context.core.ask(collectionsOf(user.mailboxId), command, context.options);
    return 200;
  }
  if (target.kind !== 'collection') return 403;

  // The owner decides the zone. macOS sets it on every calendar, and stops at a refusal.
  if (target.handle.source !== 'own') updates.delete('cal:calendar-timezone');
  const changes = changesOf(updates);
  await setProperties(context, user, target.handle, isInbox(target.handle) ? withBothNames(changes) : changes);
  return 200;
}

export async function proppatch(request: DavRequest): Promise<Reply> {
  const target = await targetOf(request);
  const root = await readDocument(request);
  if (root?.name !== 'd:propertyupdate') throw new DavError(400, 'The body must be a propertyupdate.');

  const updates = updatesIn(root);
  const names = [...updates.keys()].map((name) => element(name)).join('');
  const statuses =
    refusalOf(updates) ??
    propstat(names, await store(request, target, updates).catch(fallback(507, 'collectionLimit')));
  return multistatus([response(target.url, statuses)]);
}

/** Empty stands for all. A type that is never stored, such as VFREEBUSY, may accompany the others. */
function itemTypesIn(updates: Updates): ItemType[] {
  const named = childrenOf(updates.get(componentSet)).map(({ attributes }) => attributes['name']?.toUpperCase());
  const itemTypes = calendarTypes.filter((type) => named.includes(type));
  if (named.length > 0 && itemTypes.length === 0)
    throw new DavError(
      403,
      `A calendar can hold only ${calendarTypes.join(', ')}.`,
      '<cal:supported-calendar-component/>',
    );
  return itemTypes;
}

function requireType(updates: Updates, type: CollectionType): void {
  const named = updates.get('d:resourcetype');
  if (named && childOf(named, typeNames[type]) === undefined)
    throw new DavError(
      403,
      `This home holds only ${type === 'calendar' ? 'calendars' : 'address books'}.`,
      '<d:valid-resourcetype/>',
    );
}

/** Without a resource type, the home decides it. */
export async function makeCollection(request: DavRequest, rootName: 'd:mkcol' | 'cal:mkcalendar'): Promise<Reply> {
  const { context, user } = request;
  const location = locationOf(request);
  if (location === null) throw notFound();

  const isCalendar = rootName === 'cal:mkcalendar';
  if (
    location.kind !== 'collection' ||
    isReservedName(location.collection.name) ||
    (isCalendar && location.collection.type !== 'calendar')
  ) {
    const condition = isCalendar
      ? '<cal:calendar-collection-location-ok/>'
      : '<card:addressbook-collection-location-ok/>';
    throw new DavError(
      403,
      'A collection must be directly in the home of its type, under a name that is not reserved.',
      condition,
    );
  }

  const { collection } = location;
  const root = await readDocument(request);
  if (root !== null && root.name !== rootName) throw new DavError(415, `The body must be a ${rootName.split(':')[1]}.`);

  const updates = updatesIn(root);
  const itemTypes = itemTypesIn(updates);
  requireType(updates, collection.type);
  updates.delete('d:resourcetype');
  updates.delete(componentSet);
  const refusal = refusalOf(updates);
  if (refusal !== null)
    return { status: 403, headers: { 'content-type': xmlType }, body: documentOf(`${rootName}-response`, refusal) };

  const properties = changesOf(new Map([...updates].filter(([, value]) => value !== null))) as Properties;
  await context.core.ask(
    collectionsOf(user.mailboxId),
    { kind: 'create', viewer: 'owner', collection, itemTypes, properties },
    context.options,
  );
  return { status: 201, headers: { location: collectionUrl(user, collection) } };
}
