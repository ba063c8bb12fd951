/**
 * Injects faults into a simulated application, one after another, until it is stopped.
 *
 * A workload may last milliseconds or minutes, and most bugs need a fault between a turn and its answer. So a fault starts after a
 * random number of turns, and by the clock only while the actors are idle.
 */
import type { FaultKind } from '../testing-types.ts';
import { machineFaults } from './machine-faults.ts';
import type { Machine } from './machine.ts';
import type { Dice } from './random.ts';
import { nature } from './timeline.ts';
import type { World } from './world.ts';

const variants: Readonly<Record<FaultKind, readonly (keyof typeof machineFaults)[]>> = {
  crash: ['kill'],
  powerLoss: ['powerLoss'],
  pause: ['pause'],
  partition: ['partition', 'partition', 'oneWay', 'partial'],
};

export const faultKinds = Object.keys(variants) as readonly FaultKind[];

/** The share of faults that outlast the default timeout of a call. */
const longPart = 0.02;

export class FaultInjector {
  /** The machine that took the latest call. Its failure leaves the caller in doubt. */
  lastCalled: Machine | undefined;
  readonly #world: World;
  readonly #kinds: readonly FaultKind[];
  readonly #dice: Dice;
  /** Some seeds have many short faults, and others have few long ones. */
  readonly #forMsMax: number;
  #number = 0;
  #turnsLeft = Number.POSITIVE_INFINITY;
  #cancel: (() => void) | undefined;

  constructor(world: World, kinds: readonly FaultKind[]) {
    this.#world = world;
    this.#kinds = kinds;
    this.#dice = world.dice.split('faults');
    this.#forMsMax = this.#dice.pick([300, 1_500, 6_000]);
  }

  start(): void {
    if (this.#kinds.length === 0) return;
    this.#next(this.#dice.spread(1_000, 5_000), () => this.#inject(this.#dice.pick(this.#world.machines)));
    this.#turnsLeft = Math.floor(this.#dice.spread(1, 30));
  }

  /** Must be called when a leader runs a handler. */
  turnRan(leader: Machine): void {
    if (--this.#turnsLeft > 0) return;
    const machine = this.#dice.pick([leader, this.lastCalled ?? leader, this.#dice.pick(this.#world.machines)]);
    this.#next(this.#dice.spread(0.05, 15), () => this.#inject(machine));
  }

  /** Ends all faults. */
  stop(): void {
    const world = this.#world;
    this.#cancel?.();
    this.#turnsLeft = Number.POSITIVE_INFINITY;
    world.network.healAll();
    for (const machine of world.machines) {
      machine.pausedUntilMs = 0;
      if (machine.life === null) world.start(machine);
      else world.timeline.hurry(machine.life);
    }
  }

  #inject(machine: Machine): void {
    const dice = this.#dice;
    const forMs = dice.chance(longPart) ? dice.between(30_000, 40_000) : dice.spread(50, this.#forMsMax);
    const variant = dice.pick(variants[dice.pick(this.#kinds)]);
    machineFaults[variant](this.#world, machine, { number: this.#number++, forMs, size: 0, isInWrite: false });
    // Some faults overlap. The other gaps let the cluster recover, so that the workload makes progress.
    const gapMs = dice.chance(0.4) ? 0 : forMs + dice.spread(50, 2_000);
    this.#next(gapMs, () => this.start());
  }

  #next(delayMs: number, step: () => void): void {
    this.#cancel?.();
    this.#turnsLeft = Number.POSITIVE_INFINITY;
    this.#cancel = this.#world.timeline.after(delayMs, nature, step);
  }
}
