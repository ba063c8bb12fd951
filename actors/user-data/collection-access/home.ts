/**
 * Lists the calendars and address books that a user reaches: own ones, shared ones, those of shared mailboxes and rooms, and the
 * organisation's address book. All are in one home, because Apple's clients read only one.
 *
 * A listing fails if a part cannot be read: a client would delete its copy of a collection that is missing.
 */
import { hash } from 'node:crypto';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { collectionDirectory } from '../../directory/collection-directory/protocol.ts';
import { sharedDirectory } from '../../directory/shared-directory/protocol.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { digest } from '../../mail/fingerprint.ts';
import {
  type Collection,
  type CollectionName,
  collectionsOf,
  type CollectionType,
  type Grantee,
  type Home,
  type Properties,
  type PropertyChanges,
  type Right,
  type Viewer,
} from '../collections/protocol.ts';
import { mailboxes } from '../mailbox/protocol.ts';
import { type GranteeTest, granteeTestFor } from './membership.ts';
import { organisationKeyOf, refreshOrganisation } from './organisation.ts';
import {
  type AccessContext,
  accountById,
  accountOfMailbox,
  areColleagues,
  type Asker,
  isDirectoryOn,
  isSameDomain,
  queriesAtOnceMax,
  roomOf,
  type User,
} from './people.ts';
import { defaultAlarmNames, displayName, titleOf, xmlText } from './properties.ts';

/** A collection as one user sees it. `name` is the path segment in that user's home. It serves one request. */
export interface Handle extends Collection {
  readonly source: 'own' | 'shared' | 'room' | 'organisation';
  /** `mailboxId` is the key of the actor. The organisation has no `accountId`. */
  readonly owner: User;
  /** The name in the owner's actor. */
  readonly collection: CollectionName;
  readonly viewer: Viewer;
  readonly right: 'read' | 'write' | 'owner';
  /** The items that show only their time. */
  readonly masks: 'none' | 'private' | 'all';
  /** It is left out of listings, and still reachable by its name. */
  readonly isHidden: boolean;
  /** The owner's properties for `default-reminders.ts`. */
  readonly defaultAlarms: Properties;
}

export interface UserHome {
  /** Changes with any of the handles. */
  readonly state: string;
  /** The user's own come first. */
  readonly handles: readonly Handle[];
  readonly usedBytes: number;
}

interface Wanted {
  readonly type?: CollectionType;
  /** Also lists the hidden collections. A room is hidden until the user shows it. */
  readonly withHidden?: boolean;
}

interface Visitor {
  readonly user: User;
  readonly views: Home['views'];
  readonly isGrantee: GranteeTest;
}

const hidden = '{urn:ringpost}hidden';
const organisationName = 'shared.organisation';
const sharedName = /^shared\.([\w-]{1,64})\.[\da-f]{16}\.[a-z]$/;

/** The owner's other properties, such as default alarms, are personal. */
const isCommon = (property: string): boolean =>
  /\}(?:calendar-(?:color|description|timezone(?:-id)?)|addressbook-description)$/.test(property);

/** A user cannot create a collection of this name. */
export const isReservedName = (name: string): boolean => name === organisationName || sharedName.test(name);

export const isInbox = ({ type, name }: CollectionName): boolean => type === 'calendar' && name === 'inbox';

const viewIdOf = ({ accountId }: Pick<User, 'accountId'>, { type, name }: CollectionName): string =>
  `${accountId}.${hash('sha256', `${type}/${name}`).slice(0, 16)}`;

/** Other masks give other contents, which a client would not fetch under the same name. */
export const sharedNameOf = (owner: User, collection: CollectionName, masks: Handle['masks']): string =>
  `shared.${viewIdOf(owner, collection)}.${masks[0]}`;

export const storedHomeOf = ({ core, options }: Asker, { mailboxId }: Pick<User, 'mailboxId'>): Promise<Home> =>
  core.query(collectionsOf(mailboxId), { kind: 'home', viewer: 'owner' }, options);

/** A calendar inherits what a client has set on the owner's home. */
function defaultAlarmsOf({ properties }: Collection, views: Home['views']): Properties {
  const names = Object.values(defaultAlarmNames);
  return Object.fromEntries(names.map((name) => [name, properties[name] ?? views['home.calendar']?.[name] ?? '']));
}

/** @param views those of the owner */
export const ownHandle = (owner: User, stored: Collection, views: Home['views'] = {}): Handle => ({
  ...stored,
  source: 'own',
  owner,
  collection: { type: stored.type, name: stored.name },
  viewer: 'owner',
  right: stored.feed ? 'read' : 'owner',
  masks: 'none',
  isHidden: false,
  defaultAlarms: defaultAlarmsOf(stored, views),
});

