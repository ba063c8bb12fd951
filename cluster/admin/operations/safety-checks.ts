/**
 * Decides whether a membership operation can run now without losing mail, and what to warn about. All functions are pure.
 *
 * The report may be out of date by the time the operation runs, so the cluster map (`cluster/membership/metadata/member-rules.ts`)
 * and each shard's log enforce their own rules as well.
 */
import type { OperationError } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import type { ClusterFacts, MemberFact, ShardFact } from '../status/facts.ts';
import { isInCluster } from '../status/facts.ts';
import { rangesOf } from '../status/format.ts';
import { networkFix } from '../status/link-problems.ts';
import { nodeUnknown } from '../../membership/metadata/codes.ts';
import { asPlaced } from '../../membership/metadata/duties.ts';
import type { ClusterMap } from '../../membership/metadata/protocol.ts';
import { DesiredPlacement } from '../../placement/desired-placement.ts';
import {
  belowQuorum,
  copiesWouldDrop,
  copyThere,
  majorityLost,
  metadataStopped,
  neededForMajority,
  nodeDead,
  nodeLives,
  nodeStarting,
  noSuchCopy,
  removalDropsCopies,
  removeSelf,
  voterDown,
  withFix,
} from './codes.ts';
import type { MemberOrder } from './orders.ts';

/** @returns warnings @throws {OperationError} what is in its way */
export function judgeOrder(order: MemberOrder, facts: ClusterFacts): readonly string[] {
  const { metadata } = facts;
  switch (order.kind) {
    case 'drain':
      return ofDrain(facts);
    case 'undrain':
      return [];
    default:
      if (isStopped(metadata, facts)) throw noMetadataQuorum(facts);
  }
  switch (order.kind) {
    case 'stay':
    case 'replicas':
      return [];
    case 'leave':
      requireServed(facts);
      return ofLeave(facts);
    case 'remove':
    case 'replace':
      return ofRemoval(order, facts);
    case 'rebalance':
      requireServed(facts);
      return [];
    case 'move':
      return ofMove(order, facts);
    case 'standby':
      return ofStandby(order, facts);
  }
}

/**
 * A new node is ready a moment before the map has its start, and the rules of the map would take it for one that never ran.
 * @throws {OperationError} `nodeStarting`, which is worth waiting for; `metadataStopped` where nobody can note the start
 */
export function refuseWhileStarting(order: MemberOrder, facts: ClusterFacts): void {
  const { members, metadata, report } = facts;
  if (order.kind !== 'replace' && order.kind !== 'move') return;
  const taker = order.kind === 'replace' ? order.by : order.to;
  const isUnnoted = report.map?.nodes.find(({ id }) => id === taker)?.started === null;
  if (!isUnnoted || !members.some(({ id, alive }) => id === taker && alive)) return;
  throw isStopped(metadata, facts) ? noMetadataQuorum(facts) : nodeStarting(taker);
}

/** Returns a warning for each node that cannot receive the replicas that the map `next` assigns to it. */
export function judgeReceivers({ members, shards }: ClusterFacts, next: ClusterMap): readonly string[] {
  const desired = new DesiredPlacement(next);
  return members.flatMap(({ id, alive }) => {
    if (alive && desired.shortage(id) === 0) return [];
    const waiting = shards.filter(
      ({ shard, voters }) => voters?.includes(id) === false && desired.goals[shard]!.voters.includes(id),
    );
    if (waiting.length === 0) return [];
    const [state, fix] = alive ? ['low on disk space', 'Free up space on it'] : ['down', 'Start or remove it'];
    return [`${id} is ${state}, so ${formatPlural(waiting.length, 'shard')} that must move to it will wait. ${fix}.`];
  });
}

/**
 * Refuses an operation after which shards could no longer have five replicas. Only a removal can accept that.
 * @returns warnings
 * @throws {OperationError} `copiesWouldDrop`
 */
