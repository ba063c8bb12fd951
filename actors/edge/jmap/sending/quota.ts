/** Quota (RFC 9425). A mailbox with a quota has one record. Its state holds the limit and the usage, so `/changes` needs no history. */
import { z } from 'zod';
import { type Arguments, type Call, capability, JmapError, type MethodTable, parseArguments } from '../call.ts';
import {
  changesArguments,
  getArguments,
  getFrom,
  ownAccount,
  queryArguments,
  queryChangesArguments,
  queryChangesOf,
} from '../standard-methods.ts';
import { caseMapped, type Listing, matchingIds, ownState, queryResponse, totalOf } from './own-data.ts';
import { sendingStates } from './states.ts';

const id = 'storage';
const properties = [
  'id',
  'resourceType',
  'used',
  'hardLimit',
  'scope',
  'name',
  'types',
  'warnLimit',
  'softLimit',
  'description',
] as const;

const condition = z
  .strictObject({ name: z.string(), scope: z.string(), resourceType: z.string(), type: z.string() })
  .partial();

type Quotas = Awaited<ReturnType<typeof readQuotas>>;

const listing: Listing<Quotas['quotas'][number], typeof condition> = {
  condition,
  matches: (quota, { name = '', scope = quota.scope, resourceType = quota.resourceType, type = 'Email' }) =>
    caseMapped(quota.name).includes(caseMapped(name)) &&
    scope === quota.scope &&
    resourceType === quota.resourceType &&
    quota.types.includes(type),
  sortKeys: { name: ({ name }) => name, used: ({ used }) => used },
};

async function readQuotas(call: Call, accountId: string) {
  const own = await ownState(call, await ownAccount(call, accountId));
  const quota = {
    id,
    resourceType: 'octets',
    used: own.usedBytes,
    hardLimit: own.quotaBytes,
    scope: 'account',
    name: 'Mail storage',
    types: ['Email'],
    warnLimit: null,
    softLimit: null,
    description: null,
  };
  // §4.1: a client sees only the quotas of the types that it uses.
  return {
    state: sendingStates(own).Quota,
    quotas: own.quotaBytes > 0 && call.using.has(capability.mail) ? [quota] : [],
  };
}

/** @throws {JmapError} `cannotCalculateChanges` */
function changesSince(since: string, { state, quotas: [quota] }: Quotas) {
  const limit = /^(\d{1,16})-\d{1,16}$/.exec(since)?.[1];
  if (limit === undefined) throw new JmapError('cannotCalculateChanges', 'The state is unknown. Fetch all quotas.');
  const [existed, exists] = [limit !== '0', quota !== undefined];
  const idsIf = (isSo: boolean): string[] => (isSo && since !== state ? [id] : []);
  return {
    created: idsIf(exists && !existed),
    updated: idsIf(exists && existed),
    destroyed: idsIf(existed && state === '0-0'),
    updatedProperties: Number(limit) === quota?.hardLimit ? ['used'] : null,
  };
}

async function get(call: Call, given: Arguments): Promise<object> {
  const args = parseArguments(getArguments, given);
  const { state, quotas } = await readQuotas(call, args.accountId);
  return { accountId: args.accountId, state, ...getFrom(call, args, properties, quotas) };
}

async function changes(call: Call, given: Arguments): Promise<object> {
  const { accountId, sinceState } = parseArguments(changesArguments, given);
  const now = await readQuotas(call, accountId);
  return {
    accountId,
    oldState: sinceState,
    newState: now.state,
    hasMoreChanges: false,
    ...changesSince(sinceState, now),
  };
}

async function query(call: Call, given: Arguments): Promise<object> {
  const args = parseArguments(queryArguments, given);
  const { state, quotas } = await readQuotas(call, args.accountId);
  return queryResponse(call, args, state, matchingIds(listing, args, quotas));
}

async function queryChanges(call: Call, given: Arguments): Promise<object> {
  const args = parseArguments(queryChangesArguments, given);
  const { accountId, sinceQueryState: oldQueryState, maxChanges } = args;
  const now = await readQuotas(call, accountId);
  const ids = matchingIds(listing, args, now.quotas);
  // No filter depends on the usage or the limit, and a single record has no order.
  const changed = queryChangesOf(ids, { ...changesSince(oldQueryState, now), updated: [] }, maxChanges);
  return { accountId, oldQueryState, newQueryState: now.state, ...totalOf(args, ids), ...changed };
}

export const quotaMethods: MethodTable = {
  'Quota/get': { capability: capability.quota, run: get },
  'Quota/changes': { capability: capability.quota, run: changes },
  'Quota/query': { capability: capability.quota, run: query },
  'Quota/queryChanges': { capability: capability.quota, run: queryChanges },
};
