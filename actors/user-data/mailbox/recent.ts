/**
 * \Recent (RFC 3501 §2.3.2): a message is recent in the first read-write IMAP4rev1 session that learns of it.
 *
 * One row per folder holds the highest UID that a session has claimed. The flag itself is session state and is not stored.
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { openMailbox } from './open-mailbox.ts';
import type { MailboxCommand, MailboxQuery, RecentBoundary, Uid } from './protocol.ts';
import { recentKey } from './rows.ts';

export function recentBoundary(view: View, { folderId }: Pick<RecentQuery, 'folderId'>): RecentBoundary {
  return { claimedUid: view.get<Uid>(recentKey(folderId)) ?? 0 };
}

type RecentQuery = MailboxQuery & { readonly kind: 'recentBoundary' };

export function claimRecent(turn: Turn, command: MailboxCommand & { readonly kind: 'claimRecent' }): RecentBoundary {
  const folder = openMailbox(turn).folder(command.folderId);
  const before = recentBoundary(turn, command);
  const uid = Math.min(command.uid, folder.row.uidNext - 1);
  if (uid > before.claimedUid) turn.put(recentKey(folder.id), uid);
  return before;
}
