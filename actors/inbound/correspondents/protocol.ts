/** The outside addresses that the owner of a mailbox has written to. The key is the mailbox id. */
import { hash } from 'node:crypto';
import { defineActor } from '../../../runtime/actor/actor.ts';

export const rememberedPerCommandMax = 100;
export const correspondentsMax = 5_000;
export const correspondentsKeptDays = 730;

/** Addresses are stored as digests. Case is ignored, because a reply often spells the local part differently. */
export const correspondentDigest = (mailboxId: string, address: string): string =>
  hash('sha256', `${mailboxId} ${address.toLowerCase()}`, 'base64url').slice(0, 16);

export interface CorrespondentsProtocol {
  command: {
    readonly kind: 'remember';
    readonly digests: readonly string[];
    /** For mail that was sent earlier: its date, for each digest. Needs the level 0.3.0. */
    readonly sentMs?: readonly number[];
  };
  query:
    | { readonly kind: 'has'; readonly digest: string }
    /** Returns the index of the first digest that is stored, or -1. Needs the level 0.3.0. */
    | { readonly kind: 'find'; readonly digests: readonly string[] };
  notice: never;
  /** An older leader omits `added`. */
  answers: { remember: { readonly added?: number }; has: boolean; find: number };
}

export const correspondents = defineActor<CorrespondentsProtocol>('correspondents');
