/** Who there is: one local domain with its mailboxes, an alias, a forward, and domains elsewhere. */
import { addresses, type AddressTarget } from '../../../actors/directory/address/protocol.ts';
import { laneKey } from '../../../actors/delivery/delivery-domain/lanes.ts';
import { localDomains } from '../../../actors/directory/local-domain/protocol.ts';
import { mailboxes } from '../../../actors/user-data/mailbox/protocol.ts';
import { clusterSettings } from '../../../actors/base/settings/protocol.ts';
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { SimWorld } from '../world/sim-world.ts';

export const hereDomain = 'here.example';
export const remoteDomains = ['there.example', 'beyond.example'];
/** Queues that a domain has: one is spread over two lanes. */
export const lanesOf = (domain: string): number => (domain === 'beyond.example' ? 2 : 1);
export const remoteQueues = remoteDomains.flatMap((domain) =>
  Array.from({ length: lanesOf(domain) }, (_, i) => laneKey(domain, i + 1)),
);
export const aliasAddress = `team@${hereDomain}`;
export const forwardAddress = `moved@${hereDomain}`;
export const forwardTarget = 'me@beyond.example';

export const asOperator: AskOptions = { principal: { kind: 'operator', id: 'sim' }, timeoutMs: 20_000 };

export const mailboxIdOf = (index: number): string => `box${index}`;
/** These mailboxes are checked by `sieve/` or `tiering/`, not by the oracle. */
export const filteredMailboxIdOf = (name: string): string => `filtered-${name}`;
export const isFilteredMailbox = (mailboxId: string): boolean => mailboxId.startsWith(filteredMailboxIdOf(''));
export const addressOf = (index: number): string => `user${index}@${hereDomain}`;
export const indexOfAddress = (address: string): number => Number(/^user(\d+)@/.exec(address)?.[1] ?? -1);

/** @param name of the caller: under one that was used before, its commands would pass for repetitions */
export async function setUp(world: SimWorld, name = 'setup'): Promise<void> {
  const core: CoreApi = world.newCore(name);
  const { mailboxes: count } = world.plan.mix;
  await core.ask(clusterSettings, { kind: 'addDomain', domain: hereDomain }, asOperator);
  const policy = { catchAll: null, postmaster: null, detailSeparator: '+', tenant: null };
  await core.ask(localDomains.ref(hereDomain), { kind: 'create', policy }, asOperator);
  const claim = (address: string, target: AddressTarget) =>
    core.ask(addresses.ref(address), { kind: 'claim', target }, asOperator);
  for (let i = 0; i < count; i++) {
    const mailboxId = mailboxIdOf(i);
    await core.ask(mailboxes.ref(mailboxId), { kind: 'create', accountId: mailboxId, quotaBytes: 0 }, asOperator);
    await claim(addressOf(i), { type: 'mailbox', mailboxId, accountId: mailboxId, primary: true });
  }
  await claim(aliasAddress, { type: 'alias', targets: [addressOf(0), addressOf(1)] });
  await claim(forwardAddress, { type: 'forward', targets: [forwardTarget], keepIn: mailboxIdOf(0) });
}
