/** One partition of the suppression list. Entries never expire: they leave only by `remove`, or with their account. */
import type { ActorKind, Turn, View } from '../../runtime/actor/actor.ts';
import {
  addressDigest,
  type NewSuppression,
  type Suppression,
  type SuppressionProtocol,
  type SuppressionReason,
  suppressions,
} from './protocol.ts';

type Answers = SuppressionProtocol['answers'];
type Query<Kind> = Extract<SuppressionProtocol['query'], { kind: Kind }>;
type Remove = Extract<SuppressionProtocol['command'], { kind: 'remove' }>;
/** The entries of one address on one list. */
type Row = readonly Suppression[];

const noteCharactersMax = 300;
const rowsPerTurnMax = 1_000;

const listOf = (accountId: string | null): string => accountId ?? '*';
const rowKey = (accountId: string | null, address: string) => ['e', listOf(accountId), addressDigest(address)];
const countsKey = ['n'];

export const suppressionKind: ActorKind<SuppressionProtocol> = {
  kind: suppressions.kind,
  rowVersion: 1,
  command: (turn, command) => (command.kind === 'add' ? add(turn, command.entries) : remove(turn, command)),
  query(view, query) {
    if (query.kind === 'count') return view.get(countsKey) ?? {};
    return query.kind === 'find' ? find(view, query) : page(view, query);
  },
  notice(turn, notice) {
    if (notice.kind === 'add') add(turn, notice.entries);
    else dropList(turn, notice.accountId);
  },
  /** The name of a timer is the id of the account whose list is being dropped. */
  timer: dropList,
};

function add(turn: Turn, entries: readonly NewSuppression[]): Answers['add'] {
  const added: Suppression[] = [];
  for (const { address, accountId, reason, createdAtMs = turn.nowMs, mailId, note } of entries) {
    const key = rowKey(accountId, address);
    const row = turn.get<Row>(key) ?? [];
    if (row.some((entry) => entry.reason === reason)) continue;
    const entry: Suppression = {
      address,
      accountId,
      reason,
      createdAtMs,
      ...(mailId !== undefined && { mailId }),
      ...(note !== undefined && note !== '' && { note: note.slice(0, noteCharactersMax).toWellFormed() }),
    };
    turn.put(key, [...row, entry]);
    added.push(entry);
  }
  recount(turn, added, 1);
  return { added: added.length };
}

function remove(turn: Turn, { address, accountId, reasons }: Remove): Answers['remove'] {
  const key = rowKey(accountId, address);
  const row = turn.get<Row>(key) ?? [];
  const removed = row.filter(({ reason }) => reasons.includes(reason));
  if (removed.length === 0) return { removed };
  const kept = row.filter((entry) => !removed.includes(entry));
  if (kept.length === 0) turn.delete(key);
  else turn.put(key, kept);
  recount(turn, removed, -1);
  return { removed };
}

function dropList(turn: Turn, accountId: string): void {
  const rows = turn.range<Row>({ prefix: ['e', accountId], limit: rowsPerTurnMax });
  for (const { key } of rows) turn.delete(key);
  const removed = rows.flatMap(({ value }) => value);
  recount(turn, removed, -1);
  if (rows.length === rowsPerTurnMax) turn.setTimer(accountId, turn.nowMs);
}

function recount(turn: Turn, changed: readonly Suppression[], step: 1 | -1): void {
  if (changed.length === 0) return;
  const counts = { ...turn.get<Partial<Record<SuppressionReason, number>>>(countsKey) };
  for (const { reason } of changed) counts[reason] = (counts[reason] ?? 0) + step;
  turn.put(countsKey, counts);
}

function find(view: View, { addresses, accountId }: Query<'find'>): Answers['find'] {
  const lists = accountId === null ? [null] : [accountId, null];
  return addresses.flatMap((address) => lists.flatMap((list) => view.get<Row>(rowKey(list, address)) ?? []));
}

function page(view: View, { filter, after, limit }: Query<'page'>): Answers['page'] {
  const { accountId, reasons, sinceMs = -Infinity, untilMs = Infinity } = filter;
  const matches = ({ reason, createdAtMs }: Suppression): boolean =>
    (reasons?.includes(reason) ?? true) && createdAtMs >= sinceMs && createdAtMs < untilMs;
  const isFiltered = reasons !== undefined || sinceMs > -Infinity || untilMs < Infinity;
  const readMax = isFiltered ? rowsPerTurnMax : Math.min(limit, rowsPerTurnMax);
  const prefix = accountId === undefined ? ['e'] : ['e', listOf(accountId)];
  // A position comes from a client's cursor, and must not lead into another list.
  const from = after === null ? null : ['e', prefix[1] ?? after[0], after[1]];
  const rows = view.range<Row>({ prefix, limit: readMax, ...(from !== null && { from }) });
  const entries: Suppression[] = [];
  let addresses = 0;
  for (const [at, { key, value }] of rows.entries()) {
    const matching = value.filter(matches);
    entries.push(...matching);
    if (matching.length > 0) addresses++;
    if (addresses === limit || at === readMax - 1) return { entries, next: [String(key[1]), String(key[2])] };
  }
  return { entries, next: null };
}
