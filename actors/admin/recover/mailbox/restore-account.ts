/** Finds the account of a `mailbox restore` in the backup and in the cluster, and creates it again if it was removed. */
import type { BackupReader } from '../../../../runtime/backup/repository/protocol.ts';
import { OperationError, refused } from '../../../../runtime/base/errors.ts';
import type { Cli } from '../../../../runtime/cli/cli-row.ts';
import { formatTime } from '../../../../runtime/cli/units.ts';
import { domainOfAddress } from '../../../mail/address.ts';
import { describeForward } from '../../accounts/account/account-set.ts';
import { addressTaken, notAMailbox } from '../../../operations/calls/codes.ts';
import type { HoldingOutcome } from '../../../people/life-cycle/walk-back.ts';
import {
  type BackedUpAccount,
  type BackedUpMailbox,
  readAccount,
  readAddress,
  wasRelayed,
  wasShared,
  readMailbox,
} from '../../../people/recovery/backed-up-mailbox.ts';
import { mailboxOwner, mailboxRestoreAccount, mailboxRestoreBegin } from './restore-admin.ts';
import { describeHoldings, type RestoredHoldings, restoreHoldings } from './restore-holdings.ts';

/** `replaced`: the account was removed, and its address belongs to an account that was created since. */
export type AccountState = 'existing' | 'replaced' | 'recreated';

/**
 * Pairs accounts with different primary addresses only if one was renamed to the other. Anything else would give one person's mail
 * to another.
 * @param isSameOwner the operator confirms that an account or a domain that was added again has the same owner
 * @throws {OperationError} `notInBackup`, `addressReassigned`, `addressExists`, `notAMailbox`, `featureOff`
 */
