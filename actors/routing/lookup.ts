/**
 * Looks up one address in the address and local-domain actors. The order is: exact match, the address without its detail
 * (`+lists`), postmaster, catch-all.
 *
 * An existing plain address costs at most one query, and one with a detail costs one round trip. `recipient-router.ts` follows
 * aliases and forwards. `mail/address.ts` defines the syntax.
 */
import type { AskOptions } from '../../runtime/actor/actor.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import type { CoreApi } from '../../runtime/threads/core-api.ts';
import { addresses, type AddressTarget, type Resolution } from '../address/protocol.ts';
import { type DomainPolicy, type LocalDomainAnswers, localDomains } from '../local-domain/protocol.ts';
import { type Address, formatAddress, isHostable, splitDetail } from '../mail/address.ts';

export type Found =
  | { readonly kind: 'target'; readonly target: AddressTarget; readonly full: boolean }
  | { readonly kind: 'unknown' }
  | { readonly kind: 'notLocal' };

/**
 * A short-lived cache of addresses that point directly to a mailbox, and of domains not hosted here. Its owner invalidates it.
 */
export interface AddressCache {
  mailboxOf(address: string): string | null;
  /** A counter that increases whenever an address or a domain changes. */
  readonly changes: number;
  /** @param changes the value of `changes` when the query was sent, so that a stale answer is not cached */
  keep(address: string, mailboxId: string, changes: number): void;
  isForeign(domain: string): boolean;
  keepForeign(domain: string, changes: number): void;
}

/** The separator that is tried speculatively. A domain with a different one costs an extra round trip. */
const usualSeparator = '+';

export class AddressLookup {
  readonly #core: CoreApi;
  readonly #options: AskOptions;
  readonly #memory: AddressCache | null;

  constructor(core: CoreApi, options: AskOptions, memory: AddressCache | null) {
    this.#core = core;
    this.#options = options;
    this.#memory = memory;
  }

  async find(address: Address): Promise<Found> {
    if (this.#memory?.isForeign(address.domain)) return { kind: 'notLocal' };
    if (address.local.includes(usualSeparator)) return this.#findWithDetail(address);
    const exact = await this.#resolveLocalPart(address.local, address);
    if (exact.known) return { kind: 'target', target: exact.target, full: exact.full };
    const { exists, policy } = await this.#policyOf(address.domain);
    if (!exists) return { kind: 'notLocal' };
    const { base, detail } = splitDetail(address.local, policy.detailSeparator);
    const plain = detail === null ? null : await this.#resolveLocalPart(base, address);
    return this.#fallBack(address, plain, base, policy);
  }

  /** Refreshes the cache in the background. A failure is ignored: the next message repeats the query and reports it. */
  renew(normalised: string): void {
    this.#resolve(normalised).catch((error: unknown) => {
      if (!(error instanceof OperationError)) throw error;
    });
  }

  /** Looks up `ann+lists@`, `ann@` and the domain in one round trip. An exact match takes precedence. */
  async #findWithDetail(address: Address): Promise<Found> {
    const guess = splitDetail(address.local, usualSeparator).base;
    const [exact, guessed, { exists, policy }] = await Promise.all([
      this.#resolveLocalPart(address.local, address),
      this.#resolveLocalPart(guess, address),
      this.#policyOf(address.domain),
    ]);
    if (exact.known) return { kind: 'target', target: exact.target, full: exact.full };
    if (!exists) return { kind: 'notLocal' };
    const { base, detail } = splitDetail(address.local, policy.detailSeparator);
    if (detail === null) return this.#fallBack(address, null, address.local, policy);
    const plain = base === guess ? guessed : await this.#resolveLocalPart(base, address);
    return this.#fallBack(address, plain, base, policy);
  }

  /** Handles an address without an exact match: tries the base address, then postmaster, then the catch-all. */
  #fallBack(address: Address, plain: Resolution | null, base: string, policy: DomainPolicy): Found {
    if (plain?.known) return { kind: 'target', target: plain.target, full: plain.full };
    // RFC 5321 §4.5.1: every domain that accepts mail must accept it for postmaster.
    const instead = base === 'postmaster' ? (policy.postmaster ?? policy.catchAll) : policy.catchAll;
    if (instead === null || instead === address.normalised) return { kind: 'unknown' };
    return { kind: 'target', target: { type: 'alias', targets: [instead] }, full: false };
  }

  /** An address that is too long to be hosted is unknown without a query: it may not fit an actor key. */
  #resolveLocalPart(local: string, { domain }: Address): Promise<Resolution> {
    const normalised = formatAddress(local, domain);
    return isHostable({ local, domain, normalised }) ? this.#resolve(normalised) : Promise.resolve({ known: false });
  }

  async #resolve(normalised: string): Promise<Resolution> {
    const changes = this.#memory?.changes ?? 0;
    const found = await this.#core.query(addresses.ref(normalised), { kind: 'resolve' }, this.#options);
    if (found.known && !found.full && found.target.type === 'mailbox') {
      this.#memory?.keep(normalised, found.target.mailboxId, changes);
    }
    return found;
  }

  async #policyOf(domain: string): Promise<LocalDomainAnswers['policy']> {
    const changes = this.#memory?.changes ?? 0;
    const answer = await this.#core.query(localDomains.ref(domain), { kind: 'policy' } as const, this.#options);
    if (!answer.exists) this.#memory?.keepForeign(domain, changes);
    return answer;
  }
}
