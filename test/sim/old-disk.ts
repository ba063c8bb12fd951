/**
 * A copy of some time ago is put back for a machine's disk. The others refuse it, so the machine joins again, empty and under
 * another name.
 *
 * What is asked of the cluster is what marks promise: the node has started since the copy was made, and every other node
 * knows of that and has it in its tree: what is applied and not noted there is not known after a crash. And each shard has
 * three voters, then as now: one copy of a mail is lost with the newer disk, and one that was alone when the copy was made
 * cannot know that it is not any more.
 */
import { metadataShard } from '../../runtime/actor/shard.ts';
import type { ShardId } from '../../runtime/base/ids.ts';
import { join, until } from './forming.ts';
import { order } from './leaving.ts';
import type { Machine } from '../../library/simulator/machine.ts';
import type { Dice } from '../../library/simulator/random.ts';
import type { SimWorld } from './world/sim-world.ts';

export async function putBackOldDisk(world: SimWorld, machine: Machine, forMs: number, dice: Dice): Promise<void> {
  const { timeline, plan } = world;
  // Beside a witness one disk may be all that has the newest mail.
  if (plan.witness !== null) return;
  if (!(await until(world, () => machine.node !== null && world.damagedRows === 0 && hasOthers(world)))) return;
  if (machine.node === null) return;
  const { number } = machine.node.marks.current();
  const rows = machine.disk.rows.copy();
  const { nodesKnown } = machine;
  const atMs = world.nowMs;
  world.note(`${machine.id} is copied and restarted`);
  world.stop(machine, 0.5, true);
  await timeline.sleep(dice.spread(20, 300));
  world.start(machine);
  await timeline.sleep(forMs);
  const isNoted = notedBy(world, machine);
  const mayBePut = (): boolean => isRemembered(world, machine, number) && isNoted() && hasOthers(world);
  if (!(await until(world, mayBePut))) return;
  world.stop(machine, 0.5, true);
  machine.hasOldDisk = true;
  machine.disk.rows = rows;
  machine.nodesKnown = nodesKnown;
  const agoMs = world.nowMs - atMs;
  world.tell('oldDisk', `a copy of ${(agoMs / 1_000).toFixed(2)} s ago is put back for the disk of ${machine.id}`);
  world.joining++;
  await timeline.sleep(dice.spread(5, 500));
  world.start(machine);
}

/** The others have turned it away. */
export function replace(world: SimWorld, machine: Machine): void {
  const dice = world.dice.split(`replaced ${machine.id}`);
  world.timeline
    .sleep(dice.spread(200, 2_000))
    .then(async () => {
      const { id: node } = machine;
      // It was on its way out, and comes to no end of that under its old name.
      if (machine.isLeaving) world.joining--;
      world.rename(machine);
      join(world, machine, dice);
      // What it held waits for it, until the operator says that it is gone.
      await order(world, { kind: 'remove', node });
      world.joining--;
    })
    .catch((error: unknown) => world.oracle.fail(`replacing ${machine.id}: ${String(error)}`));
}

function isRemembered({ machines }: SimWorld, machine: Machine, number: number): boolean {
  return machines.every(({ id, hasJoined, node }) => {
    if (id === machine.id || !hasJoined) return true;
    const record = node?.cluster.membership.map?.nodes.find((other) => other.id === machine.id);
    return (record?.started?.mark.number ?? 0) > number;
  });
}

/** @returns whether all others have in their trees what they had applied when it was asked first */
function notedBy({ machines }: SimWorld, machine: Machine): () => boolean {
  const noted = new Map<Machine, { readonly life: unknown; isDone: boolean }>();
  return () =>
    machines.every((other) => {
      if (other === machine || !other.hasJoined || other.node === null) return true;
      const { life } = other;
      const known = noted.get(other);
      if (known?.life === life) return known.isDone;
      const state = { life, isDone: false };
      noted.set(other, state);
      void other.node.host.drained().then(() => {
        state.isDone = true;
      });
      return false;
    });
}

function hasOthers(world: SimWorld): boolean {
  for (let shard = 0; shard <= metadataShard(world.plan.shardCount); shard++) {
    if ((world.configurationOf(shard as ShardId)?.voters.length ?? 0) < 3) return false;
  }
  return true;
}
