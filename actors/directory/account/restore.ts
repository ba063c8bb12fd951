/** Reads an account that was restored from a backup, so that the restore can name the owner of a mailbox. */
import type { ActorRestore } from '../../../runtime/backup/restore/protocol.ts';
import { accountKey } from './account.ts';
import type { AccountFacts } from './protocol.ts';

/** @param owners receives each account under the id of its mailbox */
export function accountRestore(owners: Map<string, Pick<AccountFacts, 'accountId' | 'address'>>): ActorRestore {
  return {
    actor(actor) {
      const row = actor.get<Pick<AccountFacts, 'address' | 'mailboxId'>>(accountKey);
      if (row === undefined) return;
      const { address, mailboxId } = row;
      if (actor.isInGap) actor.lost({ kind: 'account', address, text: `${address}: passwords or tokens may be lost.` });
      owners.set(mailboxId, { accountId: actor.key, address });
    },
  };
}
