/**
 * Finds the jobs that were accepted before their account was secured, but reached their queue only afterwards.
 *
 * It costs one query per account and second. If that fails, the last answer applies, so that delivery needs only the queue's shard.
 */
import type { Actors, Principal } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import { sendLimits } from '../../directory/send-limit/protocol.ts';
import type { Job } from '../delivery-domain/protocol.ts';

const cacheMs = 1_000;
const cacheAfterFailureMs = 10_000;
/** Well below the time after which a silent dialogue lapses. */
const timeoutMs = 2_000;
const cachedMax = 1_000;

interface Options {
  readonly core: Actors;
  readonly clock: Clock;
  readonly principal: Principal;
}

interface Cached {
  readonly upToMs: Promise<number>;
  untilMs: number;
}

export class AccountHolds {
  readonly #o: Options;
  readonly #cache = new LruCache<string, Cached>(cachedMax);

  constructor(options: Options) {
    this.#o = options;
  }

  /** Returns the account that holds the job, or null. Never throws. */
  async holderOf({ holdChecks = [] }: Pick<Job, 'holdChecks'>): Promise<string | null> {
    const times = await Promise.all(holdChecks.map(({ accountId }) => this.#holdsUpToMs(accountId)));
    return holdChecks.find(({ acceptedMs }, at) => acceptedMs <= times[at]!)?.accountId ?? null;
  }

  #holdsUpToMs(accountId: string): Promise<number> {
    const { core, clock, principal } = this.#o;
    const known = this.#cache.get(accountId);
    if (known !== undefined && clock.monotonicMs() < known.untilMs) return known.upToMs;
    const askedMs = clock.monotonicMs();
    const entry: Cached = {
      untilMs: Infinity,
      upToMs: core.query(sendLimits.ref(accountId), { kind: 'backlog' }, { principal, timeoutMs }).then(
        ({ holdsUpToMs = -Infinity }) => {
          entry.untilMs = askedMs + cacheMs;
          return holdsUpToMs;
        },
        () => {
          entry.untilMs = clock.monotonicMs() + cacheAfterFailureMs;
          return known?.upToMs ?? -Infinity;
        },
      ),
    };
    this.#cache.set(accountId, entry);
    return entry.upToMs;
  }
}
