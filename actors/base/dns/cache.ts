/** A bounded cache of DNS answers. Concurrent identical lookups share one query, and failures are not kept. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import type { DnsLimits } from './limits.ts';
import type { Answer } from './resolver.ts';

interface Entry {
  readonly answer: Promise<Answer<unknown>>;
  untilMs: number;
}

export class DnsCache {
  readonly #clock: Clock;
  readonly #limits: DnsLimits;
  readonly #entries: LruCache<string, Entry>;

  constructor(clock: Clock, limits: DnsLimits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#entries = new LruCache(limits.dnsNamesMax);
  }

  /** An error or a timeout of `lookUp` becomes the answer `failed`. */
  ask<R>(question: string, lookUp: () => Promise<Answer<R>>): Promise<Answer<R>> {
    const known = this.#entries.get(question);
    if (known !== undefined && known.untilMs > this.#clock.monotonicMs()) return known.answer as Promise<Answer<R>>;
    const { dnsNegativeTtlMs, dnsTtlMsMax } = this.#limits;
    const entry: Entry = { answer: this.#inTime(lookUp()), untilMs: Number.POSITIVE_INFINITY };
    this.#entries.set(question, entry);
    void entry.answer.then((answer) => {
      const nowMs = this.#clock.monotonicMs();
      if (answer.status === 'found') entry.untilMs = nowMs + Math.min(answer.ttl * 1_000, dnsTtlMsMax);
      else entry.untilMs = answer.status === 'failed' ? nowMs : nowMs + dnsNegativeTtlMs;
    });
    return entry.answer as Promise<Answer<R>>;
  }

  #inTime<R>(answer: Promise<Answer<R>>): Promise<Answer<R>> {
    return new Promise((resolve) => {
      const fail = (text: string): void => resolve({ status: 'failed', text });
      const cancel = this.#clock.after(this.#limits.dnsMsMax, () => fail('DNS query timed out'));
      void answer.then(resolve, (error: unknown) => fail(String(error).slice(0, 200))).finally(cancel);
    });
  }
}
