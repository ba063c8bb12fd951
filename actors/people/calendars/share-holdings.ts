/** The shares and links of an account's calendars and address books, its rights on those of others, and the policy of a room. */
import { z } from 'zod';
import { fallback } from '../../../runtime/base/errors.ts';
import { commandLine } from '../../../runtime/cli/advice.ts';
import { collectionDirectory } from '../../directory/collection-directory/protocol.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { digest } from '../../mail/fingerprint.ts';
import { storedHomeOf } from '../../user-data/collection-access/home.ts';
import { linksOf, revokeLink } from '../../user-data/collection-access/links.ts';
import { eraseOrganisation } from '../../user-data/collection-access/organisation.ts';
import { accountById, roomOf } from '../../user-data/collection-access/people.ts';
import {
  isDefaultGrant,
  type Owner,
  setShare,
  type Share,
  shareeOf,
  sharesOf,
} from '../../user-data/collection-access/sharing.ts';
import {
  assistanceOf,
  type Collection,
  type CollectionName,
  type Grant,
} from '../../user-data/collections/protocol.ts';
import { seesAddress } from '../../operations/calls/scope.ts';
import { ask, query } from '../../operations/calls/directory.ts';
import { rowsOf } from '../life-cycle/backed-up-rows.ts';
import { type Account, type Ending, type Holding, keptById, runIfOn } from '../life-cycle/holding.ts';
import { always, leftOut, onlyByUndelete, returns } from '../life-cycle/way-back.ts';
import { isUndisturbed } from '../shared/undelete-steps.ts';
import { accessOf, levelOf, rightsText, roomLimits, wordings } from './share-levels.ts';
import type { PeopleContext } from '../context.ts';

interface Found {
  readonly owner: Owner;
  readonly collection: CollectionName;
  readonly share: Omit<Share, 'displayName'>;
}

interface Saved extends Grant {
  readonly ownerId: string;
  readonly collection: CollectionName;
}

type Finder = (context: PeopleContext, account: Account) => Promise<Found[]>;

const idOf = ({ owner, collection, share }: Found): string =>
  digest([owner.accountId, collection.type, collection.name, share.grantee]);

/** Every role reads the labels, so they have no name that the user chose. */
const nounOf = ({ type, name }: CollectionName): string =>
  `${name === 'default' ? 'main' : 'another'} ${wordings[type].noun}`;

const givenBy: Finder = async (context, owner) => {
  const access = accessOf(context);
  const found: Found[] = [];
  for (const { type, name, grants } of (await storedHomeOf(access, owner)).collections) {
    for (const share of await sharesOf(access, owner, { grants }))
      if (!isDefaultGrant(share)) found.push({ owner, collection: { type, name }, share });
  }
  return found;
};

const heldBy: Finder = async (context, { accountId, address }) => {
  const access = accessOf(context);
  const found: Found[] = [];
  for (const { ownerId, grantee } of await query(context, collectionDirectory, {
    kind: 'shares',
    audience: accountId,
  })) {
    const owner = await accountById(access, ownerId);
    if (owner === null) continue;

    for (const { type, name, grants } of (await storedHomeOf(access, owner)).collections) {
      const grant = grants.find((each) => each.grantee === grantee);
      if (grant !== undefined) found.push({ owner, collection: { type, name }, share: { ...grant, address } });
    }
  }
  return found;
};

function endingOf({ owner, collection: { type, name }, share }: Found): Ending {
  const { word, option } = wordings[type];
  const level = levelOf(share.right);
  const command = commandLine(`${word} share`, [owner.address, share.address, level], {
    [option]: name !== 'default' && name,
    'meeting-mail': share.getsMail === true,
    'private-events': share.seesPrivate === true,
  });
  return {
    effect: 'End the share.',
    ...(name === 'default' ? { undo: command } : { undo: 'Share it again.', fullUndo: command }),
    undoRequests: [
      [
        'calendar-share',
        { address: owner.address, type, collection: name, user: share.address, level, ...assistanceOf(share) },
      ],
    ],
  };
}

