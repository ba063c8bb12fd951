/** The list of the removed mailboxes that are not erased yet. It is only an index, and needs the level 0.3.0. */
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';

export interface RemovedEntry {
  /** The primary address at the removal. */
  readonly address: string;
  readonly mailboxId: string;
}

interface Change extends RemovedEntry {
  readonly kind: 'add' | 'remove';
}

/** Selects by an address, or else by a domain. Without either, it selects all. */
export interface RemovedScope {
  readonly address?: string | null;
  readonly domain?: string | null;
}

export interface RemovedMailboxesProtocol {
  command: Change;
  query: RemovedScope & { readonly kind: 'page'; readonly after: RemovedEntry | null };
  notice: Change;
  answers: {
    add: Record<string, never>;
    remove: Record<string, never>;
    page: { readonly entries: readonly RemovedEntry[]; readonly next: RemovedEntry | null };
  };
}

export const removedMailboxes: ActorRef<RemovedMailboxesProtocol> =
  defineActor<RemovedMailboxesProtocol>('removed-mailboxes').ref('all');
