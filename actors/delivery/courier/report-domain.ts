/** Chooses the local domain that a delivery report comes from, and whose DKIM keys sign it. */
import type { Principal } from '../../../runtime/actor/actor.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Report } from '../delivery-domain/protocol.ts';
import { parseDomain } from '../../mail/address.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';

/**
 * The sender's domain if it is local, else the local domain that the sender wrote to, else the first local domain.
 * Every node chooses the same one, so a report that is written twice has one Message-ID.
 * @returns null when the cluster has no domain
 * @throws {OperationError} when the list of domains cannot be read
 */
export async function reportDomainOf(core: CoreApi, principal: Principal, report: Report): Promise<string | null> {
  const local = await core.query(clusterSettings, { kind: 'domains' }, { principal });
  const addresses = [
    report.envelope.reversePath,
    ...report.recipients.flatMap(({ orcpt, address }) => [orcpt ?? '', address]),
  ];
  return addresses.map(domainOrNull).find((domain) => domain !== null && local.includes(domain)) ?? local[0] ?? null;
}

function domainOrNull(address: string): string | null {
  try {
    return parseDomain(address.slice(address.lastIndexOf('@') + 1));
  } catch (error) {
    if (error instanceof OperationError) return null;
    throw error;
  }
}
