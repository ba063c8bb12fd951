/** The endpoints that list, share and link calendars and address books. Their names are user data, like the names of folders. */
import { z } from 'zod';
import { refused } from '../../../../runtime/base/errors.ts';
import { mapBounded } from '../../../../runtime/base/map-bounded.ts';
import { commandLine } from '../../../../runtime/cli/advice.ts';
import type { Phrases } from '../../../base/notice-language.ts';
import { type AccountFacts, accounts } from '../../../directory/account/protocol.ts';
import { domainOfAddress } from '../../../mail/address.ts';
import { type Handle, homeOf, isInbox, setHidden, storedHomeOf } from '../../../user-data/collection-access/home.ts';
import { createLink, linksOf, revokeLink } from '../../../user-data/collection-access/links.ts';
import { collectionsCalled, titleOf } from '../../../user-data/collection-access/properties.ts';
import {
  checkAssistant,
  type Owner,
  setShare,
  type Sharee,
  shareeAt,
  sharesOf,
} from '../../../user-data/collection-access/sharing.ts';
import {
  type Assistance,
  assistanceOf,
  assistantRights,
  type Collection,
  type CollectionType,
  type Right,
} from '../../../user-data/collections/protocol.ts';
import { accountDomains, seesAddress } from '../../../operations/calls/scope.ts';
import { byAccount } from '../../endpoints/access.ts';
import { type AdminContext, adminRow } from '../../endpoints/admin-context.ts';
import { accountOf, query } from '../../../operations/calls/directory.ts';
import { linkOrigin } from '../../endpoints/link-origin.ts';
import { accessOf, levelOf, wordings } from '../../../people/calendars/share-levels.ts';

export async function ownerAt(context: AdminContext, address: string): Promise<AccountFacts> {
  const { accountId } = await accountOf(context, address);
  return await query(context, accounts.ref(accountId), { kind: 'facts' });
}

/** @throws {OperationError} `noSuchSharee` */
export async function requireSharee(
  context: AdminContext,
  owner: Pick<Owner, 'address'>,
  text: string,
): Promise<Sharee> {
  const sharee = await shareeAt(accessOf(context), owner, text);
  // An alias can lead to another domain.
  if (sharee !== null && seesAddress(context.caller, sharee.address)) return sharee;
  throw refused('noSuchSharee', {
    problem: `${text} is not an account, a group or @${domainOfAddress(owner.address)}.`,
    fix: 'check the spelling with "ringpost account list" or "ringpost group list".',
  });
}

const listAdvice = (owner: Owner, type: CollectionType): string =>
  `run "${commandLine(`${wordings[type].word} list`, [owner.address])}" to see them.`;

/** Returns the one with that id or name, or all for null. @throws {OperationError} `noSuchCollection` */
async function collectionsNamed(
  context: AdminContext,
  owner: Owner,
  type: CollectionType,
  text: string | null,
): Promise<Collection[]> {
  const all = (await storedHomeOf(accessOf(context), owner)).collections.filter(
    (each) => each.type === type && !isInbox(each),
  );
  if (text === null) return all;

  const found = collectionsCalled(all, text);
  if (found.length === 1) return found;
  throw refused('noSuchCollection', {
    problem: `${owner.address} has ${found.length === 0 ? 'no' : 'more than one'} ${wordings[type].noun} "${text}".`,
    fix: `${found.length === 0 ? 'check the spelling' : 'use its id'}; ${listAdvice(owner, type)}`,
  });
}

const address = z.string();
const ofType = { address, type: z.enum(['calendar', 'addressBook']).default('calendar') };
const user = z.string().max(320);
const oneCollection = z.string().default('default');
const anyCollection = z.string().nullable().default(null);

const byBoth = {
  scope: 'named',
  domains: async (args: { readonly address: string; readonly user: string }, context: AdminContext) => [
    ...(await accountDomains(context, args.address)),
    ...(args.user.startsWith('@') ? [] : await accountDomains(context, args.user)),
  ],
} as const;

