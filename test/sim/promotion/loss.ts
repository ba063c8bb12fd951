/** Who is lost for good, and how: not all in the same moment, and unheard by some before, so that the copies that are left differ. */
import { shardId } from '../../../runtime/base/ids.ts';
import { isWitness } from '../forming.ts';
import { whatIsMisplaced } from '../oracle/placement-check.ts';
import { machinesIn, regionOf } from '../regions/region-faults.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import type { Dice } from '../../../library/simulator/random.ts';
import type { SimWorld } from '../world/sim-world.ts';

/** Settles when they are dead. @returns who is left */
export async function loseMajority(world: SimWorld): Promise<readonly Machine[]> {
  const { machines, network, timeline } = world;
  const dice = world.dice.split('loss');
  const lost = world.plan.regions === null ? drawLost(world, dice) : drawRegion(world, dice);
  const left = machines.filter((machine) => !lost.includes(machine));
  for (const from of lost) for (const to of left) if (dice.chance(0.4)) network.cut(from, to);
  await timeline.sleep(dice.spread(50, 3_000));
  for (const machine of lost) {
    await timeline.sleep(dice.spread(0.1, 100));
    world.tell('nodes lost', `${machine.id} is lost for good`);
    machine.hasJoined = false;
    world.stop(machine, 0, dice.chance(0.5));
  }
  return left;
}

/** A region that stores mail, and that no other region outvotes in the first shard. */
function drawRegion(world: SimWorld, dice: Dice): readonly Machine[] {
  const { voters } = world.configurationOf(shardId(0))!;
  const full = world.machines.filter((machine) => voters.includes(machine.id) && !isWitness(world, machine));
  const regions = [...Map.groupBy(full, (machine) => regionOf(world, machine))];
  const [region] = dice.pick(regions.filter(([, machines]) => 2 * machines.length >= full.length));
  return machinesIn(world, region);
}

function drawLost(world: SimWorld, dice: Dice): readonly Machine[] {
  const { machines } = world;
  const voters = world.configurationOf(shardId(0))?.voters ?? [];
  // Most nodes live, and a shard has lost its majority all the same: only so three of five go on.
  if (machines.length > 4 && voters.length === 3 && whatIsMisplaced(world) === null && dice.chance(0.5))
    return dice.some(
      machines.filter(({ id }) => voters.includes(id)),
      2,
    );
  const spared = dice.pick(machines.filter((machine) => !isWitness(world, machine)));
  const others = machines.filter((machine) => machine !== spared);
  // Of three they are a majority, which helps nothing where the witness knows of more than the other has.
  if (world.plan.witness !== null && dice.chance(0.8)) return others.filter((machine) => !isWitness(world, machine));
  const count = dice.chance(0.85) ? Math.ceil(machines.length / 2) : machines.length - 1;
  return dice.some(others, count);
}
