/** Connects the restore of a store with the mail actors and the replicated log. */
import { restoreAccount } from '../../actors/account/restore.ts';
import { queueRestore } from '../../actors/delivery-domain/restore.ts';
import { eventLogRestore } from '../../actors/event-log/restore.ts';
import type { MailboxOwner } from '../../actors/mailbox/restore-rebuild.ts';
import { mailboxRestore } from '../../actors/mailbox/restore.ts';
import { scheduledMailRestore } from '../../actors/scheduled-mail/restore.ts';
import { signInRestore } from '../../actors/sign-in/restore.ts';
import { spoolRestore } from '../../actors/spool/restore.ts';
import { restoredLogRows } from '../../cluster/replication/recovery/restored-logs.ts';
import type { ActorRestore, RestoredActor } from '../backup/restore/protocol.ts';
import { type RestoredStore, restoreStore, type StoreRestore } from '../backup/restore/restore-store.ts';
import { kinds } from './kinds.ts';

/** Fills an empty store. A node that starts on it as a founder serves the backup as a cluster of one. */
export function restoreMailStore(restore: StoreRestore): Promise<RestoredStore> {
  const owners = new Map<string, MailboxOwner>();
  const noteOwner = (actor: RestoredActor): void => {
    const account = restoreAccount(actor);
    if (account !== null) owners.set(account.mailboxId, account);
  };
  const steps = new Map<string, ActorRestore>([
    ['account', { actor: noteOwner }],
    ['mailbox', mailboxRestore((mailboxId) => owners.get(mailboxId))],
    ['delivery-domain', queueRestore],
    ['scheduled-mail', scheduledMailRestore],
    ['spool', spoolRestore],
    ['sign-in', signInRestore],
    ['event-log', eventLogRestore],
  ]);
  return restoreStore(restore, { kinds, steps, logStart: restoredLogRows });
}