export interface ListedCollection {
  readonly id: string;
  readonly name: string;
  readonly owner: string;
  readonly level: string;
  readonly items: number;
  readonly isHidden: boolean;
  /** `user` is null in a domain that the caller may not see. */
  readonly shares: readonly (Assistance & { readonly user: string | null; readonly level: string })[];
  /** The level of its secret link. */
  readonly link: string | null;
}

async function listed(context: AdminContext, handle: Handle): Promise<ListedCollection> {
  const shares = await sharesOf(accessOf(context), handle.owner, handle);
  const [link] = linksOf(handle);
  return {
    id: handle.name,
    name: titleOf(handle),
    owner: handle.owner.address,
    level: handle.masks === 'all' ? 'busy' : handle.right,
    items: handle.itemCount,
    isHidden: handle.isHidden,
    shares: shares.map((each) => ({
      user: seesAddress(context.caller, each.address) ? each.address : null,
      level: levelOf(each.right),
      ...assistanceOf(each),
    })),
    link: link === undefined ? null : levelOf(link.right),
  };
}

export const calendarList = adminRow({
  name: 'calendar-list',
  permission: 'mail.read',
  summary: 'List the calendars or address books of an account, with their shares',
  since: '0.3.0',
  args: z.strictObject(ofType),
  access: byAccount,
  async run(context, args): Promise<readonly ListedCollection[]> {
    const owner = await ownerAt(context, args.address);
    const { handles } = await homeOf(accessOf(context), owner, { type: args.type, withHidden: true });
    const shown = handles.filter((each) => !isInbox(each) && seesAddress(context.caller, each.owner.address));
    return await mapBounded(shown, 1, (handle) => listed(context, handle));
  },
});

export const calendarShare = adminRow({
  name: 'calendar-share',
  // An operator could name an account of their own, so a share is a way to read the user's data.
  permission: 'mail.read',
  summary: 'Share a calendar or address book with an account or a group',
  since: '0.3.0',
  args: z.strictObject({
    ...ofType,
    collection: oneCollection,
    user,
    level: z.string().max(20),
    getsMail: z.boolean().optional(),
    seesPrivate: z.boolean().optional(),
  }),
  auditFields: ['type', 'user', 'level', ...assistantRights],
  access: {
    ...byBoth,
    also: [{ permission: 'account.write' }, { permission: 'mail.write', when: ({ level }) => level === 'write' }],
    notices: (args) => [
      {
        address: args.address,
        act: ({ acts }) => acts.share[args.type](args.address, args.user),
      },
      ...assistantRights
        .filter((name) => args[name])
        .map((name) => ({
          address: args.address,
          act: ({ acts }: Phrases) => acts.assist[name](args.user, args.address),
        })),
    ],
  },
  async run(context, { type, level, ...args }) {
    const rights: Right[] = type === 'calendar' ? ['freeBusy', 'read', 'write'] : ['read', 'write'];
    const right = rights.find((each) => levelOf(each) === level);
    if (right === undefined)
      throw refused('badRights', {
        problem: `"${level}" is not a level.`,
        fix: `use one of ${rights.map(levelOf).join(', ')}.`,
      });

    const owner = await ownerAt(context, args.address);
    const sharee = await requireSharee(context, owner, args.user);
    if (sharee.address === owner.address)
      throw refused('noSuchSharee', { problem: `${args.user} is the owner.`, fix: 'name another account.' });

    const [collection] = await collectionsNamed(context, owner, type, args.collection);
    const share = { ...sharee, right, ...assistanceOf(args) };
    await checkAssistant(accessOf(context), collection!, share);
    await setShare(accessOf(context), owner, collection!, share);
    return { address: owner.address, name: titleOf(collection!), user: sharee.address, level, ...assistanceOf(args) };
  },
});

