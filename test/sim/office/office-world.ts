/** The machines of a simulated office. Each runs the mail server's actors on the production cluster code. */
import { features, hintedKinds, kinds } from '../../../app/kinds.ts';
import { ClusterWorld, firstTimerMs } from '../../../library/simulator/cluster-world.ts';
import type { Life, Machine } from '../../../library/simulator/machine.ts';
import { epochMs } from '../../../library/simulator/node-clock.ts';
import { Dice } from '../../../library/simulator/random.ts';
import { type Boot, drawMachine } from '../../../library/simulator/world.ts';
import type { ActorKind } from '../../../runtime/actor/actor.ts';
import type { ShardId } from '../../../runtime/base/ids.ts';
import { hostname, type NodeOptions, type OfficeNode, startOfficeNode } from './office-node.ts';
import { Outside } from './outside.ts';
import { TimeDriver } from './time-driver.ts';

export interface OfficeOptions extends NodeOptions {
  /** Default: 1. */
  readonly seed?: number;
  /** Default: 1. */
  readonly nodes?: 1 | 3;
  /** Default: 4. */
  readonly shards?: number | undefined;
  /** The wall time at the start, for a real peer that compares it with its own. Default: `epochMs`. */
  readonly startMs?: number | undefined;
  /** Returns a kind that runs beside those of the mail server. */
  readonly probe?: ((world: OfficeWorld) => ActorKind) | undefined;
  /** Receives the trace. */
  readonly print?: ((line: string) => void) | null;
}

/** Frames between nodes, and the periodic check of the rows that clients follow, are not seen as work. These times cover them. */
const quietMs = { node: 1, cluster: 50, rows: 200 };
const duties = { keepsMail: true, takesMail: true, hostname };

export class OfficeWorld extends ClusterWorld {
  /** The offset of a right clock from `epochMs`. */
  readonly skewMs: number;
  readonly driver: TimeDriver;
  readonly outside = new Outside();
  /** The nodes that are up, by name. */
  readonly nodes = new Map<string, OfficeNode>();
  /** The number of subscriptions to rows. */
  followedRows = 0;
  /** Runs when the rows of a shard may have changed. */
  onCommitted: (shard: ShardId) => void = () => undefined;
  readonly #options: OfficeOptions;

  constructor(options: OfficeOptions) {
    const { seed = 1, nodes = 1, shards = 4, startMs = epochMs, print = null } = options;
    const machines = Array.from({ length: nodes }, (_, at) => ({
      ...drawMachine(new Dice(`machine ${seed} ${at}`), at, false),
      skewMs: startMs - epochMs,
    }));
    super({ seed, machines, shardCount: shards, features, duties }, print);
    this.#options = options;
    this.skewMs = startMs - epochMs;
    this.driver = new TimeDriver(
      this.timeline,
      () => this.#pendingWork(),
      () => Math.max(nodes === 1 ? quietMs.node : quietMs.cluster, this.followedRows > 0 ? quietMs.rows : 0),
    );
  }

  get hasQuorum(): boolean {
    return 2 * this.machines.filter(({ isUp }) => isUp).length > this.machines.length;
  }

  /** The virtual time at which the next timer of an actor is due. */
  get nextTimerMs(): number {
    const dueInMs = this.machines.flatMap(({ node, life }) =>
      this.shards
        .filter((shard) => node?.log.serves(shard))
        .map((shard) => firstTimerMs(node!.store, shard) - life!.clock.nowMs()),
    );
    return this.nowMs + Math.min(...dueInMs);
  }

  override stop(machine: Machine, luck: number, isSilent = false): void {
    const { life, id } = machine;
    if (life === null) return;

    super.stop(machine, luck, isSilent);
    this.driver.forget(life);
    this.nodes.get(id)?.ended.abort();
    this.nodes.delete(id);
  }

  protected override stopped(machine: Machine, life: Life, error: unknown): void {
    super.stopped(machine, life, error);
    if (!life.isOver) this.stop(machine, 1);
  }

  protected async run(machine: Machine, life: Life, boot: Boot): Promise<void> {
    if (life.isOver) return;

    const probe = this.#options.probe?.(this);
    const place = this.placeOf(machine, life, boot, probe ? new Map([...kinds, [probe.kind, probe]]) : kinds);
    const committed = (shard: ShardId): void => {
      this.driver.noteActivity();
      this.onCommitted(shard);
    };
    const events = { ...place.events, committed, served: (shard: ShardId) => this.onCommitted(shard) };
    const node = await startOfficeNode(this, machine, { ...place, hintedKinds, events }, this.#options);
    if (!life.isOver) this.nodes.set(machine.id, node);
  }

  #pendingWork(): string | null {
    if (this.failure !== null) return null;

    const starting = this.machines.find(({ id, isUp }) => isUp && !this.nodes.has(id));
    if (starting !== undefined) return `${starting.id} is starting`;
    if (!this.hasQuorum) return null;

    for (const { id, node } of this.machines) {
      if (node === null) continue;
      if (node.cluster.membership.map === null) return `${id} has no cluster map`;
      if (!node.isQuiet) return `${id} still runs turns or sends notices`;
    }
    const leaderless = this.shards.find((shard) => this.leaderOf(shard) === undefined);
    if (leaderless !== undefined) return `shard ${leaderless} has no leader`;
    return this.nextTimerMs <= this.nowMs ? 'a timer is due' : null;
  }
}
