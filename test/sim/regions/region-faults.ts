/** Faults that hit a whole region. They come on top of the faults of the plan. */
import { isWitness } from '../forming.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { nature } from '../../../library/simulator/timeline.ts';

export const regionOf = ({ plan, machines }: SimWorld, machine: Machine): string =>
  plan.regions!.labels[machines.indexOf(machine)]!;

export const machinesIn = (world: SimWorld, region: string): Machine[] =>
  world.machines.filter((machine) => regionOf(world, machine) === region);

/** Cuts all links between the two groups. @returns a function that ends the cut, and may break the connections */
export function cutApart(
  world: SimWorld,
  side: readonly Machine[],
  beyond: readonly Machine[],
): (isBroken: boolean) => void {
  const ways = side.flatMap((a) => beyond.flatMap((b) => [[a, b] as const, [b, a] as const]));
  for (const [from, to] of ways) world.network.cut(from, to);
  return (isBroken) => {
    for (const [from, to] of ways) world.network.heal(from, to, isBroken);
  };
}

/** Starts a fault. @returns a function that ends it */
type RegionFault = (
  world: SimWorld,
  inside: readonly Machine[],
  outside: readonly Machine[],
) => (isBroken: boolean) => void;

const regionFaults: Readonly<Record<string, RegionFault>> = {
  'region cut off': cutApart,
  // The witness still reaches both sides, so a leader has a majority without a second region.
  'region link cut': (world, inside, outside) =>
    cutApart(
      world,
      inside,
      outside.filter((machine) => !isWitness(world, machine)),
    ),
  'region power loss'(world, inside) {
    for (const machine of inside) world.stop(machine, 0.2, true);
    return () => {
      for (const machine of inside) world.start(machine);
    };
  },
};

export function scheduleRegionFaults(world: SimWorld): void {
  const { plan, timeline, machines } = world;
  const dice = world.dice.split('region faults');
  for (let left = dice.whole(1, 3); left > 0; left--) {
    const [kind, start] = dice.pick(Object.entries(regionFaults));
    const region = dice.pick(plan.regions!.labels);
    const [forMs, isBroken] = [dice.spread(300, 6_000), dice.chance(0.5)];
    timeline.after(dice.between(0, plan.activeMs), nature, () => {
      const inside = machinesIn(world, region);
      world.tell(kind, `${kind}: ${region}, for ${(forMs / 1_000).toFixed(2)} s`);
      const end = start(
        world,
        inside,
        machines.filter((machine) => !inside.includes(machine)),
      );
      timeline.after(forMs, nature, () => end(isBroken));
    });
  }
}
