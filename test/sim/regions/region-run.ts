/**
 * The part that the mix `regions` adds to an ordinary run: the region settings, faults of whole regions, and the check that
 * `copies.durability = regions` acknowledges no message that only one region has.
 */
import type { ShardId } from '../../../runtime/base/ids.ts';
import { isIn, isWitness } from '../forming.ts';
import type { SentMail } from '../oracle/mail-ledger.ts';
import { whatIsMisplaced } from '../oracle/placement-check.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { setPolicy } from './policy.ts';
import { regionOf } from './region-faults.ts';

const lookMs = 100;

/** Applies the region settings of the plan, and waits until replicas and leaders are in place. */
export async function setUpRegions(world: SimWorld): Promise<void> {
  const { leaderRegion, durability } = world.plan.regions!;
  const hasAll = ({ node }: SimWorld['machines'][number]): boolean =>
    node?.cluster.membership.map?.nodes.every(({ started }) => started !== null) === true;
  while (!world.machines.every((machine) => isIn(machine) && hasAll(machine))) await world.timeline.sleep(lookMs);
  await setPolicy(world, { leaderRegion, durability });
  while (whatIsMisplaced(world) !== null) await world.timeline.sleep(lookMs);
}

/** Checks each accepted message against the log ends that the oracle has seen, which are independent of the leader's count. */
export function watchDurability(world: SimWorld): void {
  const { oracle, machines, plan } = world;
  if (plan.regions!.durability !== 'regions') return;
  /** By the hash of a body: the entries that refer to it. */
  const entries = new Map<string, { readonly shard: ShardId; readonly index: number }[]>();
  world.appended = (_node, shard, { index, writeSet }) => {
    for (const { hash, held } of writeSet.holds)
      if (held) entries.set(hash, [...(entries.get(hash) ?? []), { shard, index }]);
  };
  const full = machines.filter((machine) => !isWitness(world, machine));
  oracle.mails.onAccepted = (mail: SentMail): void => {
    const isInTwo = entries.get(mail.body.hash)?.some(({ shard, index }) => {
      const holders = full.filter(({ id }) => oracle.raft.furthest(id, shard) >= index);
      return new Set(holders.map((machine) => regionOf(world, machine))).size > 1;
    });
    if (isInTwo === true) world.count('mails in two regions');
    else oracle.fail(`mail ${mail.number} was accepted while only one region had it`);
  };
}
