/** Finds the account of a `mailbox restore` in the backup and in the cluster, and creates it again if it was removed. */
import type { BackupReader } from '../../../../runtime/backup/repository/protocol.ts';
import { OperationError, refused } from '../../../../runtime/base/errors.ts';
import type { Cli } from '../../../../runtime/cli/cli-row.ts';
import { formatPlural, formatTime } from '../../../../runtime/cli/units.ts';
import { describeForward } from '../../account/account-set.ts';
import { addressTaken, notAMailbox } from '../../codes.ts';
import {
  type BackedUpAccount,
  type BackedUpMailbox,
  readAccount,
  readAddress,
  wasRelayed,
  readMailbox,
} from './backed-up-mailbox.ts';
import { mailboxOwner, mailboxRestoreAccount } from './restore-admin.ts';

/** `replaced`: the account was removed, and its address belongs to an account that was created since. */
export type AccountState = 'existing' | 'replaced' | 'recreated';

/**
 * Pairs accounts with different primary addresses only if one was renamed to the other. Anything else would give one person's mail
 * to another.
 * @throws {OperationError} `notInBackup`, `addressReassigned`, `addressExists`, `notAMailbox`
 */
export async function findAccount(
  cli: Cli,
  reader: BackupReader,
  given: string,
): Promise<{ readonly account: BackedUpAccount; readonly state: AccountState }> {
  const now = await cli.node.call(mailboxOwner, { address: given });
  let target = await readAddress(reader, now.address);
  // An alias may be newer than the backup.
  if (target?.type !== 'mailbox' && now.account !== null) target = await readAddress(reader, now.account.address);
  if (target !== null && target.type !== 'mailbox') throw notAMailbox(now.address, target.targets);
  const found = target === null ? null : await readAccount(reader, target.accountId);
  const account = found === null ? null : { ...found, ...(target?.forward && { forward: target.forward }) };
  const renamed = await renamedSince(reader, now.account, account);
  if (renamed !== null) return { account: renamed, state: 'existing' };
  if (account === null) {
    // A backup of one node (`backup salvage`) can have the shard of the mailbox without those of its address and account.
    if (now.account !== null && (await readMailbox(reader, now.account.mailboxId)).folders.size > 0) {
      // Only a removed account is created from these.
      const unused = { displayName: '', enabled: true, savesSent: false, passwordHash: null, tokens: 0 };
      return { account: { ...now.account, ...unused }, state: 'existing' };
    }
    throw refused('notInBackup', {
      problem: `Backup ${reader.summary.id} of ${formatTime(reader.summary.startedMs)} has no mailbox for ${now.address}.`,
      fix: 'check the spelling, or choose an earlier backup with --backup; "ringpost backup list" shows them.',
    });
  }
  if (now.account !== null && now.account.address !== account.address) {
    const other = `to restore ${now.account.address}, name that address`;
    throw refused('addressReassigned', {
      problem: `${now.address} belongs to the account ${account.address} in the backup, and to ${now.account.address} now.`,
      fix:
        now.address === account.address
          ? `run "ringpost address remove ${now.address}" and repeat the command; ${other}.`
          : `to restore the account of the backup, name ${account.address}; ${other}.`,
    });
  }
  const primary = await cli.node.call(mailboxOwner, { address: account.address });
  if (!primary.isTaken) return { account, state: 'recreated' };
  if (primary.account?.address !== account.address) throw addressTaken(account.address);
  return { account, state: primary.account.mailboxId === account.mailboxId ? 'existing' : 'replaced' };
}

/**
 * Returns the backed-up account under its current address if it was renamed after the backup, and else null.
 * @param named the account that the given address has in the backup
 * @throws {OperationError} `addressReassigned` if the rename took over the address of another account of the backup
 */
