/**
 * The list of the accounts that are shared mailboxes. The rights are not here: they are stored in each mailbox.
 *
 * It needs the feature `sharedMailboxes`.
 */
import { defineActor } from '../../../runtime/actor/actor.ts';

export interface SharedDirectoryProtocol {
  command: { readonly kind: 'add' | 'remove'; readonly accountId: string };
  query:
    | { readonly kind: 'has'; readonly accountId: string }
    /** Account ids in ascending order. An empty page is the last. */
    | { readonly kind: 'page'; readonly after: string | null };
  notice: never;
  answers: {
    add: Record<string, never>;
    remove: Record<string, never>;
    has: boolean;
    page: readonly string[];
  };
}

export const sharedDirectory = defineActor<SharedDirectoryProtocol>('shared-directory').ref('cluster');
