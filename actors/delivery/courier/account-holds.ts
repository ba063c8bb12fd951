/**
 * Finds the jobs that were accepted before their account was secured, but reached their queue only afterwards.
 *
 * It costs one query per account and second. If that fails, the last answer applies, so that delivery needs only the queue's shard.
 */
import type { Actors, Principal } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import { sendLimits, type Backlog } from '../../directory/send-limit/protocol.ts';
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
  readonly holds: Promise<Partial<Backlog>>;
  untilMs: number;
}

export class AccountHolds {
  readonly #o: Options;
  readonly #cache = new LruCache<string, Cached>(cachedMax);

  constructor(options: Options) {
    this.#o = options;
  }

  /** Returns the account that holds the job, or null. Never throws. @param isPause looks for a suspension instead */
  async holderOf({ holdChecks = [] }: Pick<Job, 'holdChecks'>, isPause = false): Promise<string | null> {
    const holds = await Promise.all(holdChecks.map(({ accountId }) => this.#holdsOf(accountId)));
    const held = holdChecks.find(({ acceptedMs, isForward }, at) => {
      const { holdsUpToMs = -Infinity, holdsForwardsUpToMs = -Infinity, pausesForwardsUpToMs = -Infinity } = holds[at]!;
      if (isPause) return isForward === true && acceptedMs <= pausesForwardsUpToMs;
      return acceptedMs <= holdsUpToMs || (isForward === true && acceptedMs <= holdsForwardsUpToMs);
    });
    return held?.accountId ?? null;
  }

  /** Makes the next check ask the account again. */
  expire(accountId: string): void {
    const known = this.#cache.get(accountId);
    if (known !== undefined) this.#cache.set(accountId, { ...known, untilMs: -Infinity });
  }

  #holdsOf(accountId: string): Promise<Partial<Backlog>> {
    const { core, clock, principal } = this.#o;
    const known = this.#cache.get(accountId);
    if (known !== undefined && clock.monotonicMs() < known.untilMs) return known.holds;
    const askedMs = clock.monotonicMs();
    const entry: Cached = {
      untilMs: Infinity,
      holds: core.query(sendLimits.ref(accountId), { kind: 'backlog' }, { principal, timeoutMs }).then(
        (backlog) => {
          entry.untilMs = askedMs + cacheMs;
          return backlog;
        },
        () => {
          entry.untilMs = clock.monotonicMs() + cacheAfterFailureMs;
          return known?.holds ?? {};
        },
      ),
    };
    this.#cache.set(accountId, entry);
    return entry.holds;
  }
}
