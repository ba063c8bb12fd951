/**
 * Reports to the cluster map when this node is low on disk space, so that other nodes lead and keep accepting mail.
 *
 * It does not step aside as a node with a stalled disk does. Equal disks fill together, and if all are low they must keep
 * electing leaders so that mail can be read and deleted.
 *
 * Leaves to others: choosing other leaders (`desired-placement.ts`). The node still follows, and stops when its disk is full.
 */
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import { type ClusterMap, theCluster } from '../membership/metadata/protocol.ts';
import type { MetadataClient } from '../membership/metadata-client.ts';
import { PeriodicCheck } from './periodic-check.ts';

export interface FreeSpaceWatchOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly commands: Pick<MetadataClient, 'ask'>;
  readonly map: () => ClusterMap | null;
  readonly isLow: () => boolean;
}

/** Near its limit a disk is low and not low by turns, and leaders would go back and forth. */
const enoughAfterMs = 15_000;

export class FreeSpaceWatch {
  readonly #o: FreeSpaceWatchOptions;
  readonly #looks: PeriodicCheck;
  #lowUntilMs = Number.NEGATIVE_INFINITY;
  #isSaying = false;

  constructor(options: FreeSpaceWatchOptions) {
    this.#o = options;
    this.#looks = new PeriodicCheck(options.clock, () => void this.#look());
  }

  start(): void {
    this.#looks.start();
  }

  stop(): void {
    this.#looks.stop();
  }

  async #look(): Promise<void> {
    const { self: node, clock, commands, map } = this.#o;
    if (this.#o.isLow()) this.#lowUntilMs = clock.monotonicMs() + enoughAfterMs;
    const isLow = clock.monotonicMs() < this.#lowUntilMs;
    const own = map()?.nodes.find(({ id }) => id === node);
    if (this.#isSaying || own === undefined || (own.isRoomLow === true) === isLow) return;
    this.#isSaying = true;
    // Said again at the next look, where it did not come through.
    await commands.ask(theCluster, { kind: 'room', node, isLow }).catch(() => undefined);
    this.#isSaying = false;
  }
}
