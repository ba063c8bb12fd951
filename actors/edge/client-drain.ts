/** Tells the core thread when the clients of a drained node have left. `listener/follow-drain.ts` acts in the workers. */
import type { Clock } from '../../runtime/base/clock.ts';
import { sleep } from '../../runtime/base/waiting.ts';
import type { ClientDrainProgress } from '../../runtime/lifecycle/drain-progress.ts';
import type { Edges } from '../../runtime/node/edges.ts';
import { drainDelayMsOf, type MailConfig } from '../base/config/config.ts';
import { readSessions } from './traffic.ts';

interface DrainTimes {
  /** `balancer.drainDelayMs` on a node that has a listener with the PROXY protocol, and otherwise 0. */
  readonly delayMs: number;
  /** `imap.drainMs` */
  readonly imapMs: number;
  /** `shutdown.graceMs` */
  readonly graceMs: number;
}

export const drainTimesOf = (config: MailConfig): DrainTimes => ({
  delayMs: drainDelayMsOf(config),
  imapMs: config.imap.drainMs,
  graceMs: config.shutdown.graceMs,
});

/** For the last commands and SMTP transactions. The wait is short, because a client may keep an idle connection for minutes. */
const finishMsMax = 10_000;
const checkEveryMs = 100;

export class ClientDrain {
  readonly #edges: Pick<Edges, 'stats'>;
  readonly #clock: Clock;
  readonly #times: DrainTimes;
  #startedMs: number | null = null;

  constructor(edges: Pick<Edges, 'stats'>, clock: Clock, times: DrainTimes) {
    this.#edges = edges;
    this.#clock = clock;
    this.#times = times;
  }

  setDrained(isDrained: boolean): void {
    this.#startedMs = isDrained ? (this.#startedMs ?? this.#clock.monotonicMs()) : null;
  }

  async progress(): Promise<ClientDrainProgress> {
    const { delayMs, imapMs } = this.#times;
    if (this.#startedMs === null) return { isDone: true, imapSessions: 0 };
    const [imap, smtp] = await Promise.all([readSessions(this.#edges, 'imap'), readSessions(this.#edges, 'smtp')]);
    const closedForMs = this.#clock.monotonicMs() - this.#startedMs - delayMs;
    const awaitsImap = imap > 0 && imapMs > 0 && closedForMs < imapMs + finishMsMax;
    const awaitsSmtp = smtp > 0 && delayMs > 0 && closedForMs < finishMsMax;
    return { isDone: closedForMs >= 0 && !awaitsImap && !awaitsSmtp, imapSessions: imap };
  }

  /**
   * Delays the shutdown of a node behind a load balancer. Where clients may have no other node, a wait would only extend the outage.
   * @param nodeCount members that can serve clients, including this node
   */
  async beforeStop(nodeCount: number): Promise<void> {
    const { delayMs, graceMs } = this.#times;
    if (delayMs === 0 || nodeCount <= 1) return;
    const untilMs = this.#clock.monotonicMs() + graceMs;
    while (this.#clock.monotonicMs() < untilMs && !(await this.progress()).isDone)
      await sleep(this.#clock, checkEveryMs);
  }
}
