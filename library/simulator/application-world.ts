/**
 * A simulated cluster that runs the actors of an application. It records the first failure: a handler's mistake, a dead letter, or a
 * node that stops by itself.
 */
import { clusterActor } from '../../cluster/membership/metadata/cluster-actor.ts';
import { featuresOfProgram } from '../../cluster/membership/metadata/features.ts';
import type { ActorKind } from '../../runtime/actor/actor.ts';
import { errorData } from '../../runtime/base/errors.ts';
import type { ActorKind as Definition } from '../actor-types.ts';
import { applicationCodePrefix } from '../codes.ts';
import { limitActor } from '../limit-actor.ts';
import type { FaultKind } from '../testing-types.ts';
import { assembleNode, openNode } from './assemble-node.ts';
import { ClientNet } from './client-net.ts';
import { ClusterWorld, firstTimerMs } from './cluster-world.ts';
import { FaultInjector } from './fault-injector.ts';
import type { Life, Machine } from './machine.ts';
import { hasPendingEffect, MockEffects } from './mock-effects.ts';
import { Dice } from './random.ts';
import { type Boot, drawMachine } from './world.ts';

export interface Application {
  readonly kinds: ReadonlyMap<string, ActorKind>;
  readonly definitions: readonly Definition[];
  readonly kindFeatures: readonly string[];
  readonly nodes: number;
  readonly faults: readonly FaultKind[];
}

const duties = { keepsMail: true, takesMail: false, hostname: '' };

export class ApplicationWorld extends ClusterWorld {
  readonly net = new ClientNet(this.timeline, this.dice.split('client net'));
  readonly faults: FaultInjector;
  readonly effects: MockEffects;
  readonly #kinds: readonly ActorKind[];

  constructor(seed: number, { kinds, definitions, kindFeatures, nodes, faults }: Application) {
    const machines = Array.from({ length: nodes }, (_, i) => drawMachine(new Dice(`machine ${seed} ${i}`), i, false));
    const features = [...featuresOfProgram([clusterActor]), ...kindFeatures];
    // Few shards keep a run short, and still give each node some to lead.
    super({ seed, machines, shardCount: 2 * nodes, features, duties }, null);
    this.#kinds = [...kinds.values()];
    this.effects = new MockEffects(definitions, this.dice.split('effects'));
    this.faults = new FaultInjector(this, faults);
  }

  override stop(machine: Machine, luck: number, isSilent = false): void {
    const { life } = machine;
    super.stop(machine, luck, isSilent);
    if (life !== null) this.net.died(life);
  }

  /** Describes what keeps the cluster from being idle, or returns null. Timers count if they are due by `timersUntilMs`. */
  pendingWork(timersUntilMs: number): string | null {
    for (const { id, node } of this.machines) {
      if (node === null) return `${id} is down`;
      if (!node.isQuiet) return `${id} still runs turns or sends notices`;
    }
    for (const shard of this.shards) {
      const leader = this.leaderOf(shard);
      if (leader === undefined) return `shard ${shard} has no leader`;
      if (firstTimerMs(leader.store, shard) <= timersUntilMs) return 'a timer is due';
      if (this.effects.isUsed && hasPendingEffect(leader.store, shard)) return 'an effect still runs or is retried';
    }
    return null;
  }

  protected run(machine: Machine, life: Life, boot: Boot): void {
    if (life.isOver) return;
    const kinds: ActorKind[] = [clusterActor, limitActor, ...this.#kinds.map((kind) => this.#observed(kind, machine))];
    const place = this.placeOf(machine, life, boot, new Map(kinds.map((kind) => [kind.kind, kind])));
    machine.node = assembleNode(place, openNode(place));
    if (this.effects.isUsed) this.effects.startRunner(place, machine.node);
  }

  /** Sees the errors of handlers at their source, because a fault or the workload can discard the answer. */
  #observed(kind: ActorKind, machine: Machine): ActorKind {
    const observe = <Answer>(key: string, handler: () => Answer): Answer => {
      this.faults.turnRan(machine);
      try {
        return handler();
      } catch (error) {
        const { code } = errorData(error);
        const isRefusal = code.startsWith(applicationCodePrefix) || code === 'idReused' || code === 'storageFull';
        if (!isRefusal) this.fail(`a handler of ${kind.kind} "${key}"`, error);
        throw error;
      }
    };
    return {
      ...kind,
      command: (turn, ...rest) => observe(turn.key, () => kind.command(turn, ...rest)),
      query: (view, query) => observe(view.key, () => kind.query(view, query)),
      notice: (turn, ...rest) => observe(turn.key, () => kind.notice?.(turn, ...rest)),
      timer: (turn, ...rest) => observe(turn.key, () => kind.timer?.(turn, ...rest)),
    };
  }
}
