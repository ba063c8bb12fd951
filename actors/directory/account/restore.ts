/** Reads an account that was restored from a backup, so that the restore can name the owner of a mailbox. */
import type { RestoredActor } from '../../../runtime/backup/restore/protocol.ts';
import { accountKey } from './account.ts';
import type { AccountFacts } from './protocol.ts';

/** Returns null if the account does not exist. */
export function restoreAccount(actor: RestoredActor): Pick<AccountFacts, 'accountId' | 'address' | 'mailboxId'> | null {
  const row = actor.get<Pick<AccountFacts, 'address' | 'mailboxId'>>(accountKey);
  if (row === undefined) return null;
  const { address, mailboxId } = row;
  if (actor.isInGap) actor.lost({ kind: 'account', address, text: `${address}: passwords or tokens may be lost.` });
  return { accountId: actor.key, address, mailboxId };
}
