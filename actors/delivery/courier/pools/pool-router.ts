/**
 * Decides whether this node may send the mail of a queue that belongs to an IP pool, and from which address.
 *
 * A queue that it may not send is parked: it is offered to the nodes that may, and examined again when the placement of its pool
 * changes. The queue's own limits and attempt records hold whichever node fetches from it.
 */
import { poolOfQueue } from '../../delivery-domain/lanes.ts';
import { announceMsMax, type AttemptResult, type Job } from '../../delivery-domain/protocol.ts';
import type { Pool } from '../../pools/protocol.ts';
import { pinnedSource } from '../sources.ts';
import { WarmUpPermits } from './warm-up-permits.ts';
import { type Placement, placementKey, placementOf } from './placement.ts';
import { PoolLink, type PoolLinkOptions } from './pool-link.ts';

/** The right of one dialogue to send from a pool. None of its functions throws. */
export interface PoolTicket {
  /** Messages that the dialogue may begin with. With 0 it only fetches the reports of the queue. */
  readonly firstMailsMax: number;
  /** Set if no node may send the mail now. */
  readonly isWaiting?: true;
  /** Returns how many more messages the dialogue may fetch. */
  take(mailsMax: number): Promise<number>;
  /** Sets the source of the jobs that were fetched. */
  assign(jobs: readonly Job[]): readonly Job[];
  ended(result: AttemptResult): void;
  close(): Promise<void>;
}

interface Parked {
  /** The `placementKey` under which the queues were parked. */
  readonly key: string;
  /** When each queue was last asked for its reports, oldest first. */
  readonly queues: Map<string, number>;
}

/** A busy queue announces every message, and asking it for reports each time would double its load. */
const reportsIntervalMs = 1_000;

const reportsOnly: PoolTicket = {
  firstMailsMax: 0,
  take: () => Promise.resolve(0),
  assign: (jobs) => jobs,
  ended: () => undefined,
  close: () => Promise.resolve(),
};

export class PoolRouter {
  readonly #o: PoolLinkOptions;
  readonly #link: PoolLink;
  readonly #parked = new Map<string, Parked>();
  #dialogues = 0;

