/** Stores the structures that IMAP has computed for rows of earlier releases. No message changes, so neither does the feed. */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { skipIfCold } from '../../../runtime/store/cold-reads.ts';
import { openMailbox } from './open-mailbox.ts';
import type { MailboxCommand } from './protocol.ts';
import { type MessageRow, messageKey } from './rows.ts';

export function putStructures(
  turn: Turn,
  { folderId, uids, structures }: MailboxCommand & { readonly kind: 'putStructures' },
): null {
  openMailbox(turn).folder(folderId);
  for (const [at, uid] of uids.entries()) {
    const [hash, structure] = structures[at]!;
    const row = skipIfCold(() => turn.get<MessageRow>(messageKey(folderId, uid)));
    // A shorter one would lack the header fields that another session has stored meanwhile.
    if (row?.body.hash === hash && structure.length > (row.structure?.length ?? 0))
      turn.put(messageKey(folderId, uid), { ...row, structure });
  }
  return null;
}
