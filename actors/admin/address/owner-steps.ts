/** The steps of send-as permissions and memberships when an address or a domain changes its owner. */
import { onwardTargets } from '../../directory/address/protocol.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { seesAddress } from '../access/scope.ts';
import { changeGrantsOf, revokeDomainGrants, revokeGrantsOf } from '../account/account-send-as.ts';
import { grantHolders, searchAddresses } from '../account/address-scan.ts';
import type { AdminContext } from '../admin-context.ts';
import type { OwnerSteps } from '../life-cycle/holding.ts';

export const sendAsSteps: OwnerSteps = {
  rename: {
    effect: 'Accounts that may send as the old address may also send as the new one.',
    // The permission for the old address stays, because mail clients still use it.
    run: (context, { address, oldAddress }) => changeGrantsOf(context, [oldAddress], { grant: [address], revoke: [] }),
  },
  remove: {
    effect: 'Revokes the permissions of other accounts for its addresses.',
    run: (context, { addresses }) => revokeGrantsOf(context, addresses),
  },
  removeDomain: { effect: 'Revokes all permissions for the domain and its addresses.', run: revokeDomainGrants },
  restore: { unchanged: 'The command restores its own, unless the address or domain has changed its owner.' },
  inherited: async (context, added) =>
    (await grantHolders(context, [added, `@${domainOfAddress(added)}`]))
      .filter(({ address }) => seesAddress(context.caller, address))
      .map(({ address }) => `${address} may send as it.`),
};

/** @param texts every wanted target contains one of them */
async function passingTo(
  context: AdminContext,
  texts: readonly string[],
  isWanted: (target: string) => boolean,
): Promise<string[]> {
  return (await searchAddresses(context, texts))
    .filter(({ address, target }) => onwardTargets(target).some(isWanted) && seesAddress(context.caller, address))
    .map(({ address }) => address);
}

export const membershipSteps: OwnerSteps = {
  rename: { unchanged: 'The command changes them to the new address.' },
  remove: { unchanged: 'They stay. The command lists them, and so does a later "account add".' },
  removeDomain: {
    effect: 'Lists the aliases and forwards that point into the domain.',
    run: async (context, domain) =>
      (await passingTo(context, [`@${domain}`], (target) => domainOfAddress(target) === domain)).map(
        (address) => `The alias or forward ${address} still points into ${domain}, so its mail now leaves this server.`,
      ),
  },
  restore: { unchanged: 'Those that still name the address apply again.' },
  async inherited(context, added) {
    const isAdded = (target: string): boolean => target === added || target.replace(/\+[^@]*@/, '@') === added;
    const local = added.slice(0, added.lastIndexOf('@'));
    return (await passingTo(context, [added, `${local}+`], isAdded)).map(
      (address) => `It gets the mail of ${address}, an alias or forward that already pointed to this address.`,
    );
  },
};
