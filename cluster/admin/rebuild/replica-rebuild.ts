/**
 * Brings back a full follower whose disk cannot be enlarged. Such a node no longer receives deletions, so it never frees space.
 *
 *     check the other replicas -> discard the mail shards -> shrink the store file -> install snapshots
 *
 * Guarantees: each replica keeps its term and vote, and never votes by a log that it has dropped (`quarantine.ts`). The discard is
 * durable before any row is deleted. After a crash the deletion and the snapshots resume, and only the shrinking is skipped.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { type ClusterMap, isDiskFull } from '../../membership/metadata/protocol.ts';
import type { GroupHost } from '../../replication/host.ts';
import type { GroupStatus } from '../../replication/status.ts';
import { type LeaderView, requireSafeRebuild } from './safety.ts';

/** `plan` only checks that a rebuild is safe, and `show` only reports. */
export type RebuildAction = 'plan' | 'start' | 'show';

export interface RebuildState {
  readonly node: NodeId;
  readonly phase: 'planned' | 'discarding' | 'shrinking' | 'copying' | 'done';
  readonly shards: number;
  /** Shards that have not finished the current phase. */
  readonly shardsLeft: number;
  /** Bytes returned to the file system. Null if the file was not shrunk, in which case its free pages are reused. */
  readonly freedBytes: number | null;
  readonly isDiskFull: boolean;
}

export interface ReplicaRebuildOptions {
  readonly self: NodeId;
  readonly shardCount: number;
  readonly clock: Clock;
  readonly host: Pick<GroupHost, 'status' | 'discard' | 'isDiscarding'>;
  readonly map: () => ClusterMap | null;
  readonly isAlive: (node: NodeId) => boolean;
  readonly isFull: () => boolean;
  /** Asks the other nodes for the shards that they lead. */
  readonly ledElsewhere: () => Promise<readonly LeaderView[]>;
  /** While it is on, the node counts as full and receives nothing, so that the store is at its smallest when it is shrunk. */
  readonly hold: (isOn: boolean) => void;
  readonly shrinkStore: () => Promise<number | null>;
  readonly isStopped: () => boolean;
  readonly fatal: (error: unknown) => void;
}

const checkMs = 200;

export class ReplicaRebuild {
  readonly #o: ReplicaRebuildOptions;
  #phase: 'discarding' | 'shrinking' | null = null;
  #freedBytes: number | null = null;

  constructor(options: ReplicaRebuildOptions) {
    this.#o = options;
  }

  /** Repeating `start` joins the rebuild that is running. @throws {OperationError} those of `requireSafeRebuild` */
  async run(action: RebuildAction): Promise<RebuildState> {
    if (action === 'show' || this.#isRunning()) return this.#state();
    const { self, map, isAlive, ledElsewhere, host, hold } = this.#o;
    const led = await ledElsewhere();
    if (this.#isRunning()) return this.#state();
    const own = this.#replicas();
    const isFull = (node: NodeId): boolean =>
      map()?.nodes.some((each) => each.id === node && isDiskFull(each)) === true;
    requireSafeRebuild({ self, own, led, isAlive, isFull });
    if (action === 'plan') return { ...this.#state(), phase: 'planned', shardsLeft: own.length };
    hold(true);
    this.#phase = 'discarding';
    this.#freedBytes = null;
    host.discard(own.map(({ shard }) => shard));
    this.#shrinkWhenDiscarded();
    return this.#state();
  }

  #isRunning(): boolean {
    return this.#phase !== null || (!this.#o.isFull() && this.#replicas().some(({ isInstalling }) => isInstalling));
  }

  #shrinkWhenDiscarded(): void {
    const { clock, shrinkStore, hold, fatal } = this.#o;
    if (this.#o.isStopped()) return;
    if (this.#discarding() > 0) {
      clock.after(checkMs, () => this.#shrinkWhenDiscarded());
      return;
    }
    this.#phase = 'shrinking';
    shrinkStore().then((freedBytes) => {
      this.#freedBytes = freedBytes;
      this.#phase = null;
      hold(false);
    }, fatal);
  }

  #discarding(): number {
    return this.#replicas().filter(({ shard }) => this.#o.host.isDiscarding(shard)).length;
  }

  #replicas(): GroupStatus[] {
    const { host, self, shardCount } = this.#o;
    return host.status().filter(({ shard, configuration: { voters, learners } }) => {
      return shard < shardCount && (voters.includes(self) || learners.includes(self));
    });
  }

  #state(): RebuildState {
    const replicas = this.#replicas();
    const installing = replicas.filter(({ isInstalling }) => isInstalling).length;
    return {
      node: this.#o.self,
      phase: this.#phase ?? (installing > 0 ? 'copying' : 'done'),
      shards: replicas.length,
      shardsLeft: this.#phase === 'discarding' ? this.#discarding() : installing,
      freedBytes: this.#freedBytes,
      isDiskFull: this.#o.isFull(),
    };
  }
}
