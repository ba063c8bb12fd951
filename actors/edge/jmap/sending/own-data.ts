/** What the types of the user's own account share: their states, their stored records, and queries over a short list. */
import type { z } from 'zod';
import { recentSignInMs, recentSignInRequired, signInOf } from '../../../directory/sign-in/protocol.ts';
import { allRecords, type RecordType } from '../../../user-data/mailbox/protocol.ts';
import { type Account, type Call, JmapError } from '../call.ts';
import {
  type changesArguments,
  matchesFilter,
  parseFilter,
  type queryArguments,
  queryIdsMax,
  windowOf,
} from '../standard-methods.ts';
import type { OwnState } from './states.ts';

type QueryArguments = z.output<typeof queryArguments>;

export const notFound = (): JmapError => new JmapError('notFound', 'The record does not exist.');

/** @throws {JmapError} `accountNotFound` */
export async function ownState({ services, options }: Call, { ref }: Account): Promise<OwnState> {
  const own = (await services.core.query(ref, { kind: 'emailState', viewer: null }, options))?.own;
  if (own == null) throw new JmapError('accountNotFound', 'The account does not exist.');
  return own;
}

/** Returns those of `ids` that exist, or all records for null. */
export function readRecords<Value>(call: Call, { ref }: Account, type: RecordType, ids: readonly string[] | null) {
  return allRecords<Value>(async (after) => {
    await call.pause();
    return await call.services.core.query(ref, { kind: 'records', type, ...(ids && { ids }), after }, call.options);
  });
}

/** Answers `/changes` for a type of record. */
export async function recordChanges(
  { services, options }: Call,
  { id: accountId, ref }: Account,
  type: RecordType,
  { sinceState, maxChanges }: Omit<z.output<typeof changesArguments>, 'accountId'>,
) {
  const limit = Math.min(maxChanges ?? Infinity, queryIdsMax);
  const query = { kind: 'recordChanges', type, since: sinceState, limit } as const;
  const { state, isMore, ...changes } = await services.core.query(ref, query, options);
  return { accountId, oldState: sinceState, newState: state, hasMoreChanges: isMore, ...changes };
}

/** A stolen cookie must not be enough to send mail elsewhere, as on the account page. @throws {OperationError} `recentSignInRequired` */
export async function requireRecentSignIn({ services, caller, options }: Call): Promise<void> {
  if (caller.credential.kind !== 'session') return;
  const ref = signInOf({ realm: 'account', id: caller.facts.accountId });
  const session = (await services.core.query(ref, { kind: 'sessions' }, options)).find(
    ({ id }) => id === caller.credential.id,
  );
  if (services.clock.nowMs() >= (session?.authenticatedMs ?? 0) + recentSignInMs) throw recentSignInRequired();
}

/** How `/query` filters and sorts a type. */
export interface Listing<Item, Condition extends z.ZodType> {
  readonly condition: Condition;
  matches(item: Item, condition: z.output<Condition>): boolean;
  readonly sortKeys: Readonly<Record<string, (item: Item) => string | number>>;
}

/** RFC 5051 */
export const caseMapped = (text: string): string => text.toUpperCase().normalize('NFKD');

/** Equal items keep their order. @throws {JmapError} `unsupportedFilter`, `unsupportedSort` */
export function matchingIds<Item extends { readonly id: string }, Condition extends z.ZodType>(
  listing: Listing<Item, Condition>,
  { filter, sort }: Pick<QueryArguments, 'filter' | 'sort'>,
  items: readonly Item[],
): string[] {
  const parsed = parseFilter(listing.condition, filter);
  const found = items.filter((item) => matchesFilter(parsed, (condition) => listing.matches(item, condition)));
  for (const { property, isAscending, collation } of (sort ?? []).toReversed()) {
    if (!Object.hasOwn(listing.sortKeys, property) || (collation ?? 'i;unicode-casemap') !== 'i;unicode-casemap') {
      const known = Object.keys(listing.sortKeys).join(', ');
      throw new JmapError('unsupportedSort', `Sort by ${known}, with the collation i;unicode-casemap.`);
    }
    const [keyOf, sign] = [listing.sortKeys[property]!, isAscending === false ? -1 : 1];
    found.sort((a, b) => sign * (Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b))));
  }
  return found.map(({ id }) => id);
}

export const totalOf = ({ calculateTotal }: Pick<QueryArguments, 'calculateTotal'>, ids: readonly string[]): object =>
  calculateTotal === true ? { total: ids.length } : {};

export function queryResponse(
  call: Call,
  args: QueryArguments,
  queryState: string,
  ids: readonly string[],
  canCalculateChanges = true,
): object {
  return {
    accountId: args.accountId,
    queryState,
    canCalculateChanges,
    ...windowOf(call, args, ids),
    ...totalOf(args, ids),
  };
}