export function judgeReplicaCount(
  order: MemberOrder | { readonly kind: 'join' },
  map: ClusterMap,
  next: ClusterMap,
): string[] {
  if (map.replicas < 5) return [];

  const before = new DesiredPlacement(asPlaced(map));
  const { replicaCount } = new DesiredPlacement(asPlaced(next), before);
  if (before.replicaCount < map.replicas || replicaCount >= map.replicas) return [];
  if (order.kind !== 'remove' && order.kind !== 'replace') throw copiesWouldDrop(replicaCount);
  if (order.acceptsFewerReplicas !== true) throw removalDropsCopies(order.node, replicaCount);

  return [
    `Shards will have ${replicaCount} replicas instead of 5 until you add a node. ` +
      'If another node is down too, this waits until that node returns or is removed.',
  ];
}

function ofDrain({ members, report }: ClusterFacts): string[] {
  const others = members.filter((member) => !member.isSelf && member.alive && isInCluster(member));
  return others.length > 0 ? [] : [`No other node is up, so ${report.self.id} will keep leading its shards.`];
}

function ofLeave(facts: ClusterFacts): string[] {
  const others = facts.members.filter((member) => !member.isSelf && isStorageMember(member));
  const hasNoVote = facts.members.some(({ isSelf, keepsMail, isStandby }) => isSelf && (!keepsMail || isStandby));
  const dead = others.filter(({ alive }) => !alive);
  const found = dead.map(
    ({ id }) =>
      `${id} is down, and shards that must move to it will wait. If it is permanently lost, run "ringpost remove ${id}".`,
  );
  return hasNoVote ? [] : [...found, ...ofNumber(others.length, facts)];
}

function ofStandby({ node, isStandby }: Extract<MemberOrder, { kind: 'standby' }>, facts: ClusterFacts): string[] {
  requireServed(facts);
  const member = memberOf(facts, node);
  if (member.isStandby === isStandby) return [];
  if (!isStandby) {
    if (!member.alive) throw nodeDead(node);
    return [`Writes will wait for ${node} wherever a quorum needs it. If it is far away, that adds latency.`];
  }
  const others = facts.members.filter((other) => other.id !== node && isStorageMember(other));
  const down = others.find(({ alive }) => !alive);
  // Its votes would have to move to, or rest on, a node that is down.
  if (down !== undefined) throw voterDown(down.id, node);
  if (!member.alive) throw nodeDead(node);
  return others.length > 2
    ? []
    : [`Only ${formatPlural(others.length, 'voting node')} will store data. A standby does not replace one.`];
}

const isStorageMember = ({ state, isWitness, isStandby, keepsMail }: MemberFact): boolean =>
  state === 'member' && !isWitness && !isStandby && keepsMail;

/** @param left nodes that hold mail */
function ofNumber(left: number, { members }: ClusterFacts): string[] {
  if (left === 1) return ['Only one node will remain, so all data will be stored on one disk.'];
  if (left > 2 || members.some(({ isWitness, state }) => isWitness && state === 'member')) return [];
  return ['Only two nodes will remain. Both will store all data, but neither can run without the other.'];
}

type Removal = Extract<MemberOrder, { kind: 'remove' | 'replace' }>;

function ofRemoval({ kind, node, isForced }: Removal, facts: ClusterFacts): string[] {
  const member = memberOf(facts, node);
  const others = facts.members.filter((other) => other.id !== node && isStorageMember(other));
  const isFewer = kind === 'remove' && member.state !== 'removed' && member.keepsMail && !member.isStandby;
  const found = isFewer ? ofNumber(others.length, facts) : [];
  if (member.isSelf) throw removeSelf(node);
  const after = member.alive ? onceCutOff(member.id, facts) : facts;
  // No order could undo that, so no word of the operator's lets it pass.
  if (isStopped(after.metadata, after)) throw neededForMajority(node);
  if (member.alive && member.state !== 'removed' && !isForced) throw nodeLives(node);
  // Of one that nobody leads, and that the node asked has no copy of, nobody knows the voters.
  const stopped = after.shards.filter((shard) => shard.voters?.includes(node) !== false && isLost(shard, after));
  if (stopped.length === 0) return found;
  const dead = stopped.flatMap(({ voters }) => voters ?? []).filter((id) => !memberOf(after, id).alive);
  const what = lossOf(stopped);
  if (!isForced) throw withFix(majorityLost(node, what, listOf(dead)), networkFix(facts));
  const awaited = dead.filter((id) => id !== node);
  const back = awaited.length === 0 ? '' : `${listOf(awaited)} returns or `;
  const network = networkFix(facts);
  if (network !== null) return [...found, `${what}. First ${network}.`];
  return [...found, `${what}. They stay stopped until ${back}you run "ringpost promote".`];
}

