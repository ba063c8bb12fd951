/** Requests `alerts.heartbeat` at its interval while the cluster can accept mail. Only the notifier does so. */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import { type Facts, hasQuorum } from './rules.ts';

export interface HeartbeatOptions {
  readonly clock: Clock;
  readonly log: Pick<Logger, 'warn'>;
  /** Returns the reason of a failure, or null. Never rejects. */
  readonly request: (url: string) => Promise<string | null>;
}

export class Heartbeat {
  /** Of the last request. */
  error: string | null = null;
  readonly #o: HeartbeatOptions;
  #lastMs = -Infinity;

  constructor(options: HeartbeatOptions) {
    this.#o = options;
  }

  /** @param mailNodes the nodes that are up, except witnesses */
  check(url: string, facts: Facts, mailNodes: readonly string[]): void {
    const { clock, log, request } = this.#o;
    if (url === '') {
      this.error = null;
      return;
    }
    const rejectsMail = (node: string): boolean =>
      facts.canaries.get(node)?.state === 'failed' ||
      facts.problems.some(({ code, nodes }) => code === 'lowSpace' && nodes.includes(node));
    if (!hasQuorum(facts) || mailNodes.every(rejectsMail)) return;
    if (clock.monotonicMs() - this.#lastMs < facts.setting('alerts.heartbeatEvery')) return;
    this.#lastMs = clock.monotonicMs();
    void request(url).then((error) => {
      if (error !== null && this.error === null) log.warn({}, `could not request alerts.heartbeat: ${error}`);
      this.error = error;
    });
  }
}