/** Colleagues keep seeing busy times. */
async function endShare(context: PeopleContext, { owner, collection, share }: Found): Promise<void> {
  const right = share.grantee === 'colleagues' && collection.type === 'calendar' ? 'freeBusy' : 'none';
  await setShare(accessOf(context), owner, collection, { ...share, right });
}

async function forgetAudience(context: PeopleContext, audience: string): Promise<void> {
  for (const entry of await query(context, collectionDirectory, { kind: 'shares', audience }))
    await ask(context, collectionDirectory, { kind: 'removeShare', entry });
}

/** No revocation reaches a removed account, so a share stays out if its other side may have been secured meanwhile. */
async function shareAgain(
  context: PeopleContext,
  accountId: string,
  savedMs: number,
  { ownerId, collection, ...grant }: Saved,
): Promise<void> {
  const { grantee } = grant;
  const access = accessOf(context);
  const owner = await accountById(access, ownerId);
  const sharee = owner && (await shareeOf(access, owner, grantee));
  if (owner === null || sharee === null || !seesAddress(context.caller, owner.address)) return;

  const otherId = ownerId === accountId ? /^account:(.+)/.exec(grantee)?.[1] : ownerId;
  if (otherId !== undefined && !(await isUndisturbed(context, otherId, savedMs))) return;
  await setShare(access, owner, collection, { ...sharee, ...grant }).catch(
    fallback(null, 'noSuchCollection', 'collectionLimit', 'tooManyShares'),
  );
}

function stepsOf(find: Finder, otherSide: 'owner' | 'share'): Pick<Holding, 'list' | 'end' | 'remove' | 'undelete'> {
  const visible: Finder = async (context, account) =>
    (await find(context, account)).filter(({ owner }) => seesAddress(context.caller, owner.address));
  return {
    list: async (context, account) =>
      (await visible(context, account)).map((found) => ({
        id: idOf(found),
        label: `${found[otherSide].address} (${nounOf(found.collection)}, ${rightsText(levelOf(found.share.right), found.share)})`,
        ending: endingOf(found),
      })),
    async end(context, account, id) {
      const found = (await visible(context, account)).find((each) => idOf(each) === id);
      if (found !== undefined) await endShare(context, found);
    },
    remove: {
      effect: 'Ends them.',
      async run(context, account: Account) {
        for (const found of await find(context, account)) await endShare(context, found);
        if (otherSide === 'owner') await forgetAudience(context, account.accountId);
      },
    },
    undelete: {
      save: async (context, account): Promise<Saved[]> =>
        (await find(context, account)).map(({ owner, collection, share }) => ({
          ownerId: owner.accountId,
          collection,
          grantee: share.grantee,
          right: share.right,
          ...assistanceOf(share),
        })),
      async run(context, { accountId, savedMs }, saved: readonly Saved[]) {
        for (const each of saved) await shareAgain(context, accountId, savedMs, each);
      },
    },
  };
}

const ownShares: Holding = {
  ...keptById,
  ...stepsOf(givenBy, 'share'),
  kind: 'calendarShares',
  title: 'Shares of its calendars and address books',
  group: 'out',
  since: '0.3.0',
  bound: '200 for each calendar or address book.',
  secure: 'end',
  offboard: 'end',
  suspend: { effect: 'They stay. A user can share only within the domain.' },
  rename: {
    effect: 'They stay. A move to another domain ends those with all colleagues.',
    async run(context, account) {
      const address = `@${domainOfAddress(account.oldAddress)}`;
      const ended = (await givenBy(context, account)).filter(
        ({ share }) => share.grantee === 'colleagues' && share.address !== address,
      );
      for (const found of ended) await endShare(context, { ...found, share: { ...found.share, address } });
      return ended.length === 0 ? [] : [`Its calendars and address books are no longer shared with ${address}.`];
    },
  },
  removeDomain: {
    effect: "Deletes the organisation's address book.",
    async run(context, domain) {
      await forgetAudience(context, domain);
      await eraseOrganisation(accessOf(context), domain);
    },
  },
  back: onlyByUndelete('Not if the other account was secured or offboarded since.'),
};

