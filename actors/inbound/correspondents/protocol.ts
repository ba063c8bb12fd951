/** The outside addresses that the owner of a mailbox has written to. The key is the mailbox id. */
import { hash } from 'node:crypto';
import { defineActor } from '../../../runtime/actor/actor.ts';

export const rememberedPerCommandMax = 100;

/** Addresses are stored as digests. Case is ignored, because a reply often spells the local part differently. */
export const correspondentDigest = (mailboxId: string, address: string): string =>
  hash('sha256', `${mailboxId} ${address.toLowerCase()}`, 'base64url').slice(0, 16);

export interface CorrespondentsProtocol {
  command: { readonly kind: 'remember'; readonly digests: readonly string[] };
  query: { readonly kind: 'has'; readonly digest: string };
  notice: never;
  answers: { remember: Record<string, never>; has: boolean };
}

export const correspondents = defineActor<CorrespondentsProtocol>('correspondents');
