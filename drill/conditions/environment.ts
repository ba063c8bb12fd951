/** Applies the lasting conditions of a drill: slow links, packet loss and busy loops. */
import { join } from 'node:path';
import { Child } from '../harness/child.ts';
import type { Impairment } from '../harness/mesh-proxy-pipe.ts';
import { PacketLink, packetHosts } from '../harness/packet-link.ts';
import type { ClusterSpec, ProcessCluster } from '../harness/process-cluster.ts';
import { SeededRandom } from '../seeded-random.ts';
import type { Conditions } from './conditions-options.ts';

/** The loop ends by itself if the drill is killed. */
const busyLoop = 'while kill -0 $PPID; do :; done';

export class Environment {
  readonly #conditions: Conditions;
  readonly #random: SeededRandom;
  readonly #logPath: string;
  readonly #packets: PacketLink | null;
  readonly #loops: Child[] = [];

  constructor(conditions: Conditions, seed: number, directory: string) {
    this.#conditions = conditions;
    this.#random = new SeededRandom(seed + 5);
    this.#logPath = join(directory, 'busy-loops.log');
    this.#packets = conditions.packets ? new PacketLink() : null;
  }

  /** How the nodes reach each other. Unimpaired links get no proxy, because busy loops would starve it too. */
  get network(): Pick<ClusterSpec, 'proxies' | 'meshHosts'> {
    if (this.#packets !== null) return { proxies: false, meshHosts: packetHosts };
    return { proxies: this.#conditions.roundTripMs > 0 || this.#conditions.lossPercent > 0 };
  }

  apply(cluster: ProcessCluster): void {
    const { roundTripMs, lossPercent, busyLoops } = this.#conditions;
    const isLost = lossPercent === 0 ? null : () => this.#random.isTrue(lossPercent / 100);
    this.#impair(cluster, { delayMs: roundTripMs / 2, isLost });
    for (let i = 0; i < busyLoops; i++) this.#loops.push(new Child('sh', ['-c', busyLoop], this.#logPath));
  }

  lift(cluster: ProcessCluster): void {
    this.#impair(cluster, { delayMs: 0, isLost: null });
    this.#endLoops();
  }

  close(): void {
    this.#endLoops();
    this.#packets?.close();
  }

  #impair(cluster: ProcessCluster, impairment: Impairment): void {
    if (this.#packets === null) cluster.impair(impairment);
    else this.#packets.impair(impairment);
  }

  #endLoops(): void {
    for (const loop of this.#loops.splice(0)) loop.killNow();
  }
}