export async function findAccount(
  cli: Cli,
  reader: BackupReader,
  given: string,
  isSameOwner = false,
): Promise<{ readonly account: BackedUpAccount; readonly state: AccountState; readonly isSameMailbox: boolean }> {
  const now = await cli.node.call(mailboxOwner, { address: given });
  let target = await readAddress(reader, now.address);
  // An alias may be newer than the backup.
  if (target?.type !== 'mailbox' && now.account !== null) target = await readAddress(reader, now.account.address);
  const mailbox = target?.type === 'mailbox' ? target : null;
  const found = mailbox === null ? null : await readAccount(reader, mailbox.accountId);
  const account =
    found === null
      ? null
      : { ...found, ...(mailbox?.forward && !mailbox.forward.isPaused && { forward: mailbox.forward }) };
  const renamed = await renamedSince(reader, now.account, account);
  if (renamed !== null)
    return { account: renamed, state: 'existing', isSameMailbox: renamed.mailboxId === now.account?.mailboxId };
  if (target !== null && target.type !== 'mailbox') throw notAMailbox(now.address, target.targets);
  if (account === null) {
    // A backup of one node (`backup salvage`) can have the shard of the mailbox without those of its address and account.
    if (now.account !== null && (await readMailbox(reader, now.account.mailboxId)).folders.size > 0) {
      // Only a removed account is created from these.
      const unused = { displayName: '', enabled: true, savesSent: false, passwordHash: null, tokens: 0 };
      return { account: { ...now.account, ...unused }, state: 'existing', isSameMailbox: true };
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
  if (now.account?.mailboxId === account.mailboxId) return { account, state: 'existing', isSameMailbox: true };
  const primary = await cli.node
    .call(mailboxOwner, { address: account.address, formerAccountId: account.accountId })
    .catch(explainOlderNode);
  const isSameMailbox = primary.account?.mailboxId === account.mailboxId;
  if (!primary.isTaken && !isSameOwner && primary.domainRemovedMs > reader.summary.startedMs) {
    throw refused('addressReassigned', {
      problem: `The domain ${domainOfAddress(account.address)} was removed after the backup, so it may have another owner.`,
      fix: 'if its owner is the same, repeat the command with --same-owner.',
    });
  }
  if (!primary.isTaken) return { account, state: 'recreated', isSameMailbox };
  if (primary.account?.address !== account.address) throw addressTaken(account.address);
  if (primary.account.accountId === account.accountId) return { account, state: 'existing', isSameMailbox };
  if (isSameOwner) return { account, state: 'replaced', isSameMailbox };
  throw refused('addressReassigned', {
    problem: `The current account ${account.address} is not the one in the backup, so it may belong to another person.`,
    fix: 'if the same person owns both, repeat the command with --same-owner.',
  });
}

/** A node of an earlier version rejects `formerAccountId`. */
function explainOlderNode(error: unknown): never {
  if (!(error instanceof OperationError) || error.code !== 'badArguments') throw error;
  throw refused('featureOff', {
    problem: 'This command cannot restore a removed account through a node of an earlier version.',
    fix: 'run it against an upgraded node.',
  });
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

export interface AccountOutcome extends RestoredHoldings {
  readonly state: AccountState;
  /** Its targets follow the people whom the backup named. */
  readonly forward?: BackedUpAccount['forward'];
  /** For a recreated account. `leftOut` describes the ways out that stay off. */
  readonly enabled?: boolean;
  readonly leftOut?: readonly string[];
  readonly aliasesRestored: readonly string[];
  /** Aliases that are taken or whose domain is gone, and forwards that kept a copy in the mailbox. */
  readonly addressesNotRestored: readonly string[];
  readonly tokensNotRestored: number;
  /** Permissions for addresses and domains that have changed their owner, and those that were revoked. */
  readonly sendAsNotRestored: readonly string[];
}

export const untouchedAccount = (state: AccountState): AccountOutcome => ({
  state,
  aliasesRestored: [],
  addressesNotRestored: [],
  tokensNotRestored: 0,
  sendAsNotRestored: [],
  holdings: [],
  unchecked: [],
});

/** Damage to the row of one address must not prevent the restore. */
function ifDamaged(error: unknown): undefined {
  if (!(error instanceof OperationError) || error.code !== 'backupDamaged') throw error;
}

/** The unreadable rows may have held a second factor or unsubscribes. */
const lacksProtection = (holdings: readonly HoldingOutcome[]): boolean =>
  holdings.some(({ isLeftOut, damage }) => !isLeftOut && damage.length > 0);

export async function recreateAccount(
  cli: Cli,
  reader: BackupReader,
  backedUp: BackedUpAccount,
  { addresses, quotaBytes }: BackedUpMailbox,
  options: {
    readonly withoutDefaultFolders: boolean;
    readonly isDryRun: boolean;
    readonly showsProgress: boolean;
    readonly enables: boolean;
  },
): Promise<AccountOutcome> {
  const {
    address,
    accountId,
    mailboxId,
    displayName,
    passwordHash,
    mustChange,
    forward,
    sendAs: granted = [],
  } = backedUp;
  const { withoutDefaultFolders, isDryRun, showsProgress, enables } = options;
  const others = addresses.filter((one) => one !== address);
  const account = { address, accountId, displayName, passwordHash, mustChange, quotaBytes, isDryRun };
  const domains = [...new Set([...others, ...granted].map(domainOfAddress))];
  const plan = await cli.node.call(mailboxRestoreBegin, {
    ...account,
    mailboxId,
    domains,
    backedUpMs: reader.summary.startedMs,
  });
  const job = { address, accountId, isDryRun, showsProgress };
  const { holdings, unchecked } = await restoreHoldings(cli, reader, plan, job);
  const isInKeptDomain = (one: string): boolean => !plan.lostDomains.includes(domainOfAddress(one));
  const aliases: string[] = [];
  for (const other of others.filter(
    (one) => isInKeptDomain(one) || domainOfAddress(one) === domainOfAddress(address),
  )) {
    const target = await readAddress(reader, other).catch(ifDamaged);
    if (target?.type === 'mailbox' && target.mailboxId === mailboxId) aliases.push(other);
  }
  const sendAs: string[] = [];
  for (const sender of granted.filter(isInKeptDomain)) {
    if (plan.laterSendAs?.includes(sender) === false) continue;
    if (sender.startsWith('@') || (await hasSameOwner(cli, reader, sender))) sendAs.push(sender);
  }

  const hasNoLogin = passwordHash === null && (await wasShared(reader, accountId));
  // Without a second factor that was revoked since the backup, the password alone would open the account.
  const hasLostFactor = plan.holdings.some(
    ({ kind, group, isLeftOut }) =>
      group === 'in' && !isLeftOut && holdings.some((each) => each.kind === kind && each.isLeftOut),
  );
  const isUnchanged = plan.standing === 'justRemoved' && !hasLostFactor;
  const enabled = backedUp.enabled && !lacksProtection(holdings) && (enables || hasNoLogin || isUnchanged);
  // A node of an earlier version does not know `closesWaysOut`.
  const closing = plan.standing === undefined ? { forward: undefined } : { closesWaysOut: true };
  const {
    aliases: aliasesRestored,
    forward: restored = enables ? forward : undefined,
    leftOut = [],
  } = await cli.node.call(mailboxRestoreAccount, {
    ...account,
    enabled,
    savesSent: backedUp.savesSent,
    isRelayed: await wasRelayed(reader, address, mailboxId).catch(ifDamaged),
    aliases,
    forward,
    ...(!enables && closing),
    ...(sendAs.length > 0 && { sendAs }),
    withoutDefaultFolders,
    ...(plan.followsTargets && { backedUpMs: reader.summary.startedMs }),
  });
  return {
    state: 'recreated',
    enabled,
    leftOut,
    ...(restored && { forward: restored }),
    aliasesRestored,
    addressesNotRestored: others.filter((one) => !aliasesRestored.includes(one)),
    tokensNotRestored: backedUp.tokens,
    sendAsNotRestored: granted.filter((one) => !sendAs.includes(one)),
    holdings,
    unchecked,
  };
}

async function hasSameOwner(cli: Cli, reader: BackupReader, address: string): Promise<boolean> {
  const then = await readAddress(reader, address).catch(ifDamaged);
  const { isTaken, account } = await cli.node.call(mailboxOwner, { address });
  if (then === undefined || isTaken !== (then !== null)) return false;
  return account?.accountId === (then?.type === 'mailbox' ? then.accountId : undefined);
}

export function describeAccount(account: BackedUpAccount, outcome: AccountOutcome, isDryRun: boolean): string[] {
  const { address, enabled, passwordHash } = account;
  const { state, aliasesRestored, addressesNotRestored, sendAsNotRestored, holdings } = outcome;
  if (state === 'existing') return [];
  if (state === 'replaced') {
    return [
      `The current account ${address} gets the mail, and keeps its own password and settings.`,
      ...describeHoldings(outcome, isDryRun),
    ];
  }
  const password = passwordHash === null ? 'without a password' : 'with the password that it had in the backup';
  const lines = [`${isDryRun ? 'Would recreate' : 'Recreated'} the account ${address} ${password}.`];
  if (!enabled || lacksProtection(holdings)) {
    const reason = enabled ? 'because the backup is damaged' : 'as in the backup';
    lines.push(`It is disabled, ${reason}. To allow logins, run "ringpost account enable ${address}".`);
  } else if (outcome.enabled === false) {
    lines.push(
      'It is disabled, because its user may have left or its password may have been stolen since the backup.',
      `To allow logins, run "ringpost account enable ${address}". After a break-in, run "ringpost account secure ${address}" first.`,
    );
  } else if (passwordHash !== null) {
    lines.push(
      `${isDryRun ? 'It could' : 'It can'} log in again at once with that password. If its user has left, run "ringpost account disable ${address}".`,
    );
  }
  if (outcome.forward !== undefined) lines.push(describeForward(address, outcome.forward));
  lines.push(...(outcome.leftOut ?? []));
  const sendAs = account.sendAs?.filter((one) => !sendAsNotRestored.includes(one)) ?? [];
  if (sendAs.length > 0) lines.push(`It may also send as ${sendAs.join(', ')}.`);
  if (sendAsNotRestored.length > 0) {
    lines.push(
      `Send-as permissions not restored, because they were revoked or the owner has changed: ${sendAsNotRestored.join(', ')}.`,
    );
  }
  if (aliasesRestored.length > 0) lines.push(`Aliases: ${aliasesRestored.join(', ')}.`);
  if (addressesNotRestored.length > 0) {
    lines.push(`Addresses not restored: ${addressesNotRestored.join(', ')}. Check them with "ringpost address list".`);
  }
  lines.push(`Memberships of groups are not restored. To add one: ringpost group add-member GROUP ${address}`);
  return [...lines, ...describeHoldings(outcome, isDryRun)];
}
