/** A worker thread of a simulated node. It reaches the core through the production client, server and batch port. */
import legalHold from '../../../app/features/legal-hold.ts';
import rules from '../../../app/features/rules.ts';
import senderLists from '../../../app/features/sender-lists.ts';
import type { TopicMaker, TopicSources } from '../../../app/topics.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { Port } from '../../../runtime/threads/batch-port.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { CoreClient } from '../../../runtime/threads/core-client.ts';
import { CoreServer } from '../../../runtime/threads/core-server.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import { NodeClock } from '../../../library/simulator/node-clock.ts';
import type { Dice } from '../../../library/simulator/random.ts';
import type { SimWorld } from '../world/sim-world.ts';
import type { Owner } from '../../../library/simulator/timeline.ts';

/** How long an event keeps the thread busy. Calls that arise meanwhile share a batch. */
const eventCostMs = 0.05;

/** The topics that an edge follows to accept a message. A simulated node has none of its own. */
const topics: Record<string, TopicMaker> = {
  ...(await legalHold.topics()),
  ...(await rules.topics()),
  ...(await senderLists.topics()),
};
/** Their actors do not change during a run. */
const unchanging = { watch: () => () => undefined, listen: () => () => undefined };

const namePrefix = 'edge-';

/** Returns the node of a worker thread. A core thread has the name of its node. */
export const nodeOfThread = (name: string): string => name.replace(namePrefix, '');

export class EdgeThread implements Owner {
  readonly name: string;
  readonly clock: Clock;
  readonly random: Dice;
  readonly core: CoreApi;
  #busyUntilMs = 0;

  /** @param posted called for each message between the two threads */
  constructor(world: SimWorld, { id, life, node, hardware }: Machine, posted: () => void) {
    this.name = namePrefix + id;
    this.clock = new NodeClock(world.timeline, this, hardware);
    this.random = world.dice.split(this.name);
    const { clock, random, name: peer } = this;
    const sources = { engine: unchanging, hints: unchanging, router: node!.target, clock: life!.clock };
    const target: CoreTarget = {
      ...node!.target,
      subscribe: (topic, listener) => topics[topic]!(sources as unknown as TopicSources)(listener),
    };
    const edgePort = new SimPort(clock, posted);
    const corePort = new SimPort(life!.clock, posted);
    edgePort.peer = corePort;
    corePort.peer = edgePort;
    const onBug = (error: unknown): void => world.oracle.fail(`${peer}: ${String(error)}`);
    void new CoreServer({ port: corePort, target, clock: life!.clock, peer, onBug });
    this.core = new CoreClient({ port: edgePort, clock, random, shardCount: target.shardCount });
  }

  readyMs(nowMs: number): number {
    return Math.max(nowMs, this.#busyUntilMs);
  }

  ran(nowMs: number): void {
    this.#busyUntilMs = nowMs + eventCostMs;
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(delayMs, resolve));
  }
}

/** One end of a message channel that stays open. */
class SimPort implements Port {
  peer: SimPort = this;
  readonly #clock: Clock;
  readonly #posted: () => void;
  #listener: (value: unknown) => void = () => undefined;

  constructor(clock: Clock, posted: () => void) {
    this.#clock = clock;
    this.#posted = posted;
  }

  postMessage(value: unknown, transfer: readonly ArrayBuffer[]): void {
    const { peer } = this;
    const clone = structuredClone(value, { transfer: [...transfer] });
    this.#posted();
    peer.#clock.soon(() => peer.#listener(clone));
  }

  on(event: 'message' | 'close', listener: (value: unknown) => void): void {
    if (event === 'message') this.#listener = listener;
  }

  close(): void {
    throw new Error('A port between threads was closed in a run without faults.');
  }
}
