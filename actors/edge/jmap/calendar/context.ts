/** The checks and the context that all methods for calendars and contacts share. */
import { OperationError, refused } from '../../../../runtime/base/errors.ts';
import { areCalendarsOn } from '../../../delivery/accept/calendar-author.ts';
import type { SchedulingContext } from '../../../delivery/scheduling/message.ts';
import type { Place } from '../../../delivery/scheduling/save.ts';
import type { AccountFacts } from '../../../directory/account/protocol.ts';
import { type Handle, handleOf, isInbox } from '../../../user-data/collection-access/home.ts';
import type { CollectionType } from '../../../user-data/collections/protocol.ts';
import { type Arguments, type Call, idText, JmapError, parseArguments } from '../call.ts';
import { ownAccount } from '../standard-methods.ts';

/** It also serves as the context of `collection-access/` and of scheduling. */
export interface CollectionContext extends SchedulingContext {
  readonly call: Call;
  readonly user: AccountFacts;
  readonly isForPage: true;
}

/** @param args lack `accountId`, which has been checked and is added to the result */
export type CollectionMethod = (context: CollectionContext, args: Arguments) => Promise<object>;

/** The request reports these in its own words. */
const generalCodes: readonly string[] = ['internal', 'credentialRevoked', 'storageFull', 'noSuchMailbox'];

/** Turns a refusal into a method error whose type is its code. */
export async function runMethod(call: Call, { accountId, ...args }: Arguments, run: CollectionMethod): Promise<object> {
  const { services, options, caller } = call;
  const context = { ...services, options, call, user: caller.facts, isForPage: true } as const;
  await ownAccount(call, parseArguments(idText, accountId));
  if (!caller.scopes.some((each) => each === 'all' || each === 'dav'))
    throw new JmapError('forbidden', 'This password or token is limited to mail. Use one with the scope all.');
  if (!(await areCalendarsOn(context)))
    throw new JmapError('forbidden', 'Calendars and contacts are turned off. Ask your administrator.');

  try {
    return { accountId, ...(await run(context, args)) };
  } catch (error) {
    if (!(error instanceof OperationError) || error.transient || generalCodes.includes(error.code)) throw error;
    throw new JmapError(error.code, error.message);
  }
}

/** @throws {OperationError} `noSuchCollection` */
export async function requireHandle(context: CollectionContext, type: CollectionType, id: string): Promise<Handle> {
  const handle = await handleOf(context, context.user, { type, name: id });
  if (handle !== null && !isInbox(handle)) return handle;

  throw refused('noSuchCollection', {
    problem: `The ${type === 'calendar' ? 'calendar' : 'address book'} does not exist, or is no longer shared with you.`,
    fix: 'choose another one.',
  });
}

/** Names an item for `saveItem`, `removeItem` and `moveItem`. */
export const placeOf = (
  { user }: CollectionContext,
  { owner, viewer, collection }: Handle,
  name: string,
): Place & { readonly userAddress: string; readonly isByServer: true } => ({
  owner: owner.mailboxId,
  viewer,
  collection,
  name,
  userAddress: user.address,
  isByServer: true,
});
