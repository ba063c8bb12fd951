/** Routes a bounce for a rewritten sender back to the original sender. */
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { type Address, parseSender } from '../../mail/address.ts';
import { type RecipientRouter, remoteAddress, type Route } from './recipient-router.ts';
import { srsReverse } from './srs-address.ts';
import { readSrsKeys } from './srs-keys.ts';

/**
 * Returns null unless this cluster made the address and it is still valid. It is then routed like any other address.
 * @param given the recipient in its original case
 * @throws {OperationError} if the core cannot answer
 */
export async function routeSrsBounce(
  core: CoreApi,
  router: RecipientRouter,
  { given, address, nowMs }: { readonly given: string; readonly address: Address; readonly nowMs: number },
): Promise<Route | null> {
  const { secrets, domains } = await readSrsKeys(core);
  const original = domains.includes(address.domain) ? srsReverse(given, secrets, nowMs) : null;
  if (original === null) return null;
  const sender = parseSender(original);
  const route = await router.route(sender);
  return route.kind === 'elsewhere'
    ? { kind: 'taken', mailboxIds: [], remote: [remoteAddress(original, sender)] }
    : route;
}
