/**
 * The list of the mailboxes that are held, have outlived their account, preserve much mail, or have had another address.
 *
 * It is only an index. Each mailbox enforces its own hold, and reports here.
 */
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';
import { fallback } from '../../../runtime/base/errors.ts';
import type { NamedHold, Preservation } from '../mailbox/protocol.ts';

/** The counts are those of the last report, and lag by up to an eighth. */
export interface ListedMailbox extends Omit<Preservation, 'minimumsMs'> {
  readonly mailboxId: string;
}

/** The name of a hold that was placed without one. */
export const givenName = (number: number): string => `hold-${number}`;
export const hasGivenName = ({ name }: NamedHold): boolean => /^hold-\d+$/.test(name);

/** Returns the holds that are in force, the oldest first. */
export function holdsOf(state: Pick<Preservation, 'hold' | 'holds' | 'endedHold'>): readonly NamedHold[] {
  if (state.hold === null || state.endedHold !== undefined) return [];
  return state.holds ?? [{ ...state.hold, name: givenName(1) }];
}

/** A mailbox without a hold is listed from this size on, so that the alert covers it. */
const listedBytesMin = 64 * 1024 * 1024;

/** Returns false for a mailbox that is listed only for its former addresses. */
export const isPreserving = ({ hold, removedMs, sizeBytes }: Omit<Preservation, 'minimumsMs'>): boolean =>
  hold !== null || removedMs !== null || sizeBytes >= listedBytesMin;

/** Of mailboxes. While a minimum retention exists or the list is incomplete, it includes `anyMailbox`. */
export type HeldIds = readonly string[];

export type LegalHoldsQuery =
  /** In the order of the mailbox ids, from `after: ''` on. An empty page is the last. */
  | { readonly kind: 'list'; readonly after: string }
  | { readonly kind: 'entry'; readonly mailboxId: string }
  /** Without the mailboxes of removed accounts. */
  | { readonly kind: 'held' }
  /** The size of the preserved mail in the mailbox that has the most. */
  | { readonly kind: 'largestBytes' };

/** A null entry takes the mailbox off the list. */
export interface LegalHoldsNotice {
  readonly kind: 'report';
  readonly mailboxId: string;
  readonly entry: ListedMailbox | null;
}

export interface LegalHoldsAnswers {
  list: readonly ListedMailbox[];
  entry: ListedMailbox | null;
  held: HeldIds;
  largestBytes: number;
}

export interface LegalHoldsProtocol {
  command: never;
  query: LegalHoldsQuery;
  /** `minimums` comes from the retention policies. */
  notice: LegalHoldsNotice | { readonly kind: 'minimums'; readonly exist: boolean };
  answers: LegalHoldsAnswers;
}

export const legalHolds: ActorRef<LegalHoldsProtocol> = defineActor<LegalHoldsProtocol>('legal-holds').ref('all');

/** Publishes the answer to `held`. */
export const heldTopic = 'legal holds';
/** An edge that has not read the holds within this time assumes that every account is held. */
export const holdsAgeMsMax = 2_000;
export const anyMailbox = '*';
/** One query returns their ids, and every worker has them in memory. */
export const holdsMax = 5_000;

/** Reads all pages. Before the level 0.2.0 there are none, and an older node may not know the actor. */
export async function listedMailboxes(
  page: (query: LegalHoldsQuery & { readonly kind: 'list' }) => Promise<LegalHoldsAnswers['list']>,
): Promise<ListedMailbox[]> {
  const all: ListedMailbox[] = [];
  for (;;) {
    const entries = await page({ kind: 'list', after: all.at(-1)?.mailboxId ?? '' }).catch(noneIfUnknown);
    if (entries.length === 0) return all;
    all.push(...entries);
  }
}

export const noneIfUnknown: (error: unknown) => readonly never[] = fallback([], 'unknownActorKind');
