/** The stored rows of one partition of the held mail. */
import type { BodyRef, Turn } from '../../../runtime/actor/actor.ts';
import { bodiesOfPost } from '../fan-out/protocol.ts';
import { allHeldMail, type HeldMessage, type HeldOutcome, type HeldParcel, type HeldUsage } from './protocol.ts';

export interface HeldRow {
  readonly message: HeldMessage;
  readonly parcel: HeldParcel;
  /** The value of `keptSinceMs` before a clock went back. It applies again if that clock turns out to be behind. */
  readonly unrepairedMs?: number;
}

/** Replaces the `HeldRow` for the rest of its period, so that a repeated notice or decision changes nothing. */
export interface DecidedRow extends Pick<HeldMessage, 'id' | 'mailId' | 'address' | 'groupId' | 'reason'> {
  readonly outcome: HeldOutcome;
}

/** Present while an address has mail that its reviewers have not been notified of, and for a while after a notice. */
export interface NoticeRow {
  readonly firstId: string | null;
  readonly notifiedMs: number;
}

export const heldKey = (id: string) => ['m', id];
export const decidedKey = (id: string) => ['d', id];
/** Its value is the `HeldMessage`. */
export const listKey = (scope: string, heldMs: number, id: string) => ['l', scope, heldMs, id];
export const expiryKey = (keptSinceMs: number, id: string) => ['e', keptSinceMs, id];
/** For an address, and for `allHeldMail`. */
export const usageKey = (scope: string) => ['u', scope];
export const noticeKey = (address: string) => ['n', address];

export const tendTimer = 'tend';

export const noUsage: HeldUsage = { messages: 0, sizeBytes: 0 };

export const bodiesOf = ({ message, parcel }: HeldRow): { readonly body: BodyRef; readonly tag: string }[] =>
  bodiesOfPost(parcel.post).map((body, at) => ({ body, tag: `${message.id} ${at}` }));

type Rows = Pick<Turn, 'get' | 'put' | 'delete'>;

const scopesOf = (address: string): string[] => [allHeldMail, address.slice(address.lastIndexOf('@')), address];

export function enter(rows: Rows, row: HeldRow): void {
  const { message } = row;
  rows.put(heldKey(message.id), row);
  rows.put(expiryKey(message.keptSinceMs, message.id), null);
  for (const scope of scopesOf(message.address)) rows.put(listKey(scope, message.heldMs, message.id), message);
  count(rows, message, 1);
}

/** Leaves the expiry index, which also covers the `DecidedRow`. */
export function leave(rows: Rows, { message }: HeldRow): void {
  rows.delete(heldKey(message.id));
  for (const scope of scopesOf(message.address)) rows.delete(listKey(scope, message.heldMs, message.id));
  count(rows, message, -1);
}

function count(rows: Rows, message: HeldMessage, by: 1 | -1): void {
  for (const key of [usageKey(allHeldMail), usageKey(message.address)]) {
    const { messages, sizeBytes } = rows.get<HeldUsage>(key) ?? noUsage;
    if (messages + by <= 0) rows.delete(key);
    else rows.put(key, { messages: messages + by, sizeBytes: sizeBytes + by * message.sizeBytes } satisfies HeldUsage);
  }
}
