/** The properties that the server computes. Clients may store any other on a collection or a home. */
import { collations } from '../../mail/calendar/filter.ts';
import { type Handle, isInbox, storedHomeOf } from '../../user-data/collection-access/home.ts';
import { isMasked } from '../../user-data/collection-access/items.ts';
import { roomOf, type User } from '../../user-data/collection-access/people.ts';
import { defaultTitles } from '../../user-data/collection-access/properties.ts';
import {
  collectionLimits,
  type CollectionType,
  type Item,
  type Properties,
} from '../../user-data/collections/protocol.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import { type DavRequest, davLimits, isThunderbird, oncePer } from './request.ts';
import {
  collectionUrl,
  homeUrl,
  listingOf,
  principalsUrl,
  principalUrl,
  type Resource,
  type ResourceOf,
} from './resources.ts';
import { inviteOf, sharingModesOf, sharingTypeOf } from './sharing.ts';
import { element, escaped, href } from './xml.ts';

/** Returns the content as XML, or null if the resource lacks the property. */
export type Getter<Of = Resource> = (resource: Of, request: DavRequest) => string | null | Promise<string | null>;

/** `any` serves the kinds of resource that have no getter of their own. */
export type LiveProperty = { readonly [Kind in Resource['kind']]?: Getter<ResourceOf<Kind>> } & {
  readonly any?: Getter;
  /** RFC 4918 §9.1 */
  readonly isInAllProp?: true;
  /** The getter supplies a default, which a stored value replaces. */
  readonly isWritable?: true;
};

/** RFC 6578 §3.2: a token is a URI. */
export const syncTokenPrefix = 'urn:ringpost:sync:';

export const contentTypeOf = ({ facts: { type } }: Item): string =>
  type === 'VCARD' ? 'text/vcard; charset=utf-8' : `text/calendar; charset=utf-8; component=${type.toLowerCase()}`;

export const homeViewId = (type: CollectionType): string => `home.${type}`;

export async function storedPropertiesOf(resource: Resource, { context, user }: DavRequest): Promise<Properties> {
  if (resource.kind === 'collection') return resource.handle.properties;
  return resource.kind === 'home' ? ((await storedHomeOf(context, user)).views[homeViewId(resource.type)] ?? {}) : {};
}

const holds = (resource: Resource, type: CollectionType): boolean =>
  'handle' in resource && resource.handle.type === type;
const isHome = (resource: Resource, type: CollectionType): boolean =>
  resource.kind === 'home' && resource.type === type;

/** The resources on which each report runs. */
export const reportTargets = {
  'cal:calendar-query': (resource) => holds(resource, 'calendar'),
  'cal:calendar-multiget': (resource) => holds(resource, 'calendar') || isHome(resource, 'calendar'),
  'cal:free-busy-query': (resource) =>
    resource.kind === 'collection' && holds(resource, 'calendar') && !isInbox(resource.handle),
  'card:addressbook-query': (resource) => holds(resource, 'addressBook'),
  'card:addressbook-multiget': (resource) => holds(resource, 'addressBook') || isHome(resource, 'addressBook'),
  'd:sync-collection': ({ kind }) => kind === 'collection',
  'd:expand-property': () => true,
  'd:principal-property-search': ({ kind }) => kind !== 'item',
  'd:principal-search-property-set': ({ kind }) => kind !== 'item',
  'd:principal-match': ({ kind }) => kind === 'root' || kind === 'principals',
} satisfies Record<string, (resource: Resource) => boolean>;

const reading = ['d:read', 'cal:read-free-busy', 'd:read-current-user-privilege-set', 'd:read-acl'];
const writing = ['d:write', 'd:write-properties', 'd:write-content', 'd:bind', 'd:unbind'];
const sending = ['', '-invite', '-reply', '-freebusy'].map((part) => `cal:schedule-send${part}`);

function privilegesOn(resource: Resource, request: DavRequest): readonly string[] {
  if (resource.kind === 'outbox') return [...reading, ...sending];
  if (resource.kind === 'home') return [...reading, ...writing];
  if (!('handle' in resource)) return reading;

  const { handle } = resource;
  if (isInbox(handle)) return [...reading, 'd:write-properties', 'd:unbind'];
  if (handle.right === 'owner') return [...reading, ...writing, 'd:write-acl', 'd:all'];
  if (handle.right === 'write' && !(resource.kind === 'item' && isMasked(handle, resource.item)))
    return [...reading, ...writing];
  // Each viewer has a colour for a calendar. Thunderbird would take a collection with this privilege for writable.
  const hasColour = resource.kind === 'collection' && handle.type === 'calendar';
  return hasColour && !isThunderbird(request) ? [...reading, 'd:write-properties'] : reading;
}

