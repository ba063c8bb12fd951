/** The secret link of a calendar, which outside programs subscribe to. Only a hash of the secret is stored, as a grantee. */
import { hash } from 'node:crypto';
import { refused } from '../../../runtime/base/errors.ts';
import { pagesOf } from '../../../runtime/base/pages.ts';
import type { Random } from '../../../runtime/base/random.ts';
import { pacer } from '../../../runtime/threads/pacer.ts';
import { busyTypeOf, type IsOwner } from '../../mail/calendar/busy.ts';
import { type Component, parseCalendar } from '../../mail/calendar/content-lines.ts';
import { serialise, withoutOccurrence } from '../../mail/calendar/edit.ts';
import { ItemJoiner } from '../../mail/calendar/join.ts';
import { withTimesOnly } from '../../mail/calendar/privacy.ts';
import { membersOf, Series } from '../../mail/calendar/series.ts';
import { type Collection, collectionsOf, type Grantee } from '../collections/protocol.ts';
import { ownerFinder } from './free-busy.ts';
import { type Handle, ownHandle, storedHomeOf } from './home.ts';
import { isMasked, listItems } from './items.ts';
import { type AccessContext, accountById, type Asker } from './people.ts';
import { displayName, propertyText } from './properties.ts';
import type { Owner } from './sharing.ts';

export const linkedBytesMax = 64 * 1024 * 1024;
/** Each removal reads the entire series. Further occurrences are marked as free instead. */
const removedOccurrencesMax = 100;

const granteeOf = (secret: string): Grantee => `link:${hash('sha256', secret)}`;

export const linksOf = ({ grants }: Pick<Collection, 'grants'>): Collection['grants'] =>
  grants.filter(({ grantee }) => grantee.startsWith('link:'));

export async function revokeLink({ core, options }: Asker, owner: Owner, calendar: Collection): Promise<void> {
  const collection = { type: calendar.type, name: calendar.name };
  for (const { grantee } of linksOf(calendar))
    await core.ask(
      collectionsOf(owner.mailboxId),
      { kind: 'grant', viewer: 'owner', collection, grantee, right: 'none' },
      options,
    );
}

/** Replaces the link of one of the owner's calendars, and returns the new path. With `freeBusy`, all events show only their time. */
export async function createLink(
  context: Asker & { readonly random: Random },
  owner: Owner,
  calendar: Collection,
  right: 'read' | 'freeBusy',
): Promise<string> {
  const { core, options, random } = context;
  await revokeLink(context, owner, calendar);

  const secret = Buffer.from(random.bytes(20)).toString('hex');
  const collection = { type: 'calendar', name: calendar.name } as const;
  await core.ask(
    collectionsOf(owner.mailboxId),
    { kind: 'grant', viewer: 'owner', collection, grantee: granteeOf(secret), right },
    options,
  );
  return `/published/${owner.accountId}/${secret}.ics`;
}

/** Returns null for an unknown or revoked link, and while its account is disabled. */
export async function handleOfLink(context: Asker, path: string): Promise<Handle | null> {
  const [, accountId, secret = ''] = /^\/published\/([\w-]{1,64})\/([\da-f]{40})\.ics$/.exec(path) ?? [];
  const owner = accountId === undefined ? null : await accountById(context, accountId);
  if (owner?.enabled !== true) return null;

  const wanted = granteeOf(secret);
  for (const stored of (await storedHomeOf(context, owner)).collections) {
    const grant = stored.grants.find(({ grantee }) => grantee === wanted);
    if (grant === undefined) continue;

    const masks = grant.right === 'read' ? 'private' : 'all';
    return {
      ...ownHandle(owner, stored),
      source: 'shared',
      viewer: { grantees: [], atLeast: 'read' },
      right: 'read',
      masks,
      grants: [],
    };
  }
  return null;
}

export const linkedTitleOf = (handle: Handle): string =>
  (handle.masks === 'all' ? '' : propertyText(handle, displayName)) || handle.owner.displayName || 'Calendar';

/** Removes what blocks no time. A master stays if a changed occurrence needs it. Null if nothing remains. */
function busyPartOf(calendar: Component, isOwner: IsOwner): Component | null {
  const isFree = (event: Component): boolean => busyTypeOf(event, isOwner) === null;
  if (membersOf(calendar).every(isFree)) return null;

  const freeKeys = [...new Series(calendar).overrides].filter(([, event]) => isFree(event)).map(([key]) => key);
  return freeKeys.slice(0, removedOccurrencesMax).reduce(withoutOccurrence, calendar);
}

/**
 * Returns the events as one file. It has no alarms, which would ring for each subscriber.
 * @throws {OperationError} `calendarTooLarge`, if they have more than `bytesMax`
 */
export async function linkedTextOf(
  context: AccessContext,
  handle: Handle,
  bytesMax: number = linkedBytesMax,
): Promise<string> {
  const joiner = new ItemJoiner();
  const takeTurn = pacer(context.clock, handle.owner.accountId);
  const findOwner = ownerFinder(context, handle.owner);
  // The masks are applied below, because they drop the owner's answer.
  const read = (after: string | null) => listItems(context, { ...handle, masks: 'none' }, { after, withText: true });

  let sizeBytes = 0;
  for await (const { items } of pagesOf(read)) {
    for (const item of items) {
      await takeTurn();
      let calendar = item.facts.type === 'VEVENT' ? parseCalendar(item.text!) : null;
      if (calendar !== null && isMasked(handle, item)) {
        const isOwner = await findOwner(calendar);
        const shown = handle.masks === 'all' ? busyPartOf(calendar, isOwner) : calendar;
        calendar = shown && withTimesOnly(shown, isOwner);
      }
      if (calendar === null) continue;

      joiner.add(calendar);
      sizeBytes += isMasked(handle, item) ? Buffer.byteLength(serialise(calendar)) : item.sizeBytes;
    }
    if (sizeBytes > bytesMax) {
      throw refused('calendarTooLarge', {
        problem: `The events of this calendar have more than ${bytesMax} bytes.`,
        fix: 'ask its owner to move old events to another calendar.',
      });
    }
  }
  return joiner.text({ title: linkedTitleOf(handle) });
}