function withView(handle: Handle, title: string, views: Home['views']): Handle {
  const { [hidden]: isHidden, ...view } = views[viewIdOf(handle.owner, handle.collection)] ?? {};
  const common = Object.entries(handle.properties).filter(([property]) => isCommon(property));
  const properties: Properties = {
    ...Object.fromEntries(common),
    [displayName]: xmlText(title),
    ...view,
  };
  return {
    ...handle,
    properties,
    grants: [],
    isHidden: isHidden === undefined ? handle.masks === 'all' : isHidden === 'true',
  };
}

/** Rights on an entire shared mailbox extend to its collections. Those on a person's mailbox do not. */
export async function memberRight({ core, options }: Asker, user: User, owner: User): Promise<Right> {
  if (!(await core.query(sharedDirectory, { kind: 'has', accountId: owner.accountId }, options))) return 'none';

  const question = { kind: 'folderAccess', accountId: user.accountId, name: '' } as const;
  const rights = (await core.query(mailboxes.ref(owner.mailboxId), question, options))?.mailboxRights ?? '';
  if (!rights.includes('r')) return 'none';
  return rights.includes('i') && rights.includes('t') ? 'write' : 'read';
}

async function handlesOfOwner(context: AccessContext, visitor: Visitor, ownerId: string): Promise<Handle[]> {
  const { user, views, isGrantee } = visitor;
  const owner = ownerId === user.accountId ? null : await accountById(context, ownerId);
  if (owner === null) return [];

  const [home, asMember, room] = await Promise.all([
    storedHomeOf(context, owner),
    memberRight(context, user, owner),
    roomOf(context, owner),
  ]);
  const applies = (grantee: Grantee): Promise<boolean> =>
    grantee === 'colleagues' ? areColleagues(context, user, owner) : isGrantee(grantee);

  const handles: Handle[] = [];
  for (const stored of home.collections) {
    if (isInbox(stored) || stored.feed || (room !== null && stored.type !== 'calendar')) continue;

    const areOwn = await mapBounded(stored.grants, queriesAtOnceMax, ({ grantee }) => applies(grantee));
    const grants = stored.grants.filter((_, at) => areOwn[at]);
    const rights = [asMember, ...grants.map(({ right }) => right)];
    const right = (['write', 'read'] as const).find((each) => rights.includes(each));
    if (right === undefined && (room === null || stored.name !== 'default' || !isSameDomain(user, owner))) continue;

    // A shared mailbox has no other owner than the members who may write.
    const isCoOwner = asMember === 'write' && room === null;
    const seesPrivate = grants.some((each) => each.seesPrivate);
    const masks = right === undefined ? 'all' : isCoOwner || seesPrivate ? 'none' : 'private';
    const grantees = grants.map(({ grantee }) => grantee);
    const handle: Handle = {
      ...ownHandle(owner, stored, home.views),
      name: sharedNameOf(owner, stored, masks),
      source: room === null ? 'shared' : 'room',
      viewer: isCoOwner
        ? 'owner'
        : { grantees, atLeast: right === undefined ? 'read' : asMember, ...(seesPrivate && { seesPrivate }) },
      right: right ?? 'read',
      masks,
    };
    const ownerName = owner.displayName || owner.address;
    handles.push(withView(handle, stored.name === 'default' ? ownerName : `${titleOf(stored)} (${ownerName})`, views));
  }
  return handles;
}

async function organisationHandles(context: AccessContext, { user, views }: Visitor): Promise<Handle[]> {
  if (!(await isDirectoryOn(context))) return [];

  const domain = domainOfAddress(user.address);
  await refreshOrganisation(context, domain);

  const owner = { accountId: '', mailboxId: organisationKeyOf(domain), address: `@${domain}`, displayName: domain };
  const books = (await storedHomeOf(context, owner)).collections.filter(({ type }) => type === 'addressBook');
  const access = {
    name: organisationName,
    source: 'organisation',
    viewer: { grantees: [], atLeast: 'read' },
    right: 'read',
  } as const;
  return books.map((stored) => withView({ ...ownHandle(owner, stored), ...access }, domain, views));
}

