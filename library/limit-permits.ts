/**
 * The permits of one node for one effect with a `limit`. `limit-actor.ts` grants them.
 *
 * Guarantees: one request is under way at a time, and it reports every permit that is in use. Waiting attempts get permits in order.
 * The node sends nothing while its report is unchanged and no attempt waits.
 */
import type { MetadataClient } from '../cluster/membership/metadata-client.ts';
import type { ActorRef } from '../runtime/actor/actor.ts';
import type { Clock } from '../runtime/base/clock.ts';
import { errorData } from '../runtime/base/errors.ts';
import type { Random } from '../runtime/base/random.ts';
import { Sleeper } from '../runtime/base/waiting.ts';
import type { Logger } from '../runtime/observe/logger.ts';
import type { EffectLimit } from './actor-types.ts';
import {
  answerMsMax,
  driftFactor,
  isSameReport,
  limitActor,
  type LimitProtocol,
  noPermits,
  type PermitReport,
  startMsMax,
} from './limit-actor.ts';

export interface Permit {
  /** Call it right before the attempt. Returns false if the permit is too old. */
  start(): boolean;
  /** It may be repeated. */
  end(): void;
}

interface LimitPermitsOptions {
  readonly kind: string;
  readonly name: string;
  readonly limit: EffectLimit;
  readonly timeoutMs: number;
  readonly client: MetadataClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Pick<Logger, 'warn'>;
}

const pollMs = 50;
const retryMs = 500;
/** A failover is no reason for a warning. */
const failuresBeforeWarning = 10;

export class LimitPermits {
  readonly #o: LimitPermitsOptions;
  readonly #ref: ActorRef<LimitProtocol>;
  readonly #holder: string;
  readonly #sleeper: Sleeper;
  readonly #waiting: ((permit: Permit | null) => void)[] = [];
  /** The times at which the recent starts stop counting, in ascending order. */
  readonly #recentUntilMs: number[] = [];
  #running = 0;
  #unstarted = 0;
  #seq = 0;
  #failures = 0;
  /** The totals that the actor has. Null after a failed request. */
  #stored: PermitReport | null = noPermits;
  #loop: Promise<void> | undefined;
  #isDraining = false;

  constructor(options: LimitPermitsOptions) {
    this.#o = options;
    this.#ref = { kind: limitActor.kind, key: `${options.kind} ${options.name}` };
    this.#holder = Buffer.from(options.random.bytes(12)).toString('base64url');
    this.#sleeper = new Sleeper(options.clock);
  }

  /** Waits for a permit. Resolves to null if the node stops first. */
  take(): Promise<Permit | null> {
    const { promise, resolve } = Promise.withResolvers<Permit | null>();
    this.#waiting.push(resolve);
    this.#changed();
    return promise;
  }

  /** Ends the waits. Resolves when the permits that have ended are returned, or one request for that has failed. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    for (const resolve of this.#waiting.splice(0)) resolve(null);
    this.#sleeper.wake();
    await this.#loop;
  }

  #changed(): void {
    this.#sleeper.wake();
    this.#loop ??= this.#keepReporting();
  }

  #report(): PermitReport {
    const nowMs = this.#o.clock.monotonicMs();
    while (this.#recentUntilMs.length > 0 && this.#recentUntilMs[0]! <= nowMs) this.#recentUntilMs.shift();
    const recent = this.#unstarted + this.#recentUntilMs.length;
    return { running: this.#running, recent, wanted: this.#waiting.length };
  }

  get #isReported(): boolean {
    return this.#stored !== null && isSameReport(this.#stored, this.#report());
  }

  async #keepReporting(): Promise<void> {
    // Attempts that begin to wait together share a request.
    await Promise.resolve();
    for (;;) {
      if (!this.#isReported || this.#waiting.length > 0) await this.#request();
      if (this.#stored !== null && !this.#isReported) continue;

      const isIdle = this.#stored !== null && this.#waiting.length + this.#recentUntilMs.length === 0;
      if (isIdle || this.#isDraining) break;
      await this.#sleeper.sleep(this.#stored === null ? retryMs : pollMs);
    }
    this.#loop = undefined;
  }

  async #request(): Promise<void> {
    const { client, clock, limit, timeoutMs, log, kind, name } = this.#o;
    const report = this.#report();
    const request = { kind: 'permits', holder: this.#holder, seq: ++this.#seq, limit, timeoutMs, ...report } as const;
    const sentMs = clock.monotonicMs();
    let granted: number;
    try {
      granted = await client.ask(this.#ref, request, answerMsMax);
    } catch (error) {
      this.#stored = null;
      if (++this.#failures !== failuresBeforeWarning) return;
      const fields = { kind, key: '*', effect: name, reason: errorData(error).text };
      return log.warn(fields, 'effects with a limit get no permits; that needs a majority, and 0.4.0 on every node');
    }

    const { running, recent, wanted } = report;
    this.#failures = 0;
    this.#stored = { running: running + granted, recent: recent + granted, wanted: wanted - granted };
    // The next report returns permits that came too late.
    if (clock.monotonicMs() > sentMs + answerMsMax) return;
    for (const resolve of this.#waiting.splice(0, granted)) resolve(this.#permit(sentMs + startMsMax));
  }

  #permit(startByMs: number): Permit {
    const { clock, limit } = this.#o;
    let state: 'granted' | 'started' | 'ended' = 'granted';
    this.#running++;
    this.#unstarted++;
    return {
      start: () => {
        const nowMs = clock.monotonicMs();
        if (nowMs > startByMs) return false;

        state = 'started';
        this.#unstarted--;
        if (limit.perSecond === undefined) return true;

        this.#recentUntilMs.push(nowMs + 1_000 * driftFactor);
        this.#changed();
        return true;
      },
      end: () => {
        if (state === 'ended') return;
        if (state === 'granted') this.#unstarted--;
        state = 'ended';
        this.#running--;
        this.#changed();
      },
    };
  }
}
