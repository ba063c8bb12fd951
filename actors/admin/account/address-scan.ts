/** Finds what refers to an account by reading all addresses of the server. Such changes are rare, so no index is kept for them. */
import type { AddressTarget } from '../../directory/address/protocol.ts';
import type { DomainAddress } from '../../directory/local-domain/protocol.ts';
import { type Address, parseAddress } from '../../mail/address.ts';
import type { AdminContext } from '../admin-context.ts';
import { domainEntries, allDomains, targetOf } from '../directory.ts';
import { mapBounded } from '../map-bounded.ts';

export const addressesAtOnceMax = 32;

export interface ScannedAddress {
  readonly entry: DomainAddress;
  readonly address: Address;
  /** Null while its creation or removal is unfinished. */
  readonly target: AddressTarget | null;
}

export async function scanAddresses(
  context: AdminContext,
  isWanted: (entry: DomainAddress) => boolean = () => true,
): Promise<readonly ScannedAddress[]> {
  const entries: DomainAddress[] = [];
  for (const domain of await allDomains(context)) {
    for await (const entry of domainEntries(context, domain)) if (isWanted(entry)) entries.push(entry);
  }
  return await mapBounded(entries, addressesAtOnceMax, async (entry) => {
    const address = parseAddress(entry.address);
    return { entry, address, target: await targetOf(context, address) };
  });
}
