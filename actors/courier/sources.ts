/**
 * The named source addresses of this node (`courier.sources`).
 *
 * Addresses with the same name form a pool and are used round-robin. If this node has no address of that name and IP version,
 * the default address is used, so that mail does not wait for another node.
 */
import { isIP } from 'node:net';
import type { SourceAddress } from './config.ts';

export class Sources {
  readonly #pools = new Map<string, string[]>();

  constructor(sources: readonly SourceAddress[]) {
    for (const { name, address } of sources) {
      const key = poolKey(name, address);
      this.#pools.set(key, [...(this.#pools.get(key) ?? []), address]);
    }
  }

  /** Null: as the system chooses. @param ip where the mail goes */
  addressFor(name: string | null, ip: string): string | null {
    const pool = name === null ? undefined : this.#pools.get(poolKey(name, ip));
    const next = pool?.shift();
    if (next === undefined) return null;
    pool!.push(next);
    return next;
  }
}

const poolKey = (name: string, ip: string): string => `${isIP(ip)} ${name}`;