/** A node that lives is cut off in the moment in which it is removed: what it votes in has to do without it. */
function onceCutOff(node: NodeId, facts: ClusterFacts): ClusterFacts {
  const without = (shard: ShardFact): ShardFact => {
    const { voters, witness, catchingUp, copies } = shard;
    if (voters?.includes(node) !== true) return shard;
    const hasCopy = copies !== null && node !== witness && !catchingUp.includes(node);
    return { ...shard, isServed: false, copies: hasCopy ? copies - 1 : copies };
  };
  const members = facts.members.map((member) => (member.id === node ? { ...member, alive: false } : member));
  return { ...facts, members, shards: facts.shards.map(without), metadata: without(facts.metadata) };
}

/** Also with a majority, where that is a witness and a node that lacks mail. */
const isLost = (shard: ShardFact, facts: ClusterFacts): boolean =>
  isStopped(shard, facts) || (!shard.isServed && shard.copies === 0);

/** What goes with a node: shards that nobody else has a living copy of, and those that have one that cannot go on alone. */
function lossOf(stopped: readonly ShardFact[]): string {
  const say = (shards: readonly ShardFact[], lack: string): string[] => {
    const which = rangesOf(shards.map(({ shard }) => shard));
    return shards.length === 0 ? [] : [`${formatPlural(shards.length, 'shard')} (${which}) would have no ${lack}`];
  };
  const gone = stopped.filter(({ copies }) => copies === 0);
  const alone = stopped.filter(({ copies }) => copies !== 0);
  return [...say(gone, 'available replica'), ...say(alone, 'quorum')].join(' and ');
}

function ofMove({ shard, from, to }: Extract<MemberOrder, { kind: 'move' }>, facts: ClusterFacts): string[] {
  const fact = facts.shards[shard];
  for (const id of [from, to]) memberOf(facts, id);
  // What it is about is looked at by the rules of the map, too: a shard that there is not, a node that was removed.
  if (fact === undefined) return [];
  requireServed({ ...facts, shards: [fact] });
  const holders = fact.voters ?? fact.desired ?? [];
  // Ordered before, and done by now or under way.
  const isRepeated = facts.report.map?.moves?.some((move) => move.shard === shard && move.to === to) === true;
  if (isRepeated) return [];
  if (!holders.some((id) => id === from)) throw noSuchCopy(shard, from, listOf(holders));
  if (holders.some((id) => id === to)) throw copyThere(shard, to);
  if (!memberOf(facts, to).alive) throw nodeDead(to);
  return [];
}

/** Too few of its voters live. One that nobody leads just now has a leader in a moment, as when one hands over to another. */
function isStopped({ isServed, voters }: ShardFact, { members }: ClusterFacts): boolean {
  if (isServed || voters === null) return !isServed;
  const living = voters.filter((node) => members.some(({ id, alive }) => id === node && alive));
  return living.length * 2 <= voters.length;
}

export function requireServed(facts: ClusterFacts): void {
  const stopped = facts.shards.filter((shard) => isStopped(shard, facts));
  if (stopped.length === 0) return;
  const voters = [...new Set(stopped.flatMap(({ voters: of }) => of ?? []))];
  const are = stopped.length === 1 ? 'has' : 'have';
  const error = belowQuorum(`${formatPlural(stopped.length, 'shard')} ${are} no quorum`, listOf(voters));
  throw withFix(error, networkFix(facts));
}

const noMetadataQuorum = (facts: ClusterFacts): OperationError =>
  withFix(metadataStopped(listOf(facts.metadata.voters ?? [])), networkFix(facts));

function memberOf({ members }: ClusterFacts, node: string): MemberFact {
  const member = members.find(({ id }) => id === node);
  if (member === undefined || member.state === 'unknown') throw nodeUnknown(node);
  return member;
}

const listOf = (nodes: readonly string[]): string => [...new Set(nodes)].sort().join(', ') || 'the other nodes';
