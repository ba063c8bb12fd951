/**
 * The kills and power losses of a seed. Most steps of a promotion take milliseconds, and a time drawn by the clock would seldom hit
 * one: so each fault waits for a step, and comes a little after some node has begun that.
 */
import type { Fault } from '../plan.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import type { Dice } from '../../../library/simulator/random.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { nature } from '../../../library/simulator/timeline.ts';

/** What a node does -> for how long after its beginning a fault may come. Each reaches into the next. */
const withinMs = {
  'is asked': 40,
  prepares: 40,
  orders: 400,
  'carries out': 100,
  'notes it': 20,
  'goes on': 2_000,
  closes: 500,
} as const;

export type Moment = keyof typeof withinMs;

/** Carrying out has the most writes to be cut between, and only several survivors prepare. */
const moments: readonly Moment[] = [...(Object.keys(withinMs) as Moment[]), 'carries out', 'carries out', 'prepares'];

export class Interruptions {
  /** Who can be hit. */
  survivors: readonly Machine[] = [];
  /** Faults that are about to come, or whose node is not started again yet. */
  underWay = 0;
  readonly #world: SimWorld;
  readonly #waiting: Set<{ readonly fault: Fault; readonly dice: Dice; readonly moment: Moment }>;

  constructor(world: SimWorld) {
    this.#world = world;
    this.#waiting = new Set(
      world.plan.faults.map((fault) => {
        const dice = world.dice.split(`interruption ${fault.number}`);
        return { fault, dice, moment: dice.pick(moments) };
      }),
    );
  }

  reached(machine: Machine, moment: Moment): void {
    this.#world.note(`${machine.id} ${moment}`);
    for (const waiting of this.#waiting) {
      const { fault, dice } = waiting;
      // Some wait for the next node that comes so far, or the next attempt.
      if (waiting.moment !== moment || dice.chance(0.35)) continue;
      this.#waiting.delete(waiting);
      this.underWay++;
      const victim = dice.chance(0.6) ? machine : dice.pick(this.survivors);
      const afterMs = dice.spread(0.3, withinMs[moment]);
      this.#world.timeline.after(afterMs, nature, () => {
        if (victim.isUp) this.#world.count(`cut off: ${moment}`);
        this.#strike(victim, fault, `${afterMs.toFixed(1)} ms after ${machine.id} ${moment}`);
      });
    }
  }

  #strike(victim: Machine, { kind, forMs }: Fault, when: string): void {
    const world = this.#world;
    const isKill = kind === 'kill';
    if (victim.isUp) world.tell(kind, `${victim.id} ${isKill ? 'is killed' : 'loses power'} ${when}`);
    world.stop(victim, isKill ? 0.7 : 0.2, !isKill);
    world.timeline.after(forMs, nature, () => {
      this.underWay--;
      world.start(victim);
    });
  }
}
