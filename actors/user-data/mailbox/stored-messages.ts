/**
 * Lists the messages of all folders and the kept ones, for a reader that must miss none while the owner moves or deletes them.
 *
 * A changed message moves to the end of the feed, and a deleted one to the end of the kept rows. Both are read in one view, so the
 * list is complete once both are exhausted. A message can appear more than once. A discarded message that has a preserved copy is
 * left to the list of those.
 */
import type { View } from '../../../runtime/actor/actor.ts';
import { tryLater } from '../../../runtime/base/errors.ts';
import { skipIfCold } from '../../../runtime/store/cold-reads.ts';
import { rowsAsked } from './bulk.ts';
import { fullNameOf } from './folder-names.ts';
import { hasHiddenCopy } from './preserved.ts';
import type { FolderId, MailboxAnswers, MailboxQuery, StoredMessage } from './protocol.ts';
import {
  type FeedRow,
  feedKey,
  folderKey,
  type FolderRow,
  type HeadRow,
  headKey,
  keptIdOf,
  keptKey,
  type KeptRow,
  messageKey,
  messageOf,
  type MessageRow,
  removalKey,
  sweepKey,
  type SweepRow,
} from './rows.ts';

/** A folder name can take 100 reads. */
const messagesMax = 50;

export function storedMessages(
  view: View,
  { since, keptAfter, limit: asked }: MailboxQuery & { readonly kind: 'storedMessages' },
): MailboxAnswers['storedMessages'] {
  requireSettled(view);
  const limit = Math.min(messagesMax, rowsAsked(asked));
  const folders = new Map<FolderId, Pick<StoredMessage, 'folderName' | 'specialUse'>>();
  const feed = view.range<FeedRow>({ prefix: ['c'], from: feedKey(since), limit });
  const live = feed.flatMap(({ value: [folderId, uid] }): StoredMessage[] => {
    const row = skipIfCold(() => view.get<MessageRow>(messageKey(folderId, uid)));
    if (row === undefined) return [];
    if (!folders.has(folderId)) folders.set(folderId, folderFacts(view, folderId));
    return [{ ...folders.get(folderId)!, deletedMs: null, message: messageOf(folderId, uid, row) }];
  });
  const left = limit - feed.length;
  const rows = left === 0 ? [] : view.range<KeptRow>({ prefix: ['k'], from: keptKey(keptAfter), limit: left });
  const unpreserved = rows.filter(({ value }) => !hasHiddenCopy(view, value));
  const kept = unpreserved.map(({ key, value: { folderName, specialUse, message } }): StoredMessage => {
    const [deletedMs, folderId, uid] = keptIdOf(key);
    return { folderName, specialUse, deletedMs, message: messageOf(folderId, uid, message) };
  });
  const next = {
    since: Number(feed.at(-1)?.key[1] ?? since),
    keptAfter: rows.length === 0 ? keptAfter : keptIdOf(rows.at(-1)!.key),
  };
  return { messages: [...live, ...kept], next: rows.length < left ? null : next };
}

export function folderFacts(view: View, folderId: FolderId): Pick<StoredMessage, 'folderName' | 'specialUse'> {
  const row = view.get<FolderRow>(folderKey(folderId))!;
  const swept = view.get<SweepRow>(sweepKey(folderId));
  return { folderName: typeof swept === 'string' ? swept : fullNameOf(view, row), specialUse: row.specialUse };
}

/** A purge removes the feed before it preserves the messages. */
function requireSettled(view: View): void {
  if (view.get<HeadRow>(headKey)?.isPurging !== true || view.get(removalKey) !== undefined) return;
  if (['c', 'k', 'm'].every((prefix) => view.range({ prefix: [prefix], limit: 1 }).length === 0)) return;
  throw tryLater('mailboxBeingRemoved', {
    problem: 'A mailbox is being removed, so its mail cannot be listed.',
    fix: 'try again when the removal has finished.',
  });
}
