/**
 * Gives and ends rights on a calendar or address book. Grantees are ids, so a rename keeps a share and a reused address gains none.
 *
 * The entry in the index is written before the grant and removed after it, so that no right exists which the home does not list.
 */
import { refused } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { requireFeature } from '../../../runtime/node/feature-check.ts';
import { collectionDirectory, type ShareEntry } from '../../directory/collection-directory/protocol.ts';
import { groups } from '../../directory/group/protocol.ts';
import { domainOfAddress } from '../../mail/address.ts';
import {
  type Assistance,
  assistanceOf,
  assistantRights,
  type Collection,
  type CollectionName,
  collectionsOf,
  type Grant,
  type Grantee,
  type Right,
} from '../collections/protocol.ts';
import { type Handle, showAgain, storedHomeOf } from './home.ts';
import {
  accountById,
  type Asker,
  isDirectoryOn,
  isSameDomain,
  partyAt,
  queriesAtOnceMax,
  type User,
} from './people.ts';

export type Owner = Omit<User, 'displayName'>;

export interface Sharee {
  readonly grantee: Grantee;
  /** `@domain` for all colleagues. */
  readonly address: string;
  readonly displayName: string;
}

export type Share = Sharee & Grant;

const idOf = (grantee: Grantee): string => grantee.slice(grantee.indexOf(':') + 1);
/** Every calendar starts with this grant. */
export const isDefaultGrant = ({ grantee, right }: Pick<Share, 'grantee' | 'right'>): boolean =>
  grantee === 'colleagues' && right === 'freeBusy';
const needsEntry = (grant: Pick<Share, 'grantee' | 'right'>): boolean =>
  grant.right !== 'none' && !isDefaultGrant(grant);

/** Returns null for a link, and for an account or group that was removed. */
export async function shareeOf(
  context: Asker,
  owner: Pick<Owner, 'address'>,
  grantee: Grantee,
): Promise<Sharee | null> {
  if (grantee === 'colleagues') return { grantee, address: `@${domainOfAddress(owner.address)}`, displayName: '' };
  if (grantee.startsWith('link:')) return null;

  if (grantee.startsWith('group:')) {
    const group = await context.core.query(groups.ref(idOf(grantee)), { kind: 'facts' }, context.options);
    return group && { grantee, address: group.address, displayName: group.name };
  }
  const account = await accountById(context, idOf(grantee));
  return account && { grantee, address: account.address, displayName: account.displayName };
}

/** @param address of an account or a group, or `@domain` for the owner's colleagues */
export async function shareeAt(context: Asker, owner: Pick<Owner, 'address'>, address: string): Promise<Sharee | null> {
  if (address.startsWith('@'))
    return isSameDomain(owner, { address }) ? await shareeOf(context, owner, 'colleagues') : null;

  const party = await partyAt(context, address);
  return party && (await shareeOf(context, owner, `${party.type}:${party.id}`));
}

/** Gives no names while the directory is off, because a user can share with any address that they guess. */
export async function sharesOf(context: Asker, owner: Owner, { grants }: Pick<Collection, 'grants'>): Promise<Share[]> {
  const sharees = await mapBounded(grants, queriesAtOnceMax, ({ grantee }) => shareeOf(context, owner, grantee));
  const hidden = (await isDirectoryOn(context)) ? {} : { displayName: '' };
  return sharees.flatMap((sharee, at) => (sharee === null ? [] : { ...grants[at]!, ...sharee, ...hidden }));
}

/** @throws {OperationError} `badRights`, `featureOff` */
export async function checkAssistant(context: Asker, { type }: CollectionName, grant: Grant): Promise<void> {
  if (!assistantRights.some((name) => grant[name])) return;
  if (type !== 'calendar' || grant.right !== 'write' || !grant.grantee.startsWith('account:'))
    throw refused('badRights', {
      problem: 'Only a person who may change a calendar can get its meeting mail or see its private events.',
      fix: 'share the calendar with one account, at the level write.',
    });

  await requireFeature(context, '0.4.0');
}

