/** How many node failures the cluster survives, as a number for scripts and as sentences for the status screen. */
import { isStandalone, joinByOptions } from '../../../runtime/base/embedding.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { formatCount, formatPlural } from '../../../runtime/cli/units.ts';
import { isLoopbackAddress } from '../../../runtime/config/loopback.ts';
import { isDiskFull } from '../../membership/metadata/protocol.ts';
import {
  type ClusterFacts,
  holdsData,
  isAtGoal,
  isInCluster,
  isVoter,
  type MemberFact,
  replicaCount,
  type ShardFact,
} from './facts.ts';
import { networkFix } from './link-problems.ts';

/**
 * The number of further node failures after which every shard still has a quorum and an up-to-date replica. Voters that are down,
 * catching up or without a link to another voter do not count. With `copies.durability = regions`, a shard also needs replicas in two regions. It is 0 if the voters of
 * some shard are unknown.
 */
export function faultToleranceOf(facts: ClusterFacts): number {
  const { shards, metadata, members } = facts;
  const alive = new Set(members.filter((member) => member.alive).map(({ id }) => id));
  const spareOf = ({ voters, witness, copies, desired, catchingUp }: ShardFact): number => {
    if (voters === null || copies === null) return 0;
    const current = voters.filter((node) => alive.has(node) && !catchingUp.includes(node));
    const votes = Math.min(
      copies + (witness !== null && alive.has(witness) ? 1 : 0),
      mutuallyLinked(current, facts).length,
    );
    // A shard that is shrinking may remove a live voter before it notices the failures, so it tolerates no more than its goal.
    const atGoal = Math.floor(((desired ?? voters).length - 1) / 2);
    return Math.min(copies - 1, votes - Math.floor(voters.length / 2) - 1, atGoal);
  };
  return Math.max(0, Math.min(spareOf(metadata), ...shards.map(spareOf), spareForDurability(facts)));
}

/** Leaves out one end of each missing link, starting with the nodes that miss the most. */
function mutuallyLinked(nodes: readonly NodeId[], { connectivity }: ClusterFacts): NodeId[] {
  const cutsOf = (node: NodeId): number => nodes.filter((other) => connectivity.isCut(node, other)).length;
  const kept: NodeId[] = [];
  for (const node of nodes.toSorted((a, b) => cutsOf(a) - cutsOf(b))) {
    if (!kept.some((other) => connectivity.isCut(node, other))) kept.push(node);
  }
  return kept;
}

/** The number of failures after which every shard still has replicas in two regions, if the durability level needs that. */
function spareForDurability({ report, members, shards }: ClusterFacts): number {
  if (report.map?.durability !== 'regions') return Infinity;
  const counted = members.filter((member) => member.alive && holdsData(member) && member.region !== '');
  const spareOf = ({ voters, catchingUp }: ShardFact): number => {
    const copies = counted.filter(({ id }) => voters?.includes(id) === true && !catchingUp.includes(id));
    const sizes = [...Map.groupBy(copies, ({ region }) => region).values()].map(({ length }) => length);
    return copies.length - Math.max(0, ...sizes) - 1;
  };
  return Math.min(...shards.map(spareOf));
}

