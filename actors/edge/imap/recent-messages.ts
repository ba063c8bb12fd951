/**
 * \Recent for IMAP4rev1 clients (RFC 3501 §2.3.2, §7.3.2). IMAP4rev2 has no such flag, and its sessions claim no message.
 *
 * The flag is advisory. If the mailbox does not answer, for example because an older node leads it, no message becomes recent
 * and the command continues.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import { type FolderId, mailboxes, type Uid } from '../../user-data/mailbox/protocol.ts';
import type { Dialogue, Selection } from './dialogue.ts';

/** Short, because a client waits for new mail behind this request. */
const timeoutMs = 2_000;

/**
 * Decides which of the messages that this session has just learned of are recent. EXAMINE claims none (RFC 3501 §6.3.2).
 * @returns the number of recent messages in the session
 */
export async function updateRecent(dialogue: Dialogue, { folder, isReadOnly }: Selection): Promise<number> {
  const uid = folder.undecidedRecentUid;
  if (uid !== null) {
    const claimed = await claimedUid(dialogue, folder, isReadOnly ? null : uid);
    folder.decideRecent(claimed, uid, !isReadOnly);
  }
  return folder.recentCount;
}

/**
 * The highest UID that was claimed before this call; null if the mailbox does not answer.
 * @param claimThrough also claims all messages up to this UID
 */
export async function claimedUid(
  dialogue: Dialogue,
  { mailboxId, folderId }: { readonly mailboxId: string; readonly folderId: FolderId },
  claimThrough: Uid | null,
): Promise<Uid | null> {
  const { core } = dialogue.edge;
  const ref = mailboxes.ref(mailboxId);
  const options = { ...dialogue.options, timeoutMs };
  try {
    const answer = await (claimThrough === null
      ? core.query(ref, { kind: 'recentBoundary', folderId }, options)
      : core.ask(ref, { kind: 'claimRecent', folderId, uid: claimThrough }, options));
    return answer.claimedUid;
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return null;
  }
}