async function renamedSince(
  reader: BackupReader,
  // A node of an earlier version does not report the id.
  now: { readonly address: string; readonly accountId?: string } | null,
  named: BackedUpAccount | null,
): Promise<BackedUpAccount | null> {
  if (now?.accountId === undefined) return null;
  const then = named?.accountId === now.accountId ? named : await readAccount(reader, now.accountId);
  if (then === null || then.address === now.address) return null;
  if (named === null || named === then) return { ...then, address: now.address };
  throw refused('addressReassigned', {
    problem: `That address belongs to the account ${named.address} in the backup, and now to the account that was ${then.address}.`,
    fix: `to restore the renamed account, name ${then.address}, which must be one of its addresses.`,
  });
}

export interface AccountOutcome {
  readonly state: AccountState;
  readonly aliasesRestored: readonly string[];
  /** Aliases that are taken or whose domain is gone, and forwards that kept a copy in the mailbox. */
  readonly addressesNotRestored: readonly string[];
  readonly tokensNotRestored: number;
}

export const untouchedAccount = (state: AccountState): AccountOutcome => ({
  state,
  aliasesRestored: [],
  addressesNotRestored: [],
  tokensNotRestored: 0,
});

export async function recreateAccount(
  cli: Cli,
  reader: BackupReader,
  { address, displayName, passwordHash, enabled, savesSent, forward, sendAs = [], mailboxId, tokens }: BackedUpAccount,
  { addresses, quotaBytes }: BackedUpMailbox,
  options: { readonly withoutDefaultFolders: boolean; readonly isDryRun: boolean },
): Promise<AccountOutcome> {
  const others = addresses.filter((one) => one !== address);
  const aliases: string[] = [];
  for (const other of others) {
    const target = await readAddress(reader, other).catch((error: unknown) => {
      // The address is then reported as not restored.
      if (error instanceof OperationError && error.code === 'backupDamaged') return null;
      throw error;
    });
    if (target?.type === 'mailbox' && target.mailboxId === mailboxId) aliases.push(other);
  }
  const account = { address, displayName, passwordHash, enabled, savesSent, quotaBytes, aliases };
  const isRelayed = await wasRelayed(reader, address, mailboxId).catch((error: unknown) => {
    // Damage to this one row must not prevent the restore. The mail is then delivered here.
    if (error instanceof OperationError && error.code === 'backupDamaged') return false;
    throw error;
  });
  // Left out when unused, because a node of an earlier version rejects them.
  const newer = {
    ...(forward && { forward }),
    ...(sendAs.length === 0 ? {} : { sendAs }),
    ...(isRelayed && { isRelayed }),
  };
  const { aliases: aliasesRestored } = await cli.node.call(mailboxRestoreAccount, { ...account, ...newer, ...options });
  const addressesNotRestored = others.filter((one) => !aliasesRestored.includes(one));
  return { state: 'recreated', aliasesRestored, addressesNotRestored, tokensNotRestored: tokens };
}

export function describeAccount(account: BackedUpAccount, outcome: AccountOutcome, isDryRun: boolean): string[] {
  const { address, enabled, passwordHash, forward, sendAs = [] } = account;
  const { state, aliasesRestored, addressesNotRestored, tokensNotRestored } = outcome;
  if (state === 'existing') return [];
  if (state === 'replaced') {
    return [`The current account ${address} is newer than this backup. It keeps its password and aliases.`];
  }
  const password = passwordHash === null ? 'without a password' : 'with the password that it had in the backup';
  const lines = [`${isDryRun ? 'Would recreate' : 'Recreated'} the account ${address} ${password}.`];
  if (!enabled)
    lines.push(`It is disabled, as in the backup. To allow logins, run "ringpost account enable ${address}".`);
  if (forward !== undefined) lines.push(describeForward(address, forward));
  if (sendAs.length > 0) lines.push(`It may also send as ${sendAs.join(', ')}.`);
  if (aliasesRestored.length > 0) lines.push(`Aliases: ${aliasesRestored.join(', ')}.`);
  if (addressesNotRestored.length > 0) {
    lines.push(`Addresses not restored: ${addressesNotRestored.join(', ')}. Check them with "ringpost address list".`);
  }
  if (tokensNotRestored > 0) {
    lines.push(
      `${formatPlural(tokensNotRestored, 'token')} not restored, because removing an account revokes its tokens. Run "ringpost token create" for new ones.`,
    );
  }
  return lines;
}
