/**
 * Records in the cluster map that this node's disk is low or full, so that other nodes lead and keep accepting mail.
 *
 * It does not step aside as a node with a stalled disk does. Equal disks fill together, and if all are low they must keep
 * electing leaders so that mail can be read and deleted.
 *
 * Leaves to others: choosing other leaders (`desired-placement.ts`, `next-move.ts`), pausing replicas (`full-replicas.ts`).
 */
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import { type ClusterMap, isDiskFull, theCluster } from '../membership/metadata/protocol.ts';
import type { MetadataClient } from '../membership/metadata-client.ts';
import { PeriodicCheck } from './periodic-check.ts';

export interface FreeSpaceWatchOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly commands: Pick<MetadataClient, 'ask'>;
  readonly map: () => ClusterMap | null;
  readonly isLow: () => boolean;
  readonly isFull: () => boolean;
}

/** Free space fluctuates around its limit, so without this delay leaders would move back and forth. */
const enoughAfterMs = 15_000;

export class FreeSpaceWatch {
  readonly #o: FreeSpaceWatchOptions;
  readonly #checks: PeriodicCheck;
  #lowUntilMs = Number.NEGATIVE_INFINITY;
  #isReporting = false;

  constructor(options: FreeSpaceWatchOptions) {
    this.#o = options;
    this.#checks = new PeriodicCheck(options.clock, () => void this.#check());
  }

  start(): void {
    this.#checks.start();
  }

  stop(): void {
    this.#checks.stop();
  }

  async #check(): Promise<void> {
    const { self: node, clock, commands, map } = this.#o;
    const isFull = this.#o.isFull();
    if (isFull || this.#o.isLow()) this.#lowUntilMs = clock.monotonicMs() + enoughAfterMs;
    const isLow = clock.monotonicMs() < this.#lowUntilMs;
    const own = map()?.nodes.find(({ id }) => id === node);
    if (this.#isReporting || own === undefined) return;
    if ((own.isRoomLow === true) === isLow && isDiskFull(own) === isFull) return;
    this.#isReporting = true;
    // The next check repeats a report that failed.
    await commands.ask(theCluster, { kind: 'room', node, isLow, isFull }).catch(() => undefined);
    this.#isReporting = false;
  }
}
