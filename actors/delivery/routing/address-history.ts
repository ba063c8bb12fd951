/** Reads since when an address has its owner, and who had it before. */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { addresses, type FormerOwner, type Resolution } from '../../directory/address/protocol.ts';
import { localDomains } from '../../directory/local-domain/protocol.ts';
import { type Address, formatAddress, isHostable, splitDetail } from '../../mail/address.ts';

export interface Asker {
  readonly core: CoreApi;
  readonly options: AskOptions;
}

export type AddressRecord = Resolution & { readonly address: string };

/** Returns the records that can stand for an address, in the order of `lookup.ts`: without its detail, and in the main domain. */
export async function recordsOf(asker: Asker, address: Address, isMain = false): Promise<AddressRecord[]> {
  const { core, options } = asker;
  const { domain } = address;
  const { exists, policy } = await core.query(localDomains.ref(domain), { kind: 'policy' }, options);
  if (!exists) return [];

  const records: AddressRecord[] = [];
  for (const local of new Set([address.local, splitDetail(address.local, policy.detailSeparator).base])) {
    const normalised = formatAddress(local, domain);
    if (!isHostable({ local, domain, normalised })) continue;
    const found = await core.query(addresses.ref(normalised), { kind: 'resolve', withSince: true }, options);
    records.push({ ...found, address: normalised });
  }
  if (policy.aliasOf == null || isMain) return records;
  return [...records, ...(await recordsOf(asker, { ...address, domain: policy.aliasOf }, true))];
}

/** Returns who had the address at that time, or null unless they have lost it since. */
export function formerOwnerAt(records: readonly AddressRecord[], atMs: number): FormerOwner | null {
  for (const record of records) {
    const owner = record.formerOwners?.find(({ sinceMs, untilMs }) => sinceMs <= atMs && atMs < untilMs);
    if (owner !== undefined) return owner;
    if (record.known && (record.claimedMs ?? 0) <= atMs) break;
  }
  return null;
}
