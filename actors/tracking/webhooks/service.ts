/** Connects webhooks to a node: runs their worker thread while a webhook is enabled, and passes on its numbers. */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { ReadingsOf } from '../../../runtime/observe/metric-table.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import { Supervisor } from '../../../runtime/threads/supervisor.ts';
import { nullIfUnavailable } from './log-watch.ts';
import type { webhookMetrics } from './metrics.ts';
import { type WebhookLevels, webhookLevels, webhooksTopic } from './protocol.ts';
import type { WebhookWorkerConfig } from './worker.ts';

export interface WebhookServiceOptions {
  readonly config: WebhookWorkerConfig;
  readonly isWitness: boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

const stopMsMax = 3_000;
const restartMs = 10_000;

export class WebhookService {
  readonly inspections = [webhookLevels.handledBy(() => this.#levels())];
  readonly #o: WebhookServiceOptions;
  #worker: Supervisor | null = null;
  #isWanted = false;
  #isStopped = false;
  #unsubscribe = (): void => undefined;
  #cancelRestart = (): void => undefined;
  /** Starts and stops of the worker, which happen one at a time. */
  #changes: Promise<void> = Promise.resolve();

  constructor(options: WebhookServiceOptions) {
    this.#o = options;
  }

  start(target: CoreTarget): void {
    if (this.#o.isWitness || this.#isStopped) return;
    this.#unsubscribe = target.subscribe(webhooksTopic, (count) => {
      this.#isWanted = count !== 0;
      this.#update(target);
    });
  }

  /** Never rejects. */
  stop(): Promise<void> {
    if (!this.#isStopped) this.#unsubscribe();
    this.#isStopped = true;
    this.#update(null);
    return this.#changes;
  }

  async readings(): Promise<ReadingsOf<typeof webhookMetrics>> {
    const levels = await this.#levels();
    return {
      ringpost_webhook_backlog: levels?.webhookBacklog ?? null,
      ringpost_webhook_delay_seconds: levels?.webhookDelaySeconds ?? null,
      ringpost_webhook_receivers_down: levels?.webhooksDown ?? null,
    };
  }

  /** Returns null while no worker serves. */
  async #levels(): Promise<WebhookLevels | null> {
    return ((await this.#worker?.stats().catch(nullIfUnavailable)) as WebhookLevels | null | undefined) ?? null;
  }

  #update(target: CoreTarget | null): void {
    const { clock, log } = this.#o;
    this.#changes = this.#changes
      .then(() => this.#startOrStop(target))
      .catch((err: unknown) => {
        log.error({ err }, 'could not start the webhook worker');
        this.#cancelRestart = clock.after(restartMs, () => this.#update(target));
      });
  }

  async #startOrStop(target: CoreTarget | null): Promise<void> {
    const { clock, config, log } = this.#o;
    this.#cancelRestart();
    if (target === null || this.#isStopped || !this.#isWanted) {
      const worker = this.#worker;
      this.#worker = null;
      await worker?.stop(stopMsMax);
    } else if (this.#worker === null) {
      const entry = new URL('worker.ts', import.meta.url);
      const worker = new Supervisor({ name: 'webhooks', entry, clock, log, config: () => config });
      await worker.start({ target });
      this.#worker = worker;
    }
  }
}
