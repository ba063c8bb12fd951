/**
 * Creates and removes an account across four actors: the domain's address list, the mailbox, the account and the address.
 *
 * Either operation can be interrupted after any step; repeating it finishes it. Of two concurrent creations of one address
 * exactly one succeeds, and its password applies.
 *
 *      add:     reserve (assigns the ids) > mailbox > account > CLAIM the address > password, if the account was left over
 *      remove:  disable > release addresses, end kept copies > purge mailbox > remove account > FORGET the reservation
 *
 * Mail arrives from the claim on, so the claim is what makes an account exist. The reservation is forgotten last, because only it
 * holds the ids of what remains to be removed. A disabled account without a claim indicates an interrupted removal.
 *
 * A promotion may lose any of the four actors. Creation then restores what is missing, account and password first, as long as the
 * list or the address holds the ids. A disabled account that lost its address looks like an interrupted removal, and a new owner of
 * the address must not get the old owner's mail, so the operator must decide with `--keep-mail`.
 */
import { type Credential, accounts, renameUnfinished, hasOwnCost } from '../../directory/account/protocol.ts';
import { type AccountForward, addresses, onwardTargets } from '../../directory/address/protocol.ts';
import { type DomainAddress, localDomains } from '../../directory/local-domain/protocol.ts';
import { type Address, parseAddress } from '../../mail/address.ts';
import { FeatureCheck } from '../../../runtime/node/feature-check.ts';
import { accessControlFeature } from '../../directory/operators/protocol.ts';
import { dropSuppressionList } from '../../tracking/client/suppression-list.ts';
import { removeWebhooksOf } from '../../tracking/webhooks/manage.ts';
import { senders } from '../../tracking/senders/protocol.ts';
import { sesResources } from '../../tracking/ses-resources/protocol.ts';
import { signInOf } from '../../directory/sign-in/protocol.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import { mapBounded } from '../map-bounded.ts';
import { accountExists, addressTaken, noSuchAccount, notAccountAddress, removalUnfinished } from '../codes.ts';
import { ask, query, domainPolicy, allDomains, findEntry, targetOf } from '../directory.ts';
import type { AdminContext } from '../admin-context.ts';
import { type RelayMark, relayMarkOfNew } from '../domain/relayed-accounts.ts';
import { changeGrantsOf } from './account-send-as.ts';
import { addressesAtOnceMax, type ScannedAddress, scanAddresses } from './address-scan.ts';

export interface NewAccount {
  readonly address: Address;
  readonly displayName: string;
  /** Null for an account that cannot log in yet. */
  readonly passwordHash: string | null;
  /** True if the hash was not made by this command, but read from a file or a backup. */
  readonly isHashImported?: boolean;
  readonly mustChange?: boolean;
  /** 0: no limit. */
  readonly quotaBytes: number;
  readonly forward?: AccountForward | undefined;
  /** Overrides where the domain sends the mail of new accounts. */
  readonly relayMark?: RelayMark;
  /** What looks like the rest of a removal is taken over with its mail, and stays disabled. */
  readonly keepsOldMail?: boolean;
  /** Further steps that must be complete before the account exists. They are repeated after an interruption. */
  readonly beforeClaim?: (made: MadeAccount) => Promise<void>;
}

export interface MadeAccount {
  readonly address: string;
  readonly accountId: string;
  readonly mailboxId: string;
}

/** For a mailbox of a million messages. Whoever asks waits for 300 s. */
const purgeMsMax = 240_000;

export const passwordCredential = (hash: string, mustChange = false): Omit<Credential, 'id' | 'createdMs'> => ({
  kind: 'password',
  label: 'password',
  scopes: ['all'],
  hash,
  expiresMs: null,
  ...(mustChange && { mustChange }),
});

/**
 * The domain must exist (`requireDomain`).
 * @throws {OperationError} `accountExists`, `addressExists`, `removalUnfinished`
 */
