/**
 * Compares the queued and scheduled mail of an account with its bounds.
 *
 * The totals are read in the background, so a message below the bounds waits for no query. A refusal always rests on a fresh answer.
 */
import type { Actors } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import type { SettingReader } from '../../base/live-settings.ts';
import { type Backlog, backlogKeys, type BacklogPlace, sendLimits } from '../../directory/send-limit/protocol.ts';

const refreshMs = 500;
const cachedMax = 10_000;
const options = { principal: { kind: 'node', id: 'send-limiter' }, timeoutMs: 5_000 } as const;

interface Cached {
  backlog: Backlog | null;
  refreshAtMs: number;
}

export class BacklogBounds {
  readonly #core: Actors;
  readonly #clock: Clock;
  readonly #setting: SettingReader;
  readonly #cache = new LruCache<string, Cached>(cachedMax);

  constructor(core: Actors, clock: Clock, setting: SettingReader) {
    this.#core = core;
    this.#clock = clock;
    this.#setting = setting;
  }

  /**
   * Returns the setting whose bound the account has reached, or null. Scheduled mail is not urgent, so it waits for a refresh.
   * @param share the part of the bound that applies
   * @throws {OperationError} transient, if it must wait for the totals and they are unavailable
   */
  async reached(accountId: string, place: BacklogPlace, share: number): Promise<string | null> {
    let cached = this.#cache.get(accountId);
    if (cached === undefined) this.#cache.set(accountId, (cached = { backlog: null, refreshAtMs: -Infinity }));
    const isStale = this.#clock.monotonicMs() >= cached.refreshAtMs;
    if (this.#compare(cached, place, share) !== null || (isStale && place === 'scheduled'))
      await this.#refresh(accountId, cached);
    // After a failure, a later message asks again.
    else if (isStale) this.#refresh(accountId, cached).catch(() => undefined);
    return this.#compare(cached, place, share);
  }

  async #refresh(accountId: string, cached: Cached): Promise<void> {
    cached.refreshAtMs = this.#clock.monotonicMs() + refreshMs;
    cached.backlog = await this.#core.query(sendLimits.ref(accountId), { kind: 'backlog' }, options);
  }

  #compare({ backlog }: Cached, place: BacklogPlace, share: number): string | null {
    if (backlog === null) return null;
    for (const unit of ['count', 'bytes'] as const) {
      const bound = Number(this.#setting(backlogKeys[place][unit]));
      if (bound > 0 && backlog[place][unit] >= bound * share) return backlogKeys[place][unit];
    }
    return null;
  }
}
