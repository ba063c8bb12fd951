/**
 * The change feed for mailbox mirrors: in columns, with flags, and in pages that keep each turn short.
 *
 * A new mirror knows no messages and needs no older tombstones. It sends `removedSince` as null for the first page, and
 * afterwards as the mailbox's position at that page.
 */
import type { View } from '../../../runtime/actor/actor.ts';
import { rowsAsked } from './bulk.ts';
import { indexBlocks } from './index-queries.ts';
import type { FeedPage, MailboxAnswers, MailboxQuery, ModSeq, Uid } from './protocol.ts';
import { folderOf } from './queries.ts';
import {
  type FeedRow,
  feedKey,
  type HeadRow,
  headKey,
  type MessageRow,
  messageKey,
  type TombstoneRow,
  tombstoneKey,
} from './rows.ts';

type Query<Kind> = MailboxQuery & { readonly kind: Kind };

/** More than this and it is cheaper to say which messages there are not. */
const vanishedMax = 2_000;

export function feed(view: View, query: Query<'feed'>): FeedPage {
  const head = view.get<HeadRow>(headKey);
  if (query.withBlocks !== true || head === undefined || head.isPurging) return changesOf(view, head, query);
  if (query.removedSince === null && head.messages >= rowsAsked(query.limit)) {
    const blocks = indexBlocks(view, { kind: 'indexBlocks', limit: query.limit });
    if (blocks.blocks.length > 0) return { ...new Columns().end(head.modSeq, 0, true, null), blocks };
  }
  return { ...changesOf(view, head, query), messages: head.messages };
}

function changesOf(view: View, head: HeadRow | undefined, query: Query<'feed'>): FeedPage {
  const page = new Columns();
  const { since, removedSince } = query;
  if (head === undefined || head.isPurging) return page.end(0, null, since === 0, null);
  const { recoveredModSeq } = head;
  const found = query.folder === null ? null : folderOf(view, query.folder);
  const folder = found === null || recoveredModSeq === undefined ? found : { ...found, recoveredModSeq };
  if (since === head.modSeq) return page.end(head.modSeq, null, true, folder);
  if (since > head.modSeq && removedSince === null) return page.end(head.modSeq, null, true, folder);

  const limit = rowsAsked(query.limit);
  const live = view.range<FeedRow>({ prefix: ['c'], from: feedKey(since), limit });
  const gone =
    removedSince === null ? [] : view.range<TombstoneRow>({ prefix: ['g'], from: tombstoneKey(removedSince), limit });
  // Each list is whole up to its own last row; merged and cut, so is the first `limit` of both.
  let [atLive, atGone] = [0, 0];
  while (page.modSeqs.length < limit && (atLive < live.length || atGone < gone.length)) {
    const change = live[atLive];
    const removal = gone[atGone];
    const changed = change === undefined ? Number.POSITIVE_INFINITY : Number(change.key[1]);
    const removed = removal === undefined ? Number.POSITIVE_INFINITY : Number(removal.key[1]);
    if (changed < removed) {
      const [folderId, uid, , flags] = change!.value;
      page.add(folderId, uid, changed, flags ?? view.get<MessageRow>(messageKey(folderId, uid))!.flags);
      atLive++;
    } else {
      page.add(removal!.value[0], removal!.value[1], removed, null);
      atGone++;
    }
  }
  const isAll = live.length < limit && gone.length < limit && atLive === live.length && atGone === gone.length;
  // A MODSEQ that was never given out: the mailbox has lost its end to an unsafe recovery.
  const isKnown = since <= head.modSeq;
  const isComplete = removedSince === null || (isKnown && removedSince >= head.forgottenModSeq);
  return page.end(head.modSeq, isAll ? null : page.modSeqs.at(-1)!, isComplete, folder);
}

export function vanished(view: View, { folderId, since }: Query<'vanished'>): MailboxAnswers['vanished'] {
  const head = view.get<HeadRow>(headKey);
  if (head === undefined || since < head.forgottenModSeq) return null;
  const gone = view.range<TombstoneRow>({ prefix: ['g'], from: tombstoneKey(since), limit: vanishedMax });
  if (gone.length === vanishedMax) return null;
  return gone.flatMap(({ value }): Uid[] => (value[0] === folderId ? [value[1]] : [])).sort((a, b) => a - b);
}

class Columns {
  readonly folderIds: number[] = [];
  readonly uids: Uid[] = [];
  readonly modSeqs: ModSeq[] = [];
  readonly flags: number[] = [];
  readonly #flagSets: (readonly string[])[] = [];
  readonly #known = new Map<string, number>();

  /** @param flags null: the message is gone */
  add(folderId: number, uid: Uid, modSeq: ModSeq, flags: readonly string[] | null): void {
    this.folderIds.push(folderId);
    this.uids.push(uid);
    this.modSeqs.push(modSeq);
    this.flags.push(flags === null ? -1 : this.#indexOf(flags));
  }

  end(highestModSeq: ModSeq, next: ModSeq | null, isComplete: boolean, folder: FeedPage['folder']): FeedPage {
    const { folderIds, uids, modSeqs, flags } = this;
    return { folderIds, uids, modSeqs, flags, flagSets: this.#flagSets, highestModSeq, next, isComplete, folder };
  }

  #indexOf(flags: readonly string[]): number {
    // No flag has a blank.
    const name = flags.join(' ');
    const known = this.#known.get(name);
    if (known !== undefined) return known;
    this.#known.set(name, this.#flagSets.length);
    return this.#flagSets.push(flags) - 1;
  }
}
