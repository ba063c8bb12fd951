/** Where a node may be: what the operator says, else what the map, gossip and the last life say of it. */
import type { ClusterConfig } from '../membership/config.ts';
import type { MemberAddress } from '../identity/identity-files.ts';
import type { PeerPlaces } from '../mesh/peer.ts';

/** @param told by gossip */
export function dialled(
  { id, address }: MemberAddress,
  { dial, seeds }: Pick<ClusterConfig['mesh'], 'dial' | 'seeds'>,
  told: readonly string[],
): PeerPlaces {
  const fixed = dial.filter(({ node }) => node === id).map((each) => each.address);
  if (fixed.length > 0) return { node: id, addresses: fixed, isFixed: true };
  const known = [address, ...told].filter((each) => each !== '');
  return { node: id, addresses: [...new Set(known)], elsewhere: seeds };
}
