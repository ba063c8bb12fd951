/**
 * Briefly caches accounts that may send, so that a busy account does not cost a query per message.
 *
 * The core invalidates an entry before it acknowledges a change to the account. Without a notification, an entry lasts at most
 * `keptMs`, and never past the expiry of its credential. Refusals are not cached.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import type { Account } from './dialogue.ts';

const keptMs = 1_000;
const keptMax = 10_000;

interface Known {
  readonly account: Account;
  readonly untilMs: number;
}

export class KnownAccounts {
  readonly #clock: Clock;
  /** By account: one that sends by two credentials at a time is asked for when they take turns. */
  readonly #known = new LruCache<string, Known>(keptMax);
  #changes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Grows with each change of any account: what was asked for before it may be older than the change. */
  get changes(): number {
    return this.#changes;
  }

  /** The account as it was a moment ago, with the same credential; null: the core must be asked. */
  get(account: Account): Account | null {
    const known = this.#known.get(account.facts.accountId);
    if (known === undefined || known.account.credential.id !== account.credential.id) return null;
    // Sessions with different OpenID Connect tokens share a credential id, but not the expiry.
    const expiresMs = Math.min(
      known.account.credential.expiresMs ?? Infinity,
      account.credential.expiresMs ?? Infinity,
    );
    const isOver = expiresMs <= this.#clock.nowMs();
    if (!isOver && this.#clock.monotonicMs() < known.untilMs) return known.account;
    this.#known.delete(account.facts.accountId);
    return null;
  }

  /** @param changes what `changes` was when the core was asked */
  keep(account: Account, changes: number): void {
    if (changes !== this.#changes) return;
    this.#known.set(account.facts.accountId, { account, untilMs: this.#clock.monotonicMs() + keptMs });
  }

  /** @param accountId null: any of them may have changed */
  forget(accountId: string | null): void {
    this.#changes++;
    if (accountId === null) this.#known.clear();
    else this.#known.delete(accountId);
  }
}