/** Describes what a cluster of this size survives. These lines are information, not problems. */
export function toleranceLines(facts: ClusterFacts): string[] {
  const { report, members, goal, shards } = facts;
  // A node that has joined and has no map yet is no single node.
  if (report.map === null && members.length > 1) return [];
  const nodes = members.filter(holdsData);
  if (nodes.length === 1 && members.some((member) => isInCluster(member) && member.isStandby)) {
    return ['One voting node: no automatic failover. If it is lost, run "ringpost promote" on a standby.'];
  }
  if (nodes.length <= 1) {
    const { meshProblem } = report.self;
    const isOnLoopback = nodes.some(({ address }) => address !== null && isLoopbackAddress(address));
    const first = isOnLoopback ? 'set mesh.listen to an address they can reach and restart, then ' : '';
    return [
      'Single node: accepted data survives restarts and crashes, but not the loss of this machine.',
      meshProblem === null
        ? isStandalone()
          ? `To add nodes, ${first}run "ringpost token create" here and "ringpost join" on two other machines.`
          : `To add nodes, give this one a listen address that they can reach, run "ringpost token create", and ${joinByOptions} on two other machines.`
        : `Other nodes cannot join: ${meshProblem}`,
    ];
  }
  const forDurability = spareForDurability(facts);
  if (forDurability === 0) {
    return ['Data must be stored in two regions, so the failure of a node can defer writes for some shards.'];
  }
  // Shards that refuse changes are already listed as a problem.
  if (forDurability < 0) return [];
  if (networkFix(facts) !== null && faultToleranceOf(facts) === 0 && members.filter(isVoter).length > 2) {
    return ['Until the missing links are restored, a node failure may stop some shards.'];
  }
  if (members.some((member) => isVoter(member) && member.isWitness)) {
    if (nodes.length === 2) return [`Two nodes and a witness: ${witnessClause(members, shards)}.`];
    if (goal === 2) return [`Two regions and a witness: ${witnessClause(members, shards)}.`];
  }
  if (nodes.length === 2) {
    return [
      'Two nodes: no automatic failover. Both store all data. If one fails, the other defers writes until it returns.',
      isStandalone()
        ? 'To tolerate a failure, run "ringpost token create" here and "ringpost join" on a third machine (--witness for a small one).'
        : `To tolerate a failure, run "ringpost token create" here, and ${joinByOptions} on a third machine.`,
    ];
  }
  const wanted = goal ?? 0;
  const tolerance = faultToleranceOf(facts);
  if (tolerance > 0) {
    const now = `The cluster tolerates the failure of ${tolerance === 1 ? 'one node' : `${tolerance} nodes`}.`;
    const isBelowFive = wanted === 5 && shards.some(({ copies }) => (copies ?? 0) < wanted);
    return isBelowFive ? [now, 'To tolerate two, every shard needs five replicas that are up and current.'] : [now];
  }
  if (wanted < 3 || shards.some((shard) => replicaCount(shard) < wanted)) {
    return ['Until all shards are fully replicated, a node failure may stop some of them.'];
  }
  const fewest = shards.reduce((least, { copies }) => Math.min(least, copies ?? wanted), wanted);
  // Stopped shards are already listed as a problem.
  if (2 * fewest <= wanted) return [];
  if (report.map?.nodes.some((node) => node.state !== 'removed' && isDiskFull(node)) === true) {
    return ['Until the full disks have free space again, a node failure will defer writes for some shards.'];
  }
  return members.some(({ catchingUp }) => catchingUp > 0) || nodes.every(({ alive }) => alive)
    ? ['Until all replicas have caught up, another node failure will stop some shards.']
    : ['Until the failed nodes return or their replicas are rebuilt, another node failure will stop some shards.'];
}

function witnessClause(members: readonly MemberFact[], shards: readonly ShardFact[]): string {
  const lagging = members.find((member) => isVoter(member) && (!member.alive || member.catchingUp > 0));
  if (lagging !== undefined) {
    const until = lagging.alive ? 'has caught up' : 'returns';
    return `until ${lagging.id} ${until}, another failure will stop shards`;
  }
  const voted = shards.filter(({ witness }) => witness !== null).length;
  return voted === shards.length
    ? 'the cluster tolerates the failure of any one node'
    : `a failure is tolerated once the witness votes in all shards (${voted} of ${shards.length} so far)`;
}

/** Progress of replication, such as `shards with 3 replicas: 180 of 256`. Null if all replicas are in place or the goal is unknown. */
export function replicationProgress({ shards, goal }: ClusterFacts): string | null {
  if (goal === null) return null;
  const done = shards.filter((shard) => replicaCount(shard) >= goal).length;
  if (done < shards.length) {
    return `shards with ${formatPlural(goal, 'replica')}: ${formatCount(done)} of ${formatCount(shards.length)}`;
  }
  // From the fourth node on, a join or a leave moves replicas without changing their number.
  const moving = shards.filter((shard) => shard.state === 'moving' && !isAtGoal(shard)).length;
  return moving === 0
    ? null
    : `shards with all replicas in place: ${formatCount(done - moving)} of ${formatCount(done)}`;
}
