/** Chooses the removed account that a request means, and decides whether it returns as a whole or gives its mail to a new one. */
import { type OperationError, refused } from '../../../runtime/base/errors.ts';
import { formatPlural, formatTime } from '../../../runtime/cli/units.ts';
import { requireFeature } from '../../../runtime/node/feature-check.ts';
import { accounts } from '../../directory/account/protocol.ts';
import { parseAddress } from '../../mail/address.ts';
import { mailboxes, type Removal } from '../../user-data/mailbox/protocol.ts';
import { DomainView } from '../../operations/calls/domain-view.ts';
import { holds } from '../access/roles.ts';
import { seesAddress } from '../../operations/calls/scope.ts';
import { clearAddressesOf, clearLeftover } from '../address/leftovers/repair.ts';
import { addressTaken, leftOverAccount } from '../../operations/calls/codes.ts';
import { ask, domainRemovals, query, requireDomain, targetOf } from '../../operations/calls/directory.ts';
import { walkHoldings } from '../life-cycle/walk.ts';
import { type Merged, mergeInto } from './merge.ts';
import { findRemoved } from '../../operations/calls/removed-mailboxes.ts';
import { reviveAccount } from './revive.ts';
import { readSaved } from '../account/saved-account.ts';
import type { Leased } from '../change/lease.ts';
import type { PeopleContext } from '../context.ts';

interface Request {
  readonly address: string;
  readonly mailboxId: string | null;
  readonly sameOwner: boolean;
  readonly enable: boolean;
}

export interface Undeleted extends Merged {
  readonly address: string;
  /** True if the mail was copied into an account that was added since. */
  readonly isMerged: boolean;
}

/** @throws {OperationError} `noRemovedAccount`, `ambiguousMailbox` */
export async function chosenRemoval(context: PeopleContext, request: Request): Promise<Removal> {
  await requireFeature(context, '0.3.0');

  const address = parseAddress(request.address).normalised;
  const found = (await findRemoved(context, { address })).filter(
    ({ mailboxId }) => (request.mailboxId ?? mailboxId) === mailboxId,
  );
  if (found.length === 1) return found[0]!;
  if (found.length === 0) {
    throw refused('noRemovedAccount', {
      problem: `No removed account with the primary address ${address} is kept.`,
      fix: `run "ringpost account undelete --list". For one that is erased, run "ringpost mailbox restore ${address} --from TARGET".`,
    });
  }

  const choices = found.map(
    ({ mailboxId, messages, removedMs }) =>
      `${mailboxId} (${formatPlural(messages, 'message')}, removed ${formatTime(removedMs)})`,
  );
  throw refused('ambiguousMailbox', {
    problem: `Several removed accounts have had the address ${address}: ${choices.join(', ')}.`,
    fix: 'choose one with --mailbox.',
  });
}

/** Lists the addresses that the removed accounts with this address had, or have again. */
export async function returningAddresses(context: PeopleContext, request: Request): Promise<string[]> {
  const names: string[] = [];
  for (const removal of await findRemoved(context, { address: parseAddress(request.address).normalised })) {
    const { address } = await query(context, accounts.ref(removal.accountId), { kind: 'facts' });
    names.push(address, ...((await readSaved(context, removal.mailboxId))?.aliases ?? []));
  }
  return names;
}

const reassigned = (problem: string): OperationError =>
  refused('addressReassigned', { problem, fix: 'if the owner is the same, repeat the command with --same-owner.' });

/** @throws {OperationError} `addressReassigned`, `addressExists`, `noSuchDomain`, `removalUnfinished` */
export async function undeleteAccount(context: Leased, request: Request): Promise<Undeleted> {
  const removal = await chosenRemoval(context, request);
  const { address, accountId, mailboxId, messages } = removal;
  const { domain } = parseAddress(address);
  await requireDomain(context, domain);
  if (!request.sameOwner && ((await domainRemovals(context, [domain])).get(domain) ?? 0) >= removal.removedMs)
    throw reassigned(`The domain ${domain} was removed after the account, so it may have another owner.`);

  await clearAddressesOf(context, mailboxId);
  await clearLeftover(context, parseAddress(address));

  // An earlier run or `mailbox restore` may have brought the account back, and it may have been renamed since.
  const facts = await query(context, accounts.ref(accountId), { kind: 'facts' });
  const current = facts.exists ? facts.address : address;
  const target = await targetOf(context, parseAddress(current));
  if (!seesAddress(context.caller, current)) throw addressTaken(address);
  if (target !== null && (target.type !== 'mailbox' || !target.primary)) throw addressTaken(current);
  if (target === null && facts.exists && facts.mailboxId !== mailboxId) throw leftOverAccount(current);

  const saved = await readSaved(context, mailboxId);
  if (target === null || target.mailboxId === mailboxId) {
    // The caller of the removal may have seen other domains, and `invoke` masks no answer to `sameOwner`.
    const view = await DomainView.of(context);
    const notRestored = target === null ? await reviveAccount(context, removal, saved, request.enable) : [];
    await ask(context, mailboxes.ref(mailboxId), { kind: 'addAddress', address: current });
    notRestored.push(...(await walkHoldings(context, (holding) => holding.revived?.(context, removal))));
    await ask(context, mailboxes.ref(mailboxId), { kind: 'forgetRemoval' });
    return { address: current, isMerged: false, messages, remaining: 0, notRestored: view.masked(notRestored) };
  }

  // The flag needs the permissions for mail, and the answer can name folders.
  if (!request.sameOwner && (target.accountId !== accountId || !holds(context.caller, 'mail.read')))
    throw reassigned(`The account ${current} was added again after the removal, so it may belong to another person.`);

  const owner = { address: current, accountId: target.accountId, mailboxId: target.mailboxId };
  return { address: current, isMerged: true, ...(await mergeInto(context, removal, saved, owner)) };
}
