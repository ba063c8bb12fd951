/**
 * Finds the accounts of a domain that may have a display name, without a query.
 *
 * A domain is read in the background from its first use, and then follows the changes of single accounts. The index holds hashes, and
 * keeps former names until it is read again, so the caller must check each candidate against its account. `RuleDirectory.names` is
 * exact instead, at the price of making mail wait and of reading all accounts every few minutes.
 */
import type { Clock } from '../../../../runtime/base/clock.ts';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { fallback } from '../../../../runtime/base/errors.ts';
import { LruCache } from '../../../../runtime/base/lru-cache.ts';
import { mapBounded } from '../../../../runtime/base/map-bounded.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { accountChangedTopic, type AccountFacts, accounts } from '../../../directory/account/protocol.ts';
import { type LocalDomainAnswers, localDomains } from '../../../directory/local-domain/protocol.ts';
import { withoutGenericWords } from '../../../inbound/inspect/signals/impersonation.ts';
import { type Domain, domainOf } from '../../../inbound/inspect/signals/look-alike-domains.ts';
import { filterHash } from '../../../inbound/sender-lists/protocol.ts';
import { domainOfAddress } from '../../../mail/address.ts';
import { keysOfName } from '../look-alikes.ts';

export interface DomainNames {
  readonly domain: Domain;
  /** By the hash of a key: account ids with spaces between them, the newest first. */
  accountIds: Map<number, string>;
  /** Takes the place of `accountIds` when the running read has ended. */
  next: Map<number, string> | null;
  aliasOf: string | null;
  /** Null once the first read has ended. It never rejects. */
  firstRead: Promise<void> | null;
  readMs: number;
  mayLackNames: boolean;
}

export const askOptions = { principal: { kind: 'node', id: 'impersonation' }, timeoutMs: 5_000 } as const;

/** Most names have two keys. */
const domainKeysMax = 400_000;
const threadKeysMax = 1_000_000;
const namesakesMax = 3;
const changesMax = 10_000;
const queriesAtOnceMax = 8;

/** A name such as "Customer Support" has none. */
export const keysOfPerson = ({ exists, displayName }: AccountFacts): string[] =>
  exists && displayName !== '' ? keysOfName(withoutGenericWords(displayName)) : [];

export const candidatesFor = ({ accountIds }: DomainNames, keys: readonly string[]): string[] =>
  keys.flatMap((key) => accountIds.get(filterHash([key]))?.split(' ') ?? []);

function addAccount(accountIds: Map<number, string>, facts: AccountFacts): void {
  if (accountIds.size >= domainKeysMax) return;
  for (const key of keysOfPerson(facts)) {
    const hash = filterHash([key]);
    const others = accountIds.get(hash)?.split(' ') ?? [];
    if (!others.includes(facts.accountId))
      accountIds.set(hash, [facts.accountId, ...others].slice(0, namesakesMax).join(' '));
  }
}

