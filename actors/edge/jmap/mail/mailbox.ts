/** Mailbox/get, /changes, /query and /queryChanges (RFC 8621 §2.1 to §2.4). */
import { z } from 'zod';
import type { FolderId } from '../../../user-data/mailbox/protocol.ts';
import { mailboxIdOf } from '../accounts.ts';
import {
  type Arguments,
  type Call,
  capability,
  idText,
  JmapError,
  type MethodTable,
  parseArguments,
  resolveId,
} from '../call.ts';
import {
  changesArguments,
  getArguments,
  getFrom,
  matchesFilter,
  parseFilter,
  queryArguments,
  queryChangesArguments,
  queryChangesOf,
  windowOf,
} from '../standard-methods.ts';
import {
  countNames,
  inTreeOrder,
  type MailboxRecord,
  readMailboxes,
  recordsOf,
  settableNames,
} from './mailbox-records.ts';
import { setMailboxes } from './mailbox-set.ts';

type Compare = (a: MailboxRecord, b: MailboxRecord) => number;
type ListArguments = z.output<typeof mailboxQueryArguments>;

const treeArguments = { sortAsTree: z.boolean().nullish(), filterAsTree: z.boolean().nullish() };
const mailboxQueryArguments = queryArguments.extend(treeArguments);
const mailboxQueryChangesArguments = queryChangesArguments.extend(treeArguments);

const condition = z.strictObject({
  parentId: idText.nullish(),
  name: z.string().max(1_000).optional(),
  role: z.string().nullish(),
  hasAnyRole: z.boolean().optional(),
  isSubscribed: z.boolean().optional(),
});

/** Above the limit of folders, plus the deleted ones that a mailbox remembers. */
const allChanges = 100_000;

/** Properties of Apache James, which Twake Mail asks of every server. */
const ignoredNames: readonly string[] = ['namespace', 'rights'];

async function get(call: Call, given: Arguments): Promise<object> {
  const args = parseArguments(getArguments, given);
  const { state, records } = await readMailboxes(call, await call.account(args.accountId));
  const properties = args.properties?.filter((name) => !ignoredNames.includes(name));
  const found = getFrom(call, { ...args, properties }, ['id', ...settableNames, ...countNames, 'myRights'], records);
  return { accountId: args.accountId, state, ...found };
}

async function changes(call: Call, given: Arguments): Promise<object> {
  const { accountId, sinceState, maxChanges } = parseArguments(changesArguments, given);
  const account = await call.account(accountId);
  const query = {
    kind: 'emailFolderChanges',
    viewer: account.viewer,
    since: sinceState,
    limit: maxChanges ?? allChanges,
  } as const;
  const { created, updated, recounted, destroyed, state, isMore } = await call.services.core.query(
    account.ref,
    query,
    call.options,
  );
  const idsOf = (folderIds: readonly FolderId[]): string[] => folderIds.map((id) => mailboxIdOf(account, id));
  const areCounts = recounted.length > 0 && recounted.length === created.length + updated.length + destroyed.length;
  return {
    accountId,
    oldState: sinceState,
    newState: state,
    hasMoreChanges: isMore,
    created: idsOf(created),
    updated: idsOf(updated),
    destroyed: idsOf(destroyed),
    updatedProperties: areCounts ? countNames : null,
  };
}

async function query(call: Call, given: Arguments): Promise<object> {
  const args = parseArguments(mailboxQueryArguments, given);
  const { state, records } = await readMailboxes(call, await call.account(args.accountId));
  const ids = resultsOf(call, args, records);
  return {
    accountId: args.accountId,
    queryState: state,
    canCalculateChanges: true,
    ...windowOf(call, args, ids),
    ...(args.calculateTotal === true && { total: ids.length }),
  };
}