/** Returns the ids of the accounts that may have a collection for the user. */
async function ownerIdsFor(
  context: AccessContext,
  { user, views, isGrantee }: Visitor,
  withRooms: boolean,
): Promise<string[]> {
  const { core, options } = context;
  const domain = domainOfAddress(user.address);
  const [personal, common, { shares }, rooms] = await Promise.all([
    core.query(collectionDirectory, { kind: 'shares', audience: user.accountId }, options),
    core.query(collectionDirectory, { kind: 'shares', audience: domain }, options),
    core.query(mailboxes.ref(user.mailboxId), { kind: 'listing' }, options),
    withRooms ? core.query(collectionDirectory, { kind: 'rooms', domain }, options) : [],
  ]);

  const areOwn = await mapBounded(
    common,
    queriesAtOnceMax,
    async ({ grantee }) => grantee === 'colleagues' || (await isGrantee(grantee)),
  );
  const mailboxOwners = await mapBounded(shares, queriesAtOnceMax, ({ mailboxId }) =>
    accountOfMailbox(context, mailboxId),
  );
  const ids = [
    ...[...personal, ...common.filter((_, at) => areOwn[at])].map(({ ownerId }) => ownerId),
    ...[...mailboxOwners, ...rooms].map((owner) => owner?.accountId ?? ''),
    ...Object.entries(views).map(([id, view]) => (view[hidden] === 'false' ? id.split('.')[0]! : '')),
  ];
  return [...new Set(ids)].filter((id) => id !== '').sort();
}

export async function homeOf(
  context: AccessContext,
  user: User,
  { type, withHidden = false }: Wanted = {},
): Promise<UserHome> {
  const { collections, views, usedBytes } = await storedHomeOf(context, user);
  const visitor = { user, views, isGrantee: granteeTestFor(context, user) };

  const ownerIds = await ownerIdsFor(context, visitor, withHidden && type !== 'addressBook');
  const shared = await mapBounded(ownerIds, queriesAtOnceMax, (id) => handlesOfOwner(context, visitor, id));
  const organisation = type === 'calendar' ? [] : await organisationHandles(context, visitor);

  const handles = [
    ...collections.map((stored) => ownHandle(user, stored, views)),
    ...shared.flat(),
    ...organisation,
  ].filter((handle) => handle.type === (type ?? handle.type) && (withHidden || !handle.isHidden));
  const state = digest(
    handles.map(({ name, syncToken, right, properties, grants, isHidden, feed, defaultAlarms }) =>
      JSON.stringify([name, syncToken, right, properties, grants, isHidden, feed, defaultAlarms]),
    ),
  );
  return { state, handles, usedBytes };
}

/** Returns null both if the collection does not exist and if the user has no right on it. An own one costs one query. */
export async function handleOf(
  context: AccessContext,
  user: User,
  { type, name }: CollectionName,
): Promise<Handle | null> {
  const isWanted = (each: CollectionName): boolean => each.type === type && each.name === name;
  const { collections, views } = await storedHomeOf(context, user);
  const own = collections.find(isWanted);
  if (own !== undefined) return ownHandle(user, own, views);
  if (!isReservedName(name)) return null;

  const visitor = { user, views, isGrantee: granteeTestFor(context, user) };
  const ownerId = sharedName.exec(name)?.[1];
  const handles = await (ownerId === undefined
    ? organisationHandles(context, visitor)
    : handlesOfOwner(context, visitor, ownerId));
  return handles.find(isWanted) ?? null;
}

/** Returns the collections of another account that the user reaches, without the user's names and colours. */
export const handlesSharedBy = (context: AccessContext, user: User, ownerId: string): Promise<Handle[]> =>
  handlesOfOwner(context, { user, views: {}, isGrantee: granteeTestFor(context, user) }, ownerId);

/** On another's collection, the changes apply only to this user. */
export async function setProperties(
  { core, options }: Asker,
  user: User,
  { source, owner, collection }: Handle,
  changes: PropertyChanges,
): Promise<void> {
  const ref = collectionsOf(user.mailboxId);
  if (source === 'own') await core.ask(ref, { kind: 'setProperties', viewer: 'owner', collection, changes }, options);
  else await core.ask(ref, { kind: 'setView', id: viewIdOf(owner, collection), changes }, options);
}

/** Hides or shows another's collection. A user who deletes such a collection only hides it. */
export const setHidden = (context: Asker, user: User, handle: Handle, isHidden: boolean): Promise<void> =>
  setProperties(context, user, handle, { [hidden]: String(isHidden) });

export async function hasHidden(
  context: Asker,
  user: User,
  owner: Pick<User, 'accountId'>,
  collection: CollectionName,
): Promise<boolean> {
  return (await storedHomeOf(context, user)).views[viewIdOf(owner, collection)]?.[hidden] === 'true';
}

/** A new share with the user ends the hiding of a collection. */
export async function showAgain(
  context: Asker,
  user: User,
  owner: Pick<User, 'accountId'>,
  collection: CollectionName,
): Promise<void> {
  if (!(await hasHidden(context, user, owner, collection))) return;

  const id = viewIdOf(owner, collection);
  await context.core.ask(
    collectionsOf(user.mailboxId),
    { kind: 'setView', id, changes: { [hidden]: null } },
    context.options,
  );
}
