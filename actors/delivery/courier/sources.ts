/**
 * Chooses the local address of a connection from the source of its job.
 *
 * A source is a name in `courier.sources`, whose addresses are used round-robin. If this node has no address of that name and IP
 * version, the default address is used. A pinned source lists addresses instead, and allows no other.
 */
import { isIP } from 'node:net';
import type { SourceAddress } from '../../base/config/courier.ts';

/** No name begins with this character. */
const pinnedMark = '=';

export const pinnedSource = (addresses: readonly string[]): string => pinnedMark + addresses.join(' ');

export class Sources {
  readonly #pools = new Map<string, string[]>();

  constructor(sources: readonly SourceAddress[]) {
    for (const { name, address } of sources) {
      const key = poolKey(name, address);
      this.#pools.set(key, [...(this.#pools.get(key) ?? []), address]);
    }
  }

  /** False if the source is pinned to addresses of the other IP version. */
  canReach(source: string | null, ip: string): boolean {
    return source?.startsWith(pinnedMark) !== true || pinnedAddress(source, ip) !== null;
  }

  /** Returns null for the address that the system chooses. @param ip the remote address */
  addressFor(source: string | null, ip: string): string | null {
    if (source?.startsWith(pinnedMark) === true) return pinnedAddress(source, ip);
    const pool = source === null ? undefined : this.#pools.get(poolKey(source, ip));
    const next = pool?.shift();
    if (next === undefined) return null;
    pool!.push(next);
    return next;
  }
}

function pinnedAddress(source: string, ip: string): string | null {
  const addresses = source.slice(pinnedMark.length).split(' ');
  return addresses.find((address) => isIP(address) === isIP(ip)) ?? null;
}

const poolKey = (name: string, ip: string): string => `${isIP(ip)} ${name}`;