const privilegeList = (names: readonly string[]): string =>
  names.map((name) => element('d:privilege', element(name))).join('');

/** Declares the first privilege as the aggregate of the others. */
function supportedPrivilege([name, ...parts]: readonly string[], more = ''): string {
  const description = element('d:description', name!.split(':')[1], { 'xml:lang': 'en' });
  const inner = parts.map((part) => supportedPrivilege([part])).join('');
  return element('d:supported-privilege', privilegeList([name!]) + description + inner + more);
}

function ownAce(resource: Resource, request: DavRequest): string {
  const principal = element('d:principal', href(principalUrl(request.user)));
  return element(
    'd:ace',
    `${principal}${element('d:grant', privilegeList(privilegesOn(resource, request)))}<d:protected/>`,
  );
}

function ownerOf(resource: Resource, { user }: DavRequest): string {
  if ('handle' in resource)
    return resource.handle.source === 'organisation' ? '' : href(principalUrl(resource.handle.owner));
  if (resource.kind === 'principal') return href(resource.url);
  return resource.kind === 'home' || resource.kind === 'outbox' ? href(principalUrl(user)) : '';
}

/** The primary address comes first. Only the user's own aliases are listed. */
const addressesOf = oncePer(
  async (person: User, { user, context: { core, options } }: DavRequest): Promise<string[]> => {
    if (person.accountId !== user.accountId) return [person.address];

    const { addresses = [] } = await core.query(
      mailboxes.ref(user.mailboxId),
      { kind: 'summary', withAddresses: true },
      options,
    );
    return [...new Set([user.address, ...addresses])];
  },
);

function collectionTypeOf(handle: Handle): string {
  if (isInbox(handle)) return '<cal:schedule-inbox/>';
  return handle.type === 'calendar' ? '<cal:calendar/>' : '<card:addressbook/>';
}

const onCollection = (type: CollectionType, read: (handle: Handle) => string): LiveProperty => ({
  collection: ({ handle }) => (handle.type === type ? read(handle) : null),
});

/** Some clients ask for these at the URL that the user typed. */
const ownUrl = (urlOf: (user: User) => string): LiveProperty => ({
  root: (_, { user }) => href(urlOf(user)),
  principal: ({ person }, { user }) => (person.accountId === user.accountId ? href(urlOf(user)) : null),
});

const calendarUrl = (user: User, name: string): string => collectionUrl(user, { type: 'calendar', name });