export class NameIndex {
  readonly core: CoreApi;
  readonly #clock: Clock;
  readonly #onBug: (error: unknown) => void;
  readonly #domains = new LruCache<string, DomainNames>(threadKeysMax, {
    weigh: ({ accountIds }) => 20 + accountIds.size,
  });
  readonly #changed = new Set<string>();
  readonly #unsubscribe: () => void;
  /** When a change was last missed. */
  #missedMs = -Infinity;
  #isFollowing = false;
  #isStopped = false;

  constructor(core: CoreApi, clock: Clock, onBug: (error: unknown) => void) {
    this.core = core;
    this.#clock = clock;
    this.#onBug = onBug;
    this.#unsubscribe = core.subscribe(accountChangedTopic, (accountId) =>
      this.#noteChange(accountId as string | null),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#unsubscribe();
  }

  /** Returns what is known now of a hosted domain, or of its main domain if it is an alias. */
  of(domain: string): DomainNames {
    const names = this.#current(domain);
    return names.aliasOf === null ? names : this.#current(names.aliasOf);
  }

  /** As `of`, but waits for the first read. */
  async whenRead(domain: string): Promise<DomainNames> {
    await this.#current(domain).firstRead;
    await this.of(domain).firstRead;
    return this.of(domain);
  }

  /** Returns null while the account is unavailable. */
  factsOf(accountId: string): Promise<AccountFacts | null> {
    return this.core.query(accounts.ref(accountId), { kind: 'facts' }, askOptions).catch(fallback(null));
  }

  #current(domain: string): DomainNames {
    let names = this.#domains.get(domain);
    if (names === undefined) {
      const accountIds = new Map<number, string>();
      names = {
        domain: domainOf(domain),
        accountIds,
        next: null,
        aliasOf: null,
        firstRead: null,
        readMs: 0,
        mayLackNames: true,
      };
      this.#domains.set(domain, names);
      names.firstRead = this.#renew(domain, names, accountIds);
    }

    // The pause grows with the cost of a read: from a minute to about an hour for 100,000 accounts.
    const isDoubtful = names.mayLackNames || names.readMs <= this.#missedMs;
    const freshMs = isDoubtful ? 60_000 + 20 * names.accountIds.size : dayMs;
    if (names.next === null && this.#clock.monotonicMs() > names.readMs + freshMs)
      void this.#renew(domain, names, new Map());
    return names;
  }

  async #renew(domain: string, names: DomainNames, next: Map<number, string>): Promise<void> {
    names.next = next;
    names.readMs = this.#clock.monotonicMs();
    const isComplete = await this.#read(domain, names, next).catch(fallback(false)).catch(this.#onBug);

    if (isComplete === true || next.size > names.accountIds.size) names.accountIds = next;
    // No change of an account announces that an alias domain has become independent.
    names.mayLackNames = isComplete !== true || names.aliasOf !== null;
    names.next = null;
    names.firstRead = null;
    this.#domains.set(domain, names);
  }

  /** Returns false if an account was unavailable. */
  async #read(domain: string, names: DomainNames, next: Map<number, string>): Promise<boolean> {
    const ref = localDomains.ref(domain);
    names.aliasOf = (await this.core.query(ref, { kind: 'policy' }, askOptions)).policy.aliasOf ?? null;
    if (names.aliasOf !== null) return true;

    let isComplete = true;
    let after: string | null = null;
    do {
      const page: LocalDomainAnswers['addresses'] = await this.core.query(
        ref,
        { kind: 'addresses', after, limit: 200 },
        askOptions,
      );
      const entries = page.addresses.filter(({ type }) => type === 'account');
      await mapBounded(entries, queriesAtOnceMax, async ({ accountId }) => {
        const facts = await this.factsOf(accountId!);
        if (facts === null) isComplete = false;
        else addAccount(next, facts);
      });
      after = page.next;
    } while (after !== null && next.size < domainKeysMax && !this.#isStopped);
    return isComplete;
  }

  #noteChange(accountId: string | null): void {
    if (accountId === null || this.#changed.size >= changesMax) {
      this.#missedMs = this.#clock.monotonicMs();
      return;
    }

    this.#changed.add(accountId);
    if (!this.#isFollowing) this.#followChanges().catch(this.#onBug);
  }

  async #followChanges(): Promise<void> {
    this.#isFollowing = true;
    try {
      // Iterating a Set also visits what is added meanwhile.
      for (const accountId of this.#changed) {
        this.#changed.delete(accountId);
        const facts = await this.factsOf(accountId);
        if (this.#isStopped) return;
        if (facts === null) this.#noteChange(null);
        if (facts?.exists !== true) continue;

        const names = this.#domains.peek(domainOfAddress(facts.address));
        for (const accountIds of [names?.accountIds, names?.next]) if (accountIds) addAccount(accountIds, facts);
      }
    } finally {
      this.#isFollowing = false;
    }
  }
}