/** Checks no permission. The right `none` ends the share. */
export async function setShare(
  context: Asker,
  owner: Owner,
  { type, name }: CollectionName,
  { grantee, address, right, ...further }: Omit<Share, 'displayName'>,
): Promise<void> {
  const { core, options } = context;
  const audience = grantee.startsWith('account:') ? idOf(grantee) : domainOfAddress(address);
  const entry: ShareEntry = { audience, grantee, ownerId: owner.accountId };
  const isListed = async (): Promise<boolean> =>
    (await storedHomeOf(context, owner)).collections.some(({ grants }) =>
      grants.some((each) => each.grantee === grantee && needsEntry(each)),
    );

  if (needsEntry({ grantee, right })) await core.ask(collectionDirectory, { kind: 'addShare', entry }, options);
  await core.ask(
    collectionsOf(owner.mailboxId),
    {
      kind: 'grant',
      viewer: 'owner',
      collection: { type, name },
      grantee,
      right,
      ...(right === 'write' && assistanceOf(further)),
    },
    options,
  );

  const account = right !== 'none' && grantee.startsWith('account:') ? await accountById(context, audience) : null;
  if (account !== null) await showAgain(context, account, owner, { type, name });

  // A share and a revocation can run at once, so each checks the other's step after its own.
  const wasListed = await isListed();
  if (!wasListed) await core.ask(collectionDirectory, { kind: 'removeShare', entry }, options);
  if (wasListed ? needsEntry({ grantee, right }) : await isListed())
    await core.ask(collectionDirectory, { kind: 'addShare', entry }, options);
}

/** Wraps a change that has passed the checks. */
type Recorder = (change: {
  readonly share: Share;
  readonly isRaised: boolean;
  readonly run: () => Promise<void>;
}) => Promise<void>;

const ascending: readonly Right[] = ['none', 'freeBusy', 'read', 'write'];

/**
 * Shares on behalf of the owner, who reaches the own domain, and those to whom an admin has given a right.
 * @param assistance a right that it leaves out stays as it is, unless the person may no longer write
 * @throws {OperationError} `notPermitted`, `badRights`; `noSuchSharee`, which does not reveal whether the address exists in another domain
 */
export async function share(
  context: Asker,
  { source, owner, collection }: Handle,
  address: string,
  right: Right,
  assistance: Assistance = {},
  record: Recorder = ({ run }) => run(),
): Promise<void> {
  if (source !== 'own')
    throw refused('notPermitted', {
      problem: 'Only its owner can share a calendar or address book.',
      fix: 'ask the owner.',
    });

  const sharee = await shareeAt(context, owner, address);
  const { collections } = await storedHomeOf(context, owner);
  const stored = collections.find(({ type, name }) => type === collection.type && name === collection.name);
  const grant = stored?.grants.find(({ grantee }) => grantee === sharee?.grantee);
  const before = grant?.right ?? 'none';
  const further = assistanceOf({ ...(right === 'write' && assistanceOf(grant)), ...assistance });
  if (before === right && assistantRights.every((name) => further[name] === grant?.[name])) return;
  if (sharee === null || sharee.address === owner.address || (before === 'none' && !isSameDomain(owner, sharee))) {
    throw refused('noSuchSharee', {
      problem: `${JSON.stringify(address.slice(0, 320))} is not another account or a group in ${domainOfAddress(owner.address)}.`,
      fix: 'check the spelling. An admin can share with other domains of this server.',
    });
  }

  const wanted = { ...sharee, right, ...further };
  await checkAssistant(context, collection, wanted);

  const isRaised =
    ascending.indexOf(right) > ascending.indexOf(before) ||
    assistantRights.some((name) => further[name] && !grant?.[name]);
  await record({ share: wanted, isRaised, run: () => setShare(context, owner, collection, wanted) });
}
