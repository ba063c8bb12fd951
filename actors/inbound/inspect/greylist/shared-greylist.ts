/**
 * One thread's access to the greylist of the cluster.
 *
 * A known client costs a query now and then, and an early retry costs no commit. New attempts are recorded at a limited rate.
 */
import { LruCache } from '../../../../runtime/base/lru-cache.ts';
import { type Attempt, greylistOf, type Standing } from '../../greylist/protocol.ts';
import type { InspectorContext } from '../inspector-row.ts';
import { WindowCounter } from '../window-counter.ts';

export const newAttemptsPerMinuteMax = { network: 120, total: 1_200 } as const;
const knownCachedMs = 600_000;
const knownCachedMax = 10_000;
const options = { principal: { kind: 'anonymous', id: 'smtp' }, timeoutMs: 2_000 } as const;

export class SharedGreylist {
  readonly #context: Pick<InspectorContext, 'core' | 'clock'>;
  readonly #knownUntilMs = new LruCache<string, number>(knownCachedMax);
  readonly #byNetwork: WindowCounter;
  readonly #total: WindowCounter;

  constructor(context: Pick<InspectorContext, 'core' | 'clock'>) {
    this.#context = context;
    this.#byNetwork = new WindowCounter(context.clock, 60_000);
    this.#total = new WindowCounter(context.clock, 60_000);
  }

  /**
   * Records an attempt under each name of its client, and returns the most favourable standing.
   * @throws {OperationError} if a part of the greylist is unavailable
   */
  async attempt(network: string, attempts: readonly Attempt[]): Promise<Standing> {
    const { core, clock } = this.#context;
    if (attempts.some(({ client }) => (this.#knownUntilMs.get(client) ?? -Infinity) > clock.monotonicMs())) {
      return { state: 'known', isStale: false };
    }
    const found = await Promise.all(
      attempts.map(async (attempt) => {
        const standing = await core.query(greylistOf(attempt.client), { kind: 'standing', ...attempt }, options);
        return { attempt, standing };
      }),
    );
    const passing = found.filter(({ standing }) => standing.state === 'known' || standing.state === 'retried');
    if (passing[0] !== undefined) {
      await Promise.all(passing.map(({ attempt, standing }) => this.#remember(attempt, standing)));
      return passing[0].standing;
    }
    const fresh = found.filter(({ standing }) => standing.state === 'new');
    const waiting = found.find(({ standing }) => standing.state === 'early') ?? fresh[0];
    if (waiting === undefined || found.some(({ standing }) => standing.state === 'full')) return { state: 'full' };
    // A network above its share is deferred without a record. It becomes known as soon as it retries a recorded attempt.
    if (fresh.length === 0 || this.#byNetwork.add(network) > newAttemptsPerMinuteMax.network) return waiting.standing;
    if (this.#total.add('') > newAttemptsPerMinuteMax.total) return { state: 'full' };
    await Promise.all(fresh.map(({ attempt }) => this.#record(attempt)));
    return waiting.standing;
  }

  async #remember(attempt: Attempt, standing: Standing): Promise<void> {
    if (standing.state !== 'known' || standing.isStale) await this.#record(attempt);
    this.#knownUntilMs.set(attempt.client, this.#context.clock.monotonicMs() + knownCachedMs);
  }

  #record(attempt: Attempt): Promise<Standing> {
    return this.#context.core.ask(greylistOf(attempt.client), { kind: 'record', ...attempt }, options);
  }
}