const heldShares: Holding = {
  ...keptById,
  ...stepsOf(heldBy, 'owner'),
  kind: 'heldCalendarShares',
  title: 'Rights on other calendars and address books',
  group: 'out',
  since: '0.3.0',
  bound: 'Those of 5,000 accounts.',
  secure: { unchanged: 'Others gave these rights. An intruder could use them, so check those calendars.' },
  offboard: 'end',
  back: onlyByUndelete('Not if the other account was secured or offboarded since.'),
};

const linkedBy = async (context: PeopleContext, account: Account): Promise<Collection[]> =>
  (await storedHomeOf(accessOf(context), account)).collections.filter((each) => linksOf(each).length > 0);

const linkIdOf = (calendar: Collection): string => digest([linksOf(calendar)[0]!.grantee]);

const links: Holding = {
  ...keptById,
  kind: 'calendarLinks',
  title: 'Secret links to its calendars',
  group: 'out',
  since: '0.3.0',
  bound: 'One for each calendar.',
  list: async (context, account) =>
    (await linkedBy(context, account)).map((calendar) => ({
      id: linkIdOf(calendar),
      label: `${nounOf(calendar)} (${levelOf(linksOf(calendar)[0]!.right)})`,
      ending: { effect: 'Revoke the link.', undo: 'Create a new link, and give it to the subscribers.' },
    })),
  async end(context, account, id) {
    const calendar = (await linkedBy(context, account)).find((each) => linkIdOf(each) === id);
    if (calendar !== undefined) await revokeLink(accessOf(context), account, calendar);
  },
  secure: 'end',
  offboard: 'end',
  remove: {
    effect: 'Revokes them.',
    async run(context, account) {
      for (const calendar of await linkedBy(context, account)) await revokeLink(accessOf(context), account, calendar);
    },
  },
  back: always(leftOut()),
};

const storedPolicy = z.object({
  ...roomLimits,
  bookers: z.array(z.templateLiteral([z.enum(['account:', 'group:']), z.string()])).nullable(),
});
const unchanged = { unchanged: 'They give no access to the account.' };

const rooms: Holding = {
  ...keptById,
  kind: 'room',
  title: 'Booking rules of a room',
  group: 'data',
  since: '0.3.0',
  bound: '50 accounts and groups that may book it. Only an operator can create a room.',
  list: async (context, account) =>
    (await roomOf(accessOf(context), account)) === null ? [] : [{ id: 'room', label: 'answers invitations by itself' }],
  secure: unchanged,
  offboard: unchanged,
  rename: {
    effect: 'They stay. The room serves the domain of its new address.',
    async run(context, { accountId, address }) {
      if ((await roomOf(accessOf(context), { accountId })) !== null)
        await ask(context, collectionDirectory, {
          kind: 'setRoom',
          room: { accountId, domain: domainOfAddress(address) },
        });
    },
  },
  remove: {
    effect: 'Deletes them.',
    async run(context, { accountId }) {
      await ask(context, collectionDirectory, { kind: 'removeRoom', accountId });
    },
  },
  stored: {
    since: null,
    rows: ({ accountId }) => [{ ...collectionDirectory, prefix: ['r', accountId] }],
    list: (_rows, { address }) => [address],
    run: runIfOn('0.3.0', async (context, { accountId, address, rows }) => {
      for (const { value } of rowsOf(rows, 'r', storedPolicy))
        await ask(context, collectionDirectory, {
          kind: 'setRoom',
          room: { ...value, accountId, domain: domainOfAddress(address) },
        });
    }),
  },
  back: { undelete: returns(), restore: returns(), sameOwner: leftOut('The current account keeps its own.') },
};

export const sharingHoldings: readonly Holding[] = [ownShares, heldShares, links, rooms];
