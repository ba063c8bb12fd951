/**
 * `SenderAddress/query`: which of a message's addresses the user may send as, and where mail to them goes.
 *
 * Identities cannot say that: they list neither the addresses of a catch-all nor those of an alias domain. The answer reveals
 * nothing about an address that the user may not send as.
 */
import { z } from 'zod';
import { mapBounded } from '../../../../runtime/base/map-bounded.ts';
import { foreignAddress } from '../../../delivery/routing/own-address.ts';
import { destinationCount, RecipientRouter, routeLimits } from '../../../delivery/routing/recipient-router.ts';
import { accounts } from '../../../directory/account/protocol.ts';
import { parseSender } from '../../../mail/address.ts';
import { type Arguments, type Call, idText, parseArguments } from '../call.ts';
import { ownAccount } from '../standard-methods.ts';

/**
 * - `own`: only the user gets its mail. `shared`: others get it too.
 * - `colleague`: another mailbox here gets it. `group`: a group or a list. `outside`: another server.
 */
export type AddressKind = 'own' | 'shared' | 'colleague' | 'group' | 'outside';

const queryArguments = z.strictObject({ accountId: idText, addresses: z.array(z.string().max(320)).max(100) });
const lookupsAtOnce = 10;

export async function querySenderAddresses(call: Call, given: Arguments): Promise<object> {
  const { accountId, addresses } = parseArguments(queryArguments, given);
  const { mailboxId } = await ownAccount(call, accountId);
  const { core } = call.services;
  const facts = await core.query(accounts.ref(call.caller.facts.accountId), { kind: 'facts' }, call.options);
  const router = new RecipientRouter(core, routeLimits, call.options, null);

  // The user's own forwards do not make an address a shared one.
  const primary = await router.route(parseSender(facts.address), true);
  const ownCount = primary.kind === 'taken' ? destinationCount(primary) : 1;

  const kindOf = async (address: string): Promise<AddressKind | null> => {
    if ((await foreignAddress(router, mailboxId, [address], facts.sendAs)) !== null) return null;

    const route = await router.route(parseSender(address), true);
    if (route.kind !== 'taken') return 'outside';
    if (route.mailboxIds.includes(mailboxId)) return destinationCount(route) > ownCount ? 'shared' : 'own';
    return route.groups === undefined ? 'colleague' : 'group';
  };
  return { accountId, kinds: await mapBounded(addresses, lookupsAtOnce, kindOf) };
}