export const liveProperties: Readonly<Record<string, LiveProperty>> = {
  // RFC 4918, 3253, 6578
  'd:resourcetype': {
    isInAllProp: true,
    any: () => '<d:collection/>',
    principal: () => '<d:collection/><d:principal/>',
    outbox: () => '<d:collection/><cal:schedule-outbox/>',
    collection: ({ handle }) => `<d:collection/>${collectionTypeOf(handle)}${sharingTypeOf(handle)}`,
    item: () => '',
  },
  'd:displayname': {
    isInAllProp: true,
    isWritable: true,
    principal: ({ person }) => escaped(person.displayName || person.address),
    home: (_, { user }) => escaped(user.address),
    collection: ({ handle: { type, name } }) => (name === 'default' ? defaultTitles[type] : escaped(name)),
  },
  'd:getetag': { isInAllProp: true, item: ({ item }) => `"${item.etag}"` },
  'd:getcontenttype': { isInAllProp: true, item: ({ item }) => contentTypeOf(item) },
  'd:getcontentlength': { isInAllProp: true, item: ({ item }) => (item.sizeBytes > 0 ? String(item.sizeBytes) : null) },
  'd:getlastmodified': { isInAllProp: true, item: ({ item }) => new Date(item.modifiedMs).toUTCString() },
  'd:supported-report-set': {
    any: (resource) =>
      Object.entries(reportTargets)
        .filter(([, isTarget]) => isTarget(resource))
        .map(([name]) => element('d:supported-report', element('d:report', element(name))))
        .join(''),
  },
  'd:sync-token': { collection: ({ handle }) => syncTokenPrefix + handle.syncToken },
  'cs:getctag': {
    collection: ({ handle }) => syncTokenPrefix + handle.syncToken,
    home: async (home, request) => escaped((await listingOf(home, request)).state),
  },

  // RFC 3744, 5397
  'd:current-user-principal': { any: (_, { user }) => href(principalUrl(user)) },
  'd:principal-URL': { ...ownUrl(principalUrl), principal: ({ url }) => href(url) },
  'd:principal-collection-set': { any: () => href(principalsUrl) },
  'd:alternate-URI-set': { principal: ({ person }) => href(`mailto:${person.address}`) },
  // The home already lists what is shared with the user's groups.
  'd:group-membership': { principal: () => '' },
  'd:owner': { any: ownerOf },
  'd:current-user-privilege-set': { any: (resource, request) => privilegeList(privilegesOn(resource, request)) },
  'd:supported-privilege-set': {
    any: () =>
      supportedPrivilege(
        ['d:all', 'd:write-acl'],
        [reading, writing, sending].map((names) => supportedPrivilege(names)).join(''),
      ),
  },
  'd:acl': { any: ownAce },
  'd:acl-restrictions': { any: () => '<d:grant-only/><d:no-invert/>' },
  'd:inherited-acl-set': { any: () => '' },

  // RFC 4791
  'cal:calendar-home-set': ownUrl((user) => homeUrl(user, 'calendar')),
  'cal:supported-calendar-component-set': onCollection('calendar', ({ itemTypes }) =>
    itemTypes.map((name) => element('cal:comp', '', { name })).join(''),
  ),
  'cal:supported-calendar-data': onCollection(
    'calendar',
    () => '<cal:calendar-data content-type="text/calendar" version="2.0"/>',
  ),
  'cal:supported-collation-set': onCollection('calendar', () =>
    collations.map((name) => element('cal:supported-collation', name)).join(''),
  ),
  'cal:max-resource-size': onCollection('calendar', () => String(collectionLimits.itemBytes)),

  // RFC 6638
  'cal:calendar-user-address-set': {
    async principal({ person }, request) {
      const [primary, ...aliases] = (await addressesOf(person, request)).map((address) => `mailto:${address}`);
      return element('d:href', escaped(primary!), { preferred: '1' }) + aliases.map(href).join('');
    },
  },
  'cs:email-address-set': {
    principal: async ({ person }, request) =>
      (await addressesOf(person, request)).map((address) => element('cs:email-address', escaped(address))).join(''),
  },
  'cal:calendar-user-type': {
    principal: async ({ person }, { context }) => ((await roomOf(context, person)) === null ? 'INDIVIDUAL' : 'ROOM'),
  },
  // Always those of the signed-in user, because Evolution asks the owner of a shared calendar for them.
  'cal:schedule-inbox-URL': { principal: (_, { user }) => href(calendarUrl(user, 'inbox')) },
  'cal:schedule-outbox-URL': { principal: (_, { user }) => href(calendarUrl(user, 'outbox')) },
  'cal:schedule-default-calendar-URL': {
    collection: ({ handle }, { user }) => (isInbox(handle) ? href(calendarUrl(user, 'default')) : null),
  },
  'cal:schedule-calendar-transp': {
    ...onCollection('calendar', ({ source }) => (source === 'own' ? '<cal:opaque/>' : '<cal:transparent/>')),
    isWritable: true,
  },
  'cal:schedule-tag': { item: ({ item }) => item.scheduleTag && `"${item.scheduleTag}"` },

  // Apple's sharing
  'cs:invite': { collection: inviteOf },
  'cs:allowed-sharing-modes': { collection: sharingModesOf },

  // RFC 6352
  'card:addressbook-home-set': ownUrl((user) => homeUrl(user, 'addressBook')),
  // vCard 4.0 is accepted too. Offering it would make clients write cards that Apple's cannot read, and no card is converted.
  'card:supported-address-data': onCollection(
    'addressBook',
    () => '<card:address-data-type content-type="text/vcard" version="3.0"/>',
  ),
  'card:supported-collation-set': onCollection('addressBook', () =>
    collations.map((name) => element('card:supported-collation', name)).join(''),
  ),
  // Apple's Contacts shrinks photos to this size.
  'card:max-image-size': onCollection('addressBook', () => String(davLimits.photoBytes)),
  'card:max-resource-size': onCollection('addressBook', () => String(collectionLimits.itemBytes)),
};

/** The server keeps its own notes on a collection in this namespace. Clients neither read nor write them. */
export const isInternal = (name: string): boolean => name.startsWith('{urn:ringpost}');
