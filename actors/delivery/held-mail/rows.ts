/** The stored rows of one partition of the held mail. */
import type { BodyRef, Turn } from '../../../runtime/actor/actor.ts';
import { bodiesOfPost } from '../fan-out/protocol.ts';
import { bodiesOfAccept } from '../spool/protocol.ts';
import {
  allHeldMail,
  deletedScope,
  type HeldMessage,
  type HeldOutcome,
  type HeldParcel,
  type HeldUsage,
  holderOf,
  type Pool,
  poolOf,
  pools,
  type QuarantinedParcel,
  quarantineScopes,
} from './protocol.ts';

export interface HeldRow<Parcel = HeldParcel | QuarantinedParcel> {
  readonly message: HeldMessage;
  readonly parcel: Parcel;
  /** The value of `keptSinceMs` before a clock went back. It applies again if that clock turns out to be behind. */
  readonly unrepairedMs?: number;
}

export type QuarantinedRow = HeldRow<QuarantinedParcel>;

/** Replaces the `HeldRow` for the rest of its period, so that a repeated notice or decision changes nothing. */
export interface DecidedRow extends Pick<HeldMessage, 'id' | 'mailId' | 'address' | 'groupId' | 'reason'> {
  readonly outcome: HeldOutcome;
}

/** Present while an address has mail that waits for its reviewers, and for a while after a notice. */
export interface NoticeRow {
  readonly firstId: string | null;
  readonly notifiedMs: number;
}

export const heldKey = (id: string) => ['m', id];
export const decidedKey = (id: string) => ['d', id];
/** Its value is the `HeldMessage`. */
export const listKey = (scope: string, heldMs: number, id: string) => ['l', scope, heldMs, id];
export const expiryKey = (keptSinceMs: number, id: string) => ['e', keptSinceMs, id];
/** For an address or holder, and for `allHeldMail`. For `@domain`, it counts the quarantined mail that waits for an admin. */
export const usageKey = (scope: string, pool?: Pool) => (pool === undefined ? ['u', scope] : ['u', scope, pool]);
export const noticeKey = (address: string) => ['n', address];

/** Each has the bound of deleted mail to itself, so that spam and bounces displace nothing else. */
export const deletedPools: readonly string[] = [...pools, 'posts', 'undeliverable', 'passedOn'];

/** It has no bound, and is ordered by the time of erasure. */
export const recalledPool = 'recalled';

export function deletedPoolOf({ quarantine, recall }: HeldMessage): string {
  if (recall !== undefined) return recalledPool;
  if (quarantine === undefined) return 'posts';
  if (quarantine.cause.reason !== 'undeliverable') return poolOf(quarantine);
  // A user can cause any number of bounces, and mail that was passed on often has no other copy.
  return quarantine.cause.isPassedOn ? 'passedOn' : 'undeliverable';
}

export const deletedUsageKey = (scope: string) => usageKey(deletedScope(scope));
const erasureKey = (message: HeldMessage, deletedMs: number) => [
  'x',
  deletedPoolOf(message),
  message.recall?.untilMs ?? deletedMs,
  message.id,
];

export const tendTimer = 'tend';

export const noUsage: HeldUsage = { messages: 0, sizeBytes: 0 };

export const bodiesOf = ({ message, parcel }: HeldRow): { readonly body: BodyRef; readonly tag: string }[] =>
  (parcel.kind === 'post' ? bodiesOfPost(parcel.post) : bodiesOfAccept(parcel.accept)).map((body, at) => ({
    body,
    tag: `${message.id} ${at}`,
  }));

type Rows = Pick<Turn, 'get' | 'put' | 'delete'>;

/** Returns the row of a message that waits for a decision. */
export function waitingRow(rows: Pick<Rows, 'get'>, id: string): HeldRow | undefined {
  const row = rows.get<HeldRow>(heldKey(id));
  return row?.message.deleted === undefined ? row : undefined;
}

const domainScopeOf = (address: string): string => address.slice(address.lastIndexOf('@'));

const scopesOf = (message: HeldMessage): string[] =>
  message.deleted === undefined ? waitingScopesOf(message) : waitingScopesOf(message).map(deletedScope);

function waitingScopesOf({ address, quarantine }: HeldMessage): string[] {
  const scopes = [allHeldMail, domainScopeOf(address), address];
  if (quarantine === undefined) return scopes;
  const { cause, mailboxId } = quarantine;
  const all = scopes.map((scope) => quarantineScopes.of(scope, cause.reason));
  // An undelete can give spam to another mailbox. It must then outlast a purge of the first.
  if (cause.reason === 'spam' && (mailboxId ?? cause.mailboxId) === cause.mailboxId)
    return [...all, quarantineScopes.spamOf(cause.mailboxId)];
  if (cause.reason === 'undeliverable' && cause.isNotice) return [...all, quarantineScopes.bouncedNotices];
  if (cause.reason === 'undeliverable' && cause.accountId !== null)
    return [...all, quarantineScopes.undeliverableOf(cause.accountId)];
  return mailboxId === null ? all : [...all, quarantineScopes.withheldFrom(mailboxId)];
}

function usageKeysOf(message: HeldMessage): string[][] {
  const { address, quarantine, deleted } = message;
  if (deleted !== undefined) return [deletedUsageKey(deletedPoolOf(message))];
  if (quarantine === undefined) return [usageKey(allHeldMail), usageKey(address)];
  const pool = poolOf(quarantine);
  const keys = [usageKey(allHeldMail, pool), usageKey(holderOf({ address, ...quarantine }), pool)];
  return pool === 'spam' ? keys : [...keys, usageKey(domainScopeOf(address))];
}

/** Makes a notice to the reviewers of a message due. Returns false if one already is. */
export function remind(rows: Rows, { id, address, quarantine }: HeldMessage, scope?: string): boolean {
  const key = noticeKey(scope ?? (quarantine === undefined ? address : domainScopeOf(address)));
  const notice = rows.get<NoticeRow>(key) ?? { firstId: null, notifiedMs: 0 };
  if (notice.firstId === null) rows.put(key, { ...notice, firstId: id } satisfies NoticeRow);
  return notice.firstId === null;
}

export function enter(rows: Rows, row: HeldRow): void {
  const { message } = row;
  rows.put(heldKey(message.id), row);
  const { deleted } = message;
  rows.put(
    deleted === undefined ? expiryKey(message.keptSinceMs, message.id) : erasureKey(message, deleted.atMs),
    null,
  );
  for (const scope of scopesOf(message)) rows.put(listKey(scope, message.heldMs, message.id), message);
  count(rows, message, 1);
}

/** Leaves the expiry index, which also covers the `DecidedRow`. */
export function leave(rows: Rows, { message }: HeldRow): void {
  rows.delete(heldKey(message.id));
  if (message.deleted !== undefined) rows.delete(erasureKey(message, message.deleted.atMs));
  for (const scope of scopesOf(message)) rows.delete(listKey(scope, message.heldMs, message.id));
  count(rows, message, -1);
}

function count(rows: Rows, message: HeldMessage, by: 1 | -1): void {
  for (const key of usageKeysOf(message)) {
    const { messages, sizeBytes } = rows.get<HeldUsage>(key) ?? noUsage;
    if (messages + by <= 0) rows.delete(key);
    else rows.put(key, { messages: messages + by, sizeBytes: sizeBytes + by * message.sizeBytes } satisfies HeldUsage);
  }
}
