/** The domains whose postmaster or catch-all an account is. */
import { z } from 'zod';
import { localDomains } from '../../directory/local-domain/protocol.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { seesDomain } from '../access/scope.ts';
import { type DomainRole, domainRoles, withAliasDomains } from '../account/address-scan.ts';
import type { AdminContext } from '../admin-context.ts';
import { rowsOf } from '../life-cycle/backed-up-rows.ts';
import type { Holding } from '../life-cycle/holding.ts';

const nameOf = ({ role, domain }: DomainRole): string => `${role === 'catchAll' ? 'catch-all' : role} of ${domain}`;

async function visibleRoles(context: AdminContext, isWanted: (address: string) => boolean): Promise<DomainRole[]> {
  return (await domainRoles(context, isWanted)).filter(({ domain }) => seesDomain(context.caller, domain));
}

export const domainRoleHolding: Holding = {
  kind: 'domainRoles',
  title: 'Postmaster and catch-all',
  group: 'addresses',
  bound: 'One of each for a domain.',
  async list(context, { addresses }) {
    const names = await withAliasDomains(context, addresses);
    const roles = await visibleRoles(context, (address) => names.includes(address));
    return roles.map((one) => ({ id: `${one.role}:${one.domain}`, label: nameOf(one) }));
  },
  secure: { unchanged: 'Only an operator can choose them.' },
  offboard: { unchanged: 'Their mail goes where that of the primary address goes.' },
  rename: { unchanged: 'The command changes them to the new address.' },
  remove: { unchanged: 'The command names the new postmaster of its domain, and lists the others.' },
  removeDomain: {
    effect: 'Lists those of other domains that point into the domain.',
    run: async (context, removed) =>
      (await visibleRoles(context, (address) => domainOfAddress(address) === removed))
        .filter(({ domain }) => domain !== removed)
        .map((one) => `The ${nameOf(one)} still points to ${one.address}, which is now an outside address.`),
  },
  restore: {
    effect: 'The postmaster of its domain is not changed back.',
    isLeftOut: true,
    rows: ({ address }) => [{ ...localDomains.ref(domainOfAddress(address)), prefix: ['p'] }],
    list: (rows, { address }) =>
      rowsOf(rows, 'p', z.object({ postmaster: z.string().nullable() }))
        .filter(({ value }) => value.postmaster === address)
        .map(() => `postmaster of ${domainOfAddress(address)}, if another account has taken over`),
  },
  inherited: async (context, added) =>
    (await visibleRoles(context, (address) => address === added)).map((one) => `It is the ${nameOf(one)}.`),
};