export const calendarUnshare = adminRow({
  name: 'calendar-unshare',
  permission: 'account.write',
  summary: 'End the shares of calendars or address books with an account or a group',
  since: '0.3.0',
  harmless: 'Changes who sees or books a calendar; its events stay.',
  args: z.strictObject({ ...ofType, collection: anyCollection, user }),
  auditFields: ['type', 'user'],
  access: byBoth,
  async run(context, { type, ...args }) {
    const owner = await ownerAt(context, args.address);
    const sharee = await requireSharee(context, owner, args.user);
    const named = await collectionsNamed(context, owner, type, args.collection);
    const shared = named.filter(({ grants }) => grants.some(({ grantee }) => grantee === sharee.grantee));
    // Succeeding would hide a mistyped name, while the intended account keeps its rights.
    if (shared.length === 0) {
      throw refused('noSuchGrant', {
        problem: `${owner.address} has no such share with ${sharee.address}, so nothing was changed.`,
        fix: `check the shares, also those with groups; ${listAdvice(owner, type)}`,
      });
    }

    for (const collection of shared) await setShare(accessOf(context), owner, collection, { ...sharee, right: 'none' });
    return { address: owner.address, user: sharee.address, ended: shared.length };
  },
});

export const calendarHide = adminRow({
  name: 'calendar-hide',
  permission: 'account.write',
  summary: 'Hide or show the calendars or address books that an account gets from another',
  since: '0.3.0',
  harmless: 'Changes who sees or books a calendar; its events stay.',
  args: z.strictObject({ ...ofType, user, isHidden: z.boolean() }),
  auditFields: ['type', 'user'],
  access: byBoth,
  async run(context, { type, isHidden, ...args }) {
    const viewer = await ownerAt(context, args.address);
    const from = (await requireSharee(context, viewer, args.user)).address;
    const { handles } = await homeOf(accessOf(context), viewer, { type, withHidden: true });
    const found = handles.filter(({ source, owner }) => source !== 'own' && owner.address === from);
    if (found.length === 0) {
      throw refused('noSuchGrant', {
        problem: `${viewer.address} gets no ${wordings[type].noun} from ${from}.`,
        fix: `check the owners; ${listAdvice(viewer, type)}`,
      });
    }

    for (const handle of found) await setHidden(accessOf(context), viewer, handle, isHidden);
    return { address: viewer.address, owner: from, changed: found.length };
  },
});

export const calendarLink = adminRow({
  name: 'calendar-link',
  permission: 'mail.read',
  summary: 'Create or replace the secret link of a calendar',
  since: '0.3.0',
  args: z.strictObject({ address, collection: oneCollection, isBusyOnly: z.boolean().default(false) }),
  access: {
    ...byAccount,
    also: [{ permission: 'account.write' }],
    notices: (args) => [{ address: args.address, act: ({ acts }) => acts.linkCalendar(args.address) }],
  },
  async run(context, args) {
    const owner = await ownerAt(context, args.address);
    const [calendar] = await collectionsNamed(context, owner, 'calendar', args.collection);
    const origin = await linkOrigin(context, { realm: 'account', id: owner.accountId }, context.ownOrigin);
    const path = await createLink(
      { ...accessOf(context), random: context.random },
      owner,
      calendar!,
      args.isBusyOnly ? 'freeBusy' : 'read',
    );
    return { address: owner.address, url: origin + path, hasReplaced: linksOf(calendar!).length > 0 };
  },
});

export const calendarUnlink = adminRow({
  name: 'calendar-unlink',
  permission: 'account.write',
  summary: 'Revoke the secret links of calendars',
  since: '0.3.0',
  harmless: 'Changes who sees or books a calendar; its events stay.',
  args: z.strictObject({ address, collection: anyCollection }),
  access: byAccount,
  async run(context, args) {
    const owner = await ownerAt(context, args.address);
    const linked = (await collectionsNamed(context, owner, 'calendar', args.collection)).filter(
      (each) => linksOf(each).length > 0,
    );
    if (linked.length === 0) {
      throw refused('noSuchGrant', {
        problem: `${owner.address} has no such link, so nothing was changed.`,
        fix: `check the calendars; ${listAdvice(owner, 'calendar')}`,
      });
    }

    for (const calendar of linked) await revokeLink(accessOf(context), owner, calendar);
    return { address: owner.address, ended: linked.length };
  },
});

export const shareAdmin = [calendarList, calendarShare, calendarUnshare, calendarHide, calendarLink, calendarUnlink];
