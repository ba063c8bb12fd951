/**
 * Addresses that led straight to a mailbox a moment ago, and domains that were not ours, so that a busy one is not asked
 * for again with each mail.
 *
 * Promises: an address that changed is forgotten once the core has said so, and that is said before whoever changed it
 * has his answer, and so is a domain; what no word came of is believed for `keptMs` and no longer. Never holds a refusal.
 *
 * Those that are in use are asked for again before their time is over, all together: a question alone costs six frames between
 * nodes, and a hundred at once cost no more.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';

/** Topic that the core publishes: the key of an address actor whose rows have changed; null: of any. */
export const addressChangedTopic = 'addressChanged';
/** The same of a local-domain actor. */
export const domainChangedTopic = 'domainChanged';

const keptMs = 1_000;
const keptMax = 10_000;
/** Before the end of an address's time. */
const renewAheadMs = 200;
/** At once: they stand in the way of mail. */
const renewedMax = 256;

interface Known {
  readonly mailboxId: string;
  readonly untilMs: number;
}

export class KnownAddresses {
  readonly #clock: Clock;
  readonly #known = new LruCache<string, Known>(keptMax);
  /** Domain -> until when it is believed to be somebody else's. */
  readonly #foreign = new LruCache<string, number>(keptMax);
  readonly #renew: (address: string) => void;
  /** Since they were asked for last. */
  readonly #used = new Set<string>();
  #usedSinceMs = 0;
  #renewedMs = Number.NEGATIVE_INFINITY;
  #changes = 0;

  /** @param renew asks the core; what that answers comes to `keep` */
  constructor(clock: Clock, renew: (address: string) => void) {
    this.#renew = renew;
    this.#clock = clock;
  }

  /** Grows with each change of any address or domain: what was asked for before it may be older than the change. */
  get changes(): number {
    return this.#changes;
  }

  mailboxOf(address: string): string | null {
    const known = this.#known.get(address);
    if (known === undefined) return null;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= known.untilMs) {
      this.#known.delete(address);
      return null;
    }
    // Where nothing was renewed for so long, those of before have ended and would only take the room.
    if (nowMs >= this.#usedSinceMs + keptMs) this.#used.clear();
    if (this.#used.size === 0) this.#usedSinceMs = nowMs;
    if (this.#used.size < renewedMax) this.#used.add(address);
    if (nowMs >= known.untilMs - renewAheadMs) this.#renewUsed(nowMs);
    return known.mailboxId;
  }

  #renewUsed(nowMs: number): void {
    if (nowMs < this.#renewedMs + keptMs - renewAheadMs) return;
    this.#renewedMs = nowMs;
    for (const address of this.#used) this.#renew(address);
    this.#used.clear();
  }

  /** @param changes what `changes` was when the core was asked */
  keep(address: string, mailboxId: string, changes: number): void {
    if (changes !== this.#changes) return;
    this.#known.set(address, { mailboxId, untilMs: this.#clock.monotonicMs() + keptMs });
  }

  isForeign(domain: string): boolean {
    const untilMs = this.#foreign.get(domain);
    if (untilMs === undefined) return false;
    if (this.#clock.monotonicMs() < untilMs) return true;
    this.#foreign.delete(domain);
    return false;
  }

  keepForeign(domain: string, changes: number): void {
    if (changes !== this.#changes) return;
    this.#foreign.set(domain, this.#clock.monotonicMs() + keptMs);
  }

  /** @param domain null: any of them may have changed */
  forgetDomain(domain: string | null): void {
    this.#changes++;
    if (domain === null) this.#foreign.clear();
    else this.#foreign.delete(domain);
  }

  /** @param address null: any of them may have changed */
  forget(address: string | null): void {
    this.#changes++;
    if (address === null) this.#known.clear();
    else this.#known.delete(address);
  }
}
