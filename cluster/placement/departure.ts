/**
 * The steps of a node that leaves: its replicas move to other nodes, then it reports that it has left.
 *
 *     map: leaving ─> leaders move replicas ─> member of no shard ─> `movedOff` ─> sessions end ─> `finish` ─> map: removed
 *
 * Guarantees: the node has left only when every shard has committed its removal. After an interruption, the next start
 * continues.
 * Leaves to others: moving replicas (`mover.ts`), stopping the process.
 */
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import { sleep } from '../../runtime/base/waiting.ts';
import type { LinkSlack } from '../mesh/link-slack.ts';
import type { GroupStatus } from '../replication/status.ts';
import { type ClusterMap, theCluster } from '../membership/metadata/protocol.ts';
import type { MetadataClient } from '../membership/metadata-client.ts';

export interface DepartureOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly metadataShard: ShardId;
  readonly status: () => readonly GroupStatus[];
  readonly commands: Pick<MetadataClient, 'ask'>;
  readonly slackMs?: LinkSlack;
  /** Nothing of the cluster is here any more. Told once. */
  readonly movedOff: () => void;
}

const lookMs = 250;
const sayMsMax = 3_000;
const sayTimeoutMs = 1_000;
const slackMsMax = 10_000;
const againMs = 50;

export class Departure {
  readonly #o: DepartureOptions;
  #isLeaving = false;
  #isOff = false;
  #isKnownToHaveGone = false;
  #cancel: () => void = () => undefined;

  constructor(options: DepartureOptions) {
    this.#o = options;
  }

  /** It was told that it may go: what is left is to say so. */
  get isOff(): boolean {
    return this.#isOff;
  }

  mapChanged(map: Pick<ClusterMap, 'nodes'>): void {
    const isLeaving = map.nodes.some(({ id, state }) => id === this.#o.self && state === 'leaving');
    if (isLeaving === this.#isLeaving || this.#isOff) return;
    this.#isLeaving = isLeaving;
    this.#cancel();
    if (isLeaving) this.#lookLater();
  }

  /**
   * The others take this node for gone: their word may come before the answer does, which is lost then with the link.
   * @returns whether that is as it should be
   */
  turnedAway(): boolean {
    this.#isKnownToHaveGone = this.#isOff;
    return this.#isOff;
  }

  stop(): void {
    this.#cancel();
  }

  /** @returns whether the cluster knows that it has gone; else it is still leaving, and its next start says it again */
  async finish(): Promise<boolean> {
    const { self: node, clock, commands } = this.#o;
    // One exchange with the leader of the metadata shard, and one between that leader and its followers.
    const slackMs = Math.min(2 * (this.#o.slackMs?.() ?? 0), slackMsMax);
    const endMs = clock.monotonicMs() + sayMsMax + slackMs;
    while (!this.#isKnownToHaveGone && clock.monotonicMs() < endMs) {
      try {
        await commands.ask(theCluster, { kind: 'remove', node }, sayTimeoutMs + slackMs);
        return true;
      } catch (error) {
        // Whoever leads the metadata may be changing just now.
        if (!(error instanceof OperationError) || !error.data.transient) throw error;
        await sleep(clock, againMs);
      }
    }
    return this.#isKnownToHaveGone;
  }

  #lookLater(): void {
    this.#cancel = this.#o.clock.after(lookMs, () => {
      this.#isOff = this.#o.status().every((group) => this.#isOut(group));
      if (this.#isOff) this.#o.movedOff();
      else this.#lookLater();
    });
  }

  /** It learns the metadata until the end, to see when that has come. */
  #isOut({ shard, configuration: { voters, learners } }: GroupStatus): boolean {
    const { self, metadataShard } = this.#o;
    return !voters.includes(self) && (shard === metadataShard || !learners.includes(self));
  }
}
