/**
 * Limits connections in total and per client, so that one client cannot exhaust them. A rejection creates no session. Each
 * protocol words its own reply.
 */
import { clientOf } from '../../../runtime/base/client-network.ts';

/** `closed`: this node takes no new sessions. */
export type RejectionReason = 'closed' | 'tooManyConnections' | 'tooManyFromClient';

export interface AdmissionLimits {
  readonly connectionsMax: number;
  /** Of one client: an IPv4 address, or an IPv6 /64, since a /64 belongs to one customer. */
  readonly connectionsPerClientMax: number;
}

export class Admission {
  readonly #limits: AdmissionLimits;
  readonly #byClient = new Map<string, number>();
  #total = 0;
  /** `follow-drain.ts` narrows it while the node is drained or about to stop. */
  openTo: 'all' | 'proxied' | 'none' = 'all';

  constructor(limits: AdmissionLimits) {
    this.#limits = limits;
  }

  /** Takes a slot, or returns why there is none. @param isProxied a trusted proxy named this client */
  enter(address: string, isProxied = false): RejectionReason | null {
    if (this.openTo === 'none' || (this.openTo === 'proxied' && !isProxied)) return 'closed';
    if (this.#total >= this.#limits.connectionsMax) return 'tooManyConnections';
    const client = clientOf(address);
    const count = this.#byClient.get(client) ?? 0;
    if (count >= this.#limits.connectionsPerClientMax) return 'tooManyFromClient';
    this.#byClient.set(client, count + 1);
    this.#total++;
    return null;
  }

  leave(address: string): void {
    const client = clientOf(address);
    const count = this.#byClient.get(client) ?? 0;
    if (count <= 1) this.#byClient.delete(client);
    else this.#byClient.set(client, count - 1);
    this.#total--;
  }
}