export async function addAccount(context: AdminContext, account: NewAccount): Promise<MadeAccount> {
  const { normalised: address, domain } = account.address;
  const there = await targetOf(context, account.address);
  if (there !== null && (there.type !== 'mailbox' || !there.primary)) throw addressTaken(address);
  const known = there === null ? {} : { ids: { accountId: there.accountId, mailboxId: there.mailboxId } };
  const reserve = { kind: 'reserve', address, type: 'account', ...known } as const;
  const { entry, isNew } = await ask(context, localDomains.ref(domain), reserve);
  if (entry.type !== 'account' || entry.accountId === null || entry.mailboxId === null) throw addressTaken(address);
  const { accountId, mailboxId } = entry;
  const isRepairing = there?.accountId === accountId && (await hasLostPart(context, account.address, there));
  if (!isRepairing && (!isNew || there !== null)) await refuseUnlessUnfinished(context, account, accountId);

  const { passwordHash, displayName } = account;
  const isImported = account.isHashImported === true && passwordHash !== null && !hasOwnCost(passwordHash);
  const credential =
    passwordHash === null
      ? null
      : { ...passwordCredential(passwordHash, account.mustChange), ...(isImported ? { isImported } : {}) };
  const create = { kind: 'create', address, mailboxId, displayName, credential } as const;
  const setPassword = async (): Promise<void> => {
    if (credential === null) return;
    await ask(context, accounts.ref(accountId), { kind: 'addCredential', credential, replaceKind: true });
  };
  // First, since only what is missing tells a repetition that there is something to finish.
  if (isRepairing && !(await ask(context, accounts.ref(accountId), create)).created) await setPassword();
  const box = await ask(context, mailboxes.ref(mailboxId), {
    kind: 'create',
    accountId,
    quotaBytes: account.quotaBytes,
    address,
  });
  const { created } = await ask(context, accounts.ref(accountId), create);
  await account.beforeClaim?.({ address, accountId, mailboxId });
  const forward = there === null ? account.forward : there.forward;
  const target = { type: 'mailbox', mailboxId, accountId, primary: true, ...(forward && { forward }) } as const;
  const relayMark = account.relayMark ?? (await relayMarkOfNew(context, account.address));
  const claim = await ask(context, addresses.ref(address), { kind: 'claim', target, ...relayMark });
  // Somebody else finished it meanwhile, and that one's password holds.
  if (!claim.created && !isRepairing) throw accountExists(address);
  // The account is a rest of an interrupted addition, so it still has that one's password.
  if (!created && !isRepairing) await setPassword();
  // A mailbox that was there may be full, and an address hears of that only once it leads there.
  if (!box.created && claim.created) await ask(context, mailboxes.ref(mailboxId), { kind: 'addAddress', address });
  return { address, accountId, mailboxId };
}

async function hasLostPart(
  context: AdminContext,
  address: Address,
  ids: Omit<MadeAccount, 'address'>,
): Promise<boolean> {
  const facts = await query(context, accounts.ref(ids.accountId), { kind: 'facts' });
  const summary = await query(context, mailboxes.ref(ids.mailboxId), { kind: 'summary' });
  // The address once more: a removal that took them meanwhile has released it first.
  return !(facts.exists && summary.exists) && (await targetOf(context, address)) !== null;
}

async function refuseUnlessUnfinished(context: AdminContext, account: NewAccount, accountId: string): Promise<void> {
  const { address, keepsOldMail = false } = account;
  if ((await targetOf(context, address)) !== null) throw accountExists(address.normalised);
  const facts = await query(context, accounts.ref(accountId), { kind: 'facts' });
  if (facts.exists && !facts.enabled && !keepsOldMail) throw removalUnfinished(address.normalised);
}

export interface RemovedAccount {
  readonly address: string;
  readonly removedMessages: number;
  readonly releasedAddresses: readonly string[];
  /** Aliases and forwards that still name one of the released addresses: mail to them now has one target less. */
  readonly danglingAliases: readonly string[];
  /** Domains whose catch-all or postmaster still is one of them. */
  readonly danglingDomains: readonly string[];
}

