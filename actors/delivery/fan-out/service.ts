/**
 * Runs the fan-out thread while an actor that this node leads has posts, paces its large posts, and reports those that are stuck.
 * Until the first post it has no thread and no timer.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { minuteMs } from '../../../runtime/base/durations.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { NodeProblem } from '../../../runtime/node/cluster-port.ts';
import type { Core } from '../../../runtime/node/core.ts';
import { OnDemand, type Service } from '../../../runtime/node/service.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { MetricTable, ReadingsOf } from '../../../runtime/observe/metric-table.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import { Supervisor } from '../../../runtime/threads/supervisor.ts';
import { announceMs, awaitRoom, fanOutDueTopic, fanOuts } from './protocol.ts';
import type { FanOutWorkerConfig } from './worker.ts';

export const fanOutMetrics = {
  counters: {},
  histograms: {},
  gauges: {
    ringpost_group_posts_pending: { help: 'Posts to groups that this node has yet to send to all members.' },
    ringpost_group_post_stalled_seconds: { help: 'The longest time that one of those posts has made no progress.' },
  },
} as const satisfies MetricTable;

export interface FanOutServiceOptions {
  readonly config: FanOutWorkerConfig;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Pending {
  readonly mailId: string;
  readonly version: number;
  readonly sinceMs: number;
}

const idleMs = minuteMs;
const stuckMs = 10 * minuteMs;
/** Other mail can wait behind this many notices, because those of two shards stay in order. */
const noticesUnderWayMax = 100;
/** Notices to a shard without a leader do not leave, and must not stop the posts to all others. */
const roomWait = { everyMs: 5, msMax: 2_000 } as const;
const options = { principal: { kind: 'node', id: 'fan-out' }, timeoutMs: announceMs } as const;

export class FanOutService implements Service {
  readonly #o: FanOutServiceOptions;
  /** When each actor last announced work. */
  readonly #announced = new Map<string, number>();
  #pending = new Map<string, Pending>();
  #core: Core | undefined;
  #worker: OnDemand<Supervisor> | undefined;
  #unsubscribe: (() => void) | undefined;
  #cancelCheck: (() => void) | undefined;

  readonly inspections = [awaitRoom.handledBy(() => this.#room())];

  constructor(serviceOptions: FanOutServiceOptions) {
    this.#o = serviceOptions;
  }

  attach(core: Core): void {
    this.#core = core;
  }

  start(api: CoreApi, target: CoreTarget): void {
    const { clock, config, log } = this.#o;
    this.#worker = new OnDemand({
      name: 'the fan-out worker',
      clock,
      log,
      isWanted: () => this.#announced.size > 0,
      async start() {
        const entry = new URL('worker.ts', import.meta.url);
        const worker = new Supervisor({ name: 'fan-out', entry, clock, log, config: () => config });
        await worker.start({ target });
        return worker;
      },
      stop: (worker) => worker.stop(1_000),
    });
    this.#unsubscribe = target.subscribe(fanOutDueTopic, (key) => {
      const wasIdle = this.#announced.size === 0;
      this.#announced.set(key as string, clock.monotonicMs());
      if (!wasIdle) return;
      this.#worker?.update();
      this.#checkLater(api);
    });
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.();
    this.#cancelCheck?.();
    this.#announced.clear();
    await this.#worker?.stop();
  }

  readings(): ReadingsOf<typeof fanOutMetrics> {
    const stalledSeconds = Math.round(this.#stalledMs(this.#oldest()) / 1_000);
    return { ringpost_group_posts_pending: this.#pending.size, ringpost_group_post_stalled_seconds: stalledSeconds };
  }

  warnings(): readonly NodeProblem[] {
    const oldest = this.#oldest();
    if (oldest === undefined || this.#stalledMs(oldest) < stuckMs) return [];
    const what = `A post to a group has made no progress for ${Math.floor(this.#stalledMs(oldest) / minuteMs)} minutes`;
    const cure = `run "ringpost trace ${oldest.mailId}", and look for errors of the thread fan-out in the log`;
    return [{ code: 'postStuck', what, cure }];
  }

  #oldest(): Pending | undefined {
    return [...this.#pending.values()].sort((a, b) => a.sinceMs - b.sinceMs)[0];
  }

  #stalledMs(pending: Pending | undefined): number {
    return pending === undefined ? 0 : this.#o.clock.monotonicMs() - pending.sinceMs;
  }

  #checkLater(api: CoreApi): void {
    this.#cancelCheck?.();
    this.#cancelCheck = this.#o.clock.after(announceMs, () => void this.#check(api));
  }

  async #check(api: CoreApi): Promise<void> {
    const nowMs = this.#o.clock.monotonicMs();
    for (const [key, atMs] of this.#announced) if (nowMs - atMs > idleMs) this.#announced.delete(key);
    const read = [...this.#announced.keys()].map((key) => api.query(fanOuts.ref(key), { kind: 'runs' }, options));
    // An actor without a leader is reported as a problem of the cluster.
    const runs = (await Promise.allSettled(read)).flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
    this.#pending = new Map(
      runs.map(({ runId, mailId, version }) => {
        const known = this.#pending.get(runId);
        return [runId, known?.version === version ? known : { mailId, version, sinceMs: nowMs }];
      }),
    );
    if (this.#announced.size > 0) this.#checkLater(api);
    else this.#worker?.update();
  }

  async #room(): Promise<void> {
    const { clock } = this.#o;
    const endMs = clock.monotonicMs() + roomWait.msMax;
    while (this.#core!.engine.stats.noticesUnderWay > noticesUnderWayMax && clock.monotonicMs() < endMs) {
      await sleep(clock, roomWait.everyMs);
    }
  }
}