async function queryChanges(call: Call, given: Arguments): Promise<object> {
  const args = parseArguments(mailboxQueryChangesArguments, given);
  const account = await call.account(args.accountId);
  const since = args.sinceQueryState;
  const request = {
    kind: 'emailFolderChanges',
    viewer: account.viewer,
    since,
    limit: allChanges,
    withFolders: true,
  } as const;
  const answer = await call.services.core.query(account.ref, request, call.options);
  const records = await recordsOf(call, account, answer.folders);
  const idsOf = (folderIds: readonly FolderId[]): string[] => folderIds.map((id) => mailboxIdOf(account, id));
  const [created, updated] = [new Set(idsOf(answer.created)), new Set(idsOf(answer.updated))];
  for (const id of idsOf(answer.recounted)) updated.delete(id);
  // In a tree, a folder takes its descendants along.
  for (const { id, parentId } of args.sortAsTree || args.filterAsTree ? inTreeOrder(records) : []) {
    if (parentId !== null && updated.has(parentId) && !created.has(id)) updated.add(id);
  }
  const ids = resultsOf(call, args, records);
  const changed = { created: [...created], updated: [...updated], destroyed: idsOf(answer.destroyed) };
  return {
    accountId: args.accountId,
    oldQueryState: since,
    newQueryState: answer.state,
    ...queryChangesOf(ids, changed, args.maxChanges),
    ...(args.calculateTotal === true && { total: ids.length }),
  };
}

function resultsOf(call: Call, args: ListArguments, records: readonly MailboxRecord[]): string[] {
  const filter = parseFilter(condition, args.filter);
  const comparers = [...(args.sort ?? []), { property: 'sortOrder' }, { property: 'name' }].map(comparerOf);
  const sorted = records.toSorted((a, b) => comparers.reduce((order, compare) => order || compare(a, b), 0));
  const tree = inTreeOrder(sorted);
  const matching = new Set<string>();
  for (const record of tree) {
    if (args.filterAsTree && record.parentId !== null && !matching.has(record.parentId)) continue;
    if (matchesFilter(filter, (each) => matches(call, record, each))) matching.add(record.id);
  }
  return (args.sortAsTree ? tree : sorted).map(({ id }) => id).filter((id) => matching.has(id));
}

/** RFC 5051 */
const casemapped = (text: string): string => text.toUpperCase().normalize('NFKD');

function matches(call: Call, record: MailboxRecord, wanted: z.output<typeof condition>): boolean {
  const { parentId, name, role, hasAnyRole, isSubscribed } = wanted;
  return (
    (parentId === undefined || record.parentId === (parentId && resolveId(call, parentId))) &&
    (name === undefined || casemapped(record.name).includes(casemapped(name))) &&
    (role === undefined || record.role === role) &&
    (hasAnyRole === undefined || (record.role !== null) === hasAnyRole) &&
    (isSubscribed === undefined || record.isSubscribed === isSubscribed)
  );
}

/** The language is fixed, so that all nodes give the same order. */
const collator = new Intl.Collator('en');

function comparerOf({ property, isAscending, collation }: NonNullable<ListArguments['sort']>[number]): Compare {
  const sign = isAscending === false ? -1 : 1;
  if (property === 'sortOrder') return (a, b) => sign * (a.sortOrder - b.sortOrder);
  if (property !== 'name') throw new JmapError('unsupportedSort', 'Mailboxes can be sorted by "sortOrder" and "name".');
  if (collation == null) return (a, b) => sign * collator.compare(a.name, b.name);
  if (collation !== 'i;unicode-casemap')
    throw new JmapError('unsupportedSort', 'The only collation is "i;unicode-casemap".');
  return (a, b) => sign * Buffer.compare(Buffer.from(casemapped(a.name)), Buffer.from(casemapped(b.name)));
}

export const mailboxMethods: MethodTable = {
  'Mailbox/get': { capability: capability.mail, run: get },
  'Mailbox/changes': { capability: capability.mail, run: changes },
  'Mailbox/query': { capability: capability.mail, run: query },
  'Mailbox/queryChanges': { capability: capability.mail, run: queryChanges },
  'Mailbox/set': { capability: capability.mail, run: setMailboxes },
};