/** @throws {OperationError} `noSuchAccount`, `renameUnfinished`, `isAccountAddress` when it is a further address of an account */
export async function removeAccount(context: AdminContext, text: string): Promise<RemovedAccount> {
  const address = parseAddress(text);
  const entry = await findEntry(context, address);
  if (entry?.accountId == null || entry.mailboxId === null) throw noSuchAccount(address.normalised);
  if (entry.type !== 'account') throw notAccountAddress(address.normalised);
  const { accountId, mailboxId } = entry;

  const facts = await query(context, accounts.ref(accountId), { kind: 'facts' });
  if (facts.renamedFrom !== undefined) throw renameUnfinished(facts.renamedFrom, facts.address);
  if (facts.exists) await ask(context, accounts.ref(accountId), { kind: 'setEnabled', enabled: false });
  const scanned = await scanAddresses(context);
  const { further, strays, keeping, danglingAliases } = addressesThatLeadTo(scanned, mailboxId, address.normalised);
  const releasedAddresses = [address, ...further].map((one) => one.normalised);
  // A permission must not pass to the next owner of an address.
  await changeGrantsOf(context, scanned, releasedAddresses, { grant: [], revoke: releasedAddresses });
  for (const one of further) {
    await ask(context, addresses.ref(one.normalised), { kind: 'release' });
    await ask(context, localDomains.ref(one.domain), { kind: 'forget', address: one.normalised });
  }
  for (const stray of strays) await forgetStray(context, stray);
  for (const { address: one, target } of keeping) {
    const without = { kind: 'retarget', target: { ...target, keepIn: null } } as const;
    await ask(context, addresses.ref(one.normalised), without);
  }
  await ask(context, addresses.ref(address.normalised), { kind: 'release' });
  const summary = await query(context, mailboxes.ref(mailboxId), { kind: 'summary' });
  const purge = summary.exists
    ? await ask(context, mailboxes.ref(mailboxId), { kind: 'purge' }, purgeMsMax)
    : { removed: 0 };
  if (facts.exists) await ask(context, accounts.ref(accountId), { kind: 'remove' });
  if (await new FeatureCheck(context.core, context.clock, accessControlFeature).isOn()) {
    await ask(context, signInOf({ realm: 'account', id: accountId }), { kind: 'erase' });
  }
  if (await new FeatureCheck(context.core, context.clock, 'sendingAtScale').isOn()) {
    await ask(context, sesResources.ref(accountId), { kind: 'erase' });
    await dropSuppressionList(context.core, accountId, { principal: context.principal });
    await removeWebhooksOf(context, { accountId });
    // A pause never expires, and would keep its alert firing.
    await ask(context, senders, { kind: 'resume', sender: accountId });
  }
  const danglingDomains = await domainsThatName(context, releasedAddresses, address);
  await ask(context, localDomains.ref(address.domain), { kind: 'forget', address: address.normalised });
  return {
    address: address.normalised,
    removedMessages: purge.removed,
    releasedAddresses,
    danglingAliases,
    danglingDomains,
  };
}

/** @param primary where it is postmaster of its own domain, that finds another one by itself */
async function domainsThatName(
  context: AdminContext,
  gone: readonly string[],
  primary: Address,
): Promise<readonly string[]> {
  const named = await mapBounded(await allDomains(context), addressesAtOnceMax, async (domain) => {
    const { catchAll = null, postmaster = null } = (await domainPolicy(context, domain)) ?? {};
    const isReassigned = domain === primary.domain && postmaster === primary.normalised;
    return gone.some((one) => one === catchAll || (one === postmaster && !isReassigned)) ? [domain] : [];
  });
  return named.flat();
}

/**
 * Takes an entry out of its domain's list that leads nowhere. An addition that is under way looks the same until its claim: so
 * nothing is released here, and what was claimed meanwhile is in the list afterwards. One that claims later enters itself again.
 */
async function forgetStray(context: AdminContext, { address: text, type }: DomainAddress): Promise<void> {
  const address = parseAddress(text);
  if ((await targetOf(context, address)) !== null) return;
  const domain = localDomains.ref(address.domain);
  await ask(context, domain, { kind: 'forget', address: address.normalised });
  if ((await targetOf(context, address)) !== null) await ask(context, domain, { kind: 'reserve', address: text, type });
}

/** `strays` are entries without a target, left by an interrupted removal of this account or of an address. */
function addressesThatLeadTo(scanned: readonly ScannedAddress[], mailboxId: string, primary: string) {
  const targets = scanned.filter(({ entry }) => entry.type !== 'account');
  const further = targets
    .filter(({ target }) => target?.type === 'mailbox' && target.mailboxId === mailboxId)
    .map(({ address }) => address);
  const strays = targets.filter(({ target }) => target === null).map(({ entry }) => entry);
  const gone = new Set([primary, ...further.map((address) => address.normalised)]);
  const danglingAliases = scanned
    .filter(
      ({ address, target }) => !gone.has(address.normalised) && onwardTargets(target).some((one) => gone.has(one)),
    )
    .map(({ address }) => address.normalised);
  // Forwards that keep a copy there: they go on without it.
  const keeping = targets.flatMap(({ address, target }) =>
    target?.type === 'forward' && target.keepIn === mailboxId ? [{ address, target }] : [],
  );
  return { further, strays, keeping, danglingAliases };
}
