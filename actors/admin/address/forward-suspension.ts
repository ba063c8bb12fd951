/** Pauses the forward of a suspended account, unless its mail stays with colleagues. */
import { accounts } from '../../directory/account/protocol.ts';
import { addresses } from '../../directory/address/protocol.ts';
import { domainOfAddress, parseSender } from '../../mail/address.ts';
import { ownTargets } from '../account/address-scan.ts';
import type { AdminContext } from '../admin-context.ts';
import { ask, query } from '../directory.ts';
import type { Account, Suspension } from '../life-cycle/holding.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';

async function isColleague(context: AdminContext, account: Account, text: string): Promise<boolean> {
  const { isSameOrganisation } = await import('../../delivery/routing/posting.ts');
  const { RecipientRouter, routeLimits } = await import('../../delivery/routing/recipient-router.ts');
  const { core, principal } = context;
  const target = parseSender(text);
  const route = await new RecipientRouter(core, routeLimits, { principal }, null).route(target, true);
  if (route.kind !== 'taken') return false;
  // The forward of a colleague is that colleague's choice.
  if (route.remote.some(({ isRelayed, forwarder }) => !isRelayed && forwarder === undefined)) return false;
  if (await isSameOrganisation({ core, options: { principal } }, domainOfAddress(account.address), target.domain))
    return true;

  // Only an operator can let an account of another domain read the mailbox, as a hand-over does.
  for (const { accountId } of await query(context, mailboxes.ref(account.mailboxId), { kind: 'grants' }))
    if ((await query(context, accounts.ref(accountId), { kind: 'facts' })).address === target.normalised) return true;
  return false;
}

export const forwardSuspension: Suspension = {
  effect: 'Pauses it, unless all its targets are colleagues. The mailbox gets the mail.',
  async spares(context, account) {
    const targets = new Set((await ownTargets(context, account)).flatMap(({ forward }) => forward?.targets ?? []));
    for (const target of targets) if (!(await isColleague(context, account, target))) return false;
    return true;
  },
  async setPaused(context, { addresses: own, mailboxId }, isPaused) {
    for (const address of own)
      await ask(context, addresses.ref(address), { kind: 'amendMailbox', mailboxId, isPaused });
  },
};