  constructor(options: PoolLinkOptions) {
    this.#o = options;
    this.#link = new PoolLink(options, {
      isWaiting: () => this.#parked.size > 0,
      updated: (pools) => this.#review(pools),
    });
  }

  /**
   * Returns `unrestricted` if any node may send the mail, and `parked` if the queue must not be asked now. Never throws.
   * @param mailsMax the most messages that a dialogue begins with
   */
  async admit(queue: string, name: string, mailsMax: number): Promise<PoolTicket | 'unrestricted' | 'parked'> {
    // The sub-queue of a pool exists only if all nodes support pools, even if this node has not learnt that yet.
    const isAssigned = poolOfQueue(queue) !== null;
    if (!isAssigned && !(await this.#o.isOn())) return 'unrestricted';
    const pools = await this.#link.pools();
    if (pools === null) return this.#park(queue, name, null);
    // `queue.source` is older than pools. It changes the sending node only if the operator has given its pool a policy.
    if (!isAssigned && !pools.some((pool) => pool.name === name && pool.hasPolicy)) return 'unrestricted';
    const placement = placementOf(name, pools);
    const isHere = placement.kind === 'pool' ? placement.nodes.includes(this.#o.node) : placement.kind === 'default';
    if (!isHere) return this.#park(queue, name, placement);
    const permits = this.#permitsFor(placement);
    const firstMailsMax = (await permits?.take(mailsMax)) ?? mailsMax;
    if (firstMailsMax > 0) return this.#ticket(queue, name, placement, permits, firstMailsMax);
    // The allowance ran out after the view was taken, so the next view decides.
    return this.#park(queue, name, null);
  }

  stop(): Promise<void> {
    return this.#link.stop();
  }

  #permitsFor(placement: Placement): WarmUpPermits | null {
    if (placement.kind !== 'pool' || placement.pool.addresses.every(({ warmUp }) => warmUp === null)) return null;
    const { core, log } = this.#o;
    const context = { core, log, options: this.#link.askOptions };
    return new WarmUpPermits(context, placement.pool.name, this.#addressesInTurn(placement.pool));
  }

  #addressesInTurn(pool: Pool): readonly string[] {
    const own = this.#o.sources.filter(({ name }) => name === pool.name).map(({ address }) => address);
    const first = this.#dialogues++ % own.length;
    return [...own.slice(first), ...own.slice(0, first)];
  }

  #sourceOf(placement: Placement, permits: WarmUpPermits | null): string | null {
    if (placement.kind !== 'pool') return null;
    const { pool } = placement;
    // A name lets the usual address stand in for an IP version that the pool lacks.
    if (permits === null && pool.fallback === 'default') return pool.name;
    return pinnedSource(permits?.addresses ?? this.#addressesInTurn(pool));
  }

  #ticket(
    queue: string,
    name: string,
    placement: Placement,
    permits: WarmUpPermits | null,
    firstMailsMax: number,
  ): PoolTicket {
    const source = this.#sourceOf(placement, permits);
    const key = placementKey(placement);
    let batches = 0;
    return {
      firstMailsMax,
      take: async (mailsMax) => {
        const pools = await this.#link.pools();
        if (pools === null || placementKey(placementOf(name, pools)) !== key) return 0;
        return (await permits?.take(mailsMax)) ?? mailsMax;
      },
      assign: (jobs) => {
        if (jobs.length === 0) return jobs;
        permits?.received(jobs.length);
        this.#o.core.count('ringpost_pool_attempts_total', { route: placement.detour ?? 'pool' }, jobs.length);
        // A second batch shows a backlog, which the other nodes of the pool share.
        if (batches++ > 0) this.#offer(queue, placement);
        return jobs.map((job) => ({ ...job, source }));
      },
      ended: (result) => permits?.ended(result),
      close: async () => void (await permits?.take(0)),
    };
  }

  #offer(queue: string, placement: Placement | null): void {
    const others = placement?.kind === 'pool' ? placement.nodes.filter((node) => node !== this.#o.node) : [];
    if (others.length > 0) this.#link.offer(queue, others);
  }

  /** @param placement null if it is not known: the queue is then examined again with the next view */
  #park(queue: string, name: string, placement: Placement | null): PoolTicket | 'parked' {
    const key = placement === null ? '' : placementKey(placement);
    const before = this.#parked.get(name);
    const queues = before?.queues ?? new Map<string, number>();
    this.#parked.set(name, { key: before === undefined || before.key === key ? key : '', queues });
    this.#offer(queue, placement);
    this.#link.keepPolling();
    const nowMs = this.#o.clock.monotonicMs();
    if (nowMs - (queues.get(queue) ?? Number.NEGATIVE_INFINITY) < reportsIntervalMs) return 'parked';
    queues.delete(queue);
    queues.set(queue, nowMs);
    if (placement?.kind !== 'wait') return reportsOnly;
    this.#o.core.count('ringpost_pool_waits_total', { reason: placement.detour }, 1);
    return { ...reportsOnly, isWaiting: true };
  }

  #review(pools: readonly Pool[]): void {
    // A queue that still has mail has announced it again by then.
    const oldestMs = this.#o.clock.monotonicMs() - 2 * announceMsMax;
    for (const [name, { key, queues }] of this.#parked) {
      const hasMoved = key !== placementKey(placementOf(name, pools));
      for (const [queue, atMs] of queues) {
        if (!hasMoved && atMs > oldestMs) break;
        queues.delete(queue);
        if (hasMoved) this.#o.due(queue);
      }
      if (queues.size === 0) this.#parked.delete(name);
    }
  }
}
