/**
 * The link between a courier and the IP pool actor: reports this node's addresses, exchanges offers, and keeps a view of the pools.
 *
 * It sends nothing until the feature `sendingAtScale` is on, nor on a node that has no source addresses and no mail for a pool.
 */
import type { AskOptions } from '../../../../runtime/actor/actor.ts';
import type { Clock } from '../../../../runtime/base/clock.ts';
import type { Logger } from '../../../../runtime/observe/logger.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { ipPools, type NamedAddress, offersMax, type Pool, reportIntervalMs } from '../../pools/protocol.ts';

export interface PoolLinkOptions {
  readonly core: CoreApi;
  readonly clock: Clock;
  readonly log: Logger;
  readonly node: string;
  readonly sources: readonly NamedAddress[];
  /** Returns true once every node supports pools. */
  readonly isOn: () => Promise<boolean>;
  /** True while the node is drained or stopping. */
  readonly isClosed: () => boolean;
  /** Tells the courier that a queue may have mail for this node. */
  readonly due: (queue: string) => void;
}

export interface ViewWatcher {
  /** True while queues wait for a change of the pools. */
  isWaiting(): boolean;
  updated(pools: readonly Pool[]): void;
}

/** Bounds the delay that a pool on another node adds to a message. */
const pollMs = 250;

export class PoolLink {
  readonly #o: PoolLinkOptions;
  readonly #watcher: ViewWatcher;
  readonly askOptions: AskOptions;
  #pools: readonly Pool[] | null = null;
  #reportedMs = Number.NEGATIVE_INFINITY;
  #reporting: Promise<void> | null = null;
  #offers = new Map<string, Set<string>>();
  #cancelPoll: (() => void) | null = null;
  #isStopped = false;
  #isFailing = false;

  constructor(options: PoolLinkOptions, watcher: ViewWatcher) {
    this.#o = options;
    this.#watcher = watcher;
    this.askOptions = { principal: { kind: 'node', id: options.node }, timeoutMs: reportIntervalMs };
    if (options.sources.length > 0) this.keepPolling();
  }

  /** Returns the last known view while the actor is unreachable, or null if there is none. Never throws. */
  async pools(): Promise<readonly Pool[] | null> {
    // The poll renews the view. Mail waits for a report only where the view is missing or was left to age.
    const isKept = this.#cancelPoll !== null || !this.#isReportDue;
    if (this.#pools === null || !isKept) await this.report();
    return this.#pools;
  }

  offer(queue: string, nodes: readonly string[]): void {
    for (const node of nodes) {
      const queues = this.#offers.get(node) ?? new Set();
      if (queues.size < offersMax) this.#offers.set(node, queues.add(queue));
    }
    this.keepPolling();
  }

  keepPolling(): void {
    if (!this.#isStopped) this.#cancelPoll ??= this.#o.clock.after(pollMs, () => void this.#poll());
  }

  /** Sends a report, or joins the one that is under way. Never throws. */
  report(): Promise<void> {
    return (this.#reporting ??= this.#sendReport().finally(() => (this.#reporting = null)));
  }

  /** Tells the other nodes that this one no longer sends. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancelPoll?.();
    await this.#reporting;
    if (this.#pools !== null && this.#o.sources.length > 0) await this.report();
  }

  get #isReportDue(): boolean {
    return this.#o.clock.monotonicMs() - this.#reportedMs >= reportIntervalMs;
  }

  async #poll(): Promise<void> {
    if ((await this.#o.isOn()) && (this.#isReportDue || this.#offers.size > 0 || (await this.#hasOffers()))) {
      await this.report();
    }
    this.#cancelPoll = null;
    if (this.#o.sources.length > 0 || this.#offers.size > 0 || this.#watcher.isWaiting()) this.keepPolling();
  }

  async #hasOffers(): Promise<boolean> {
    const { core, node, sources } = this.#o;
    if (sources.length === 0) return false;
    // After a failure, the next report fetches the offers and logs the cause.
    return await core.query(ipPools, { kind: 'hasOffers', node } as const, this.askOptions).catch(() => false);
  }

  async #sendReport(): Promise<void> {
    const { core, clock, log, node, sources, isClosed, due } = this.#o;
    const offers = [...this.#offers].map(([target, queues]) => [target, [...queues]] as const);
    this.#offers = new Map();
    this.#reportedMs = clock.monotonicMs();
    try {
      const command = { kind: 'report', node, sources, isOpen: !isClosed(), offers } as const;
      const { pools, queues } = await core.ask(ipPools, command, this.askOptions);
      this.#pools = pools;
      this.#isFailing = false;
      this.#watcher.updated(pools);
      for (const queue of queues) due(queue);
    } catch (error) {
      if (!this.#isFailing) log.warn({ err: error }, 'could not reach the IP pools; using their last known state');
      this.#isFailing = true;
      for (const [target, queues] of offers) for (const queue of queues) this.offer(queue, [target]);
    }
  }
}
