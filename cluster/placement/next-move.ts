/**
 * Chooses a leader's next action to move one shard towards its goal.
 *
 *     remove unwanted learners ─> promote ready learners ─> add missing learners ─> remove extra voters ─> transfer leadership
 *
 * Guarantees: pure, and one change at a time. A voter is removed only when all desired voters vote, or when it is lost and its
 * successor is ready. A live one is removed only when two others have all the mail (one, if one is wanted; three, with five replicas).
 * A suspect is neither added nor removed unless the map has removed it,
 * and a dead desired node blocks no other addition. An even number of voters is entered only when the next step can follow.
 * Leaves to others: concurrency limits (`step.ts`), final validation (`../raft/configuration.ts`).
 */
import type { NodeId } from '../../runtime/base/ids.ts';
import type { GroupStatus } from '../replication/status.ts';
import type { ConfigurationChange } from '../raft/protocol.ts';
import type { Goal, Goals } from './desired-placement.ts';
import { mayWitnessVote } from './witness.ts';

/** What is looked at of a replica that leads. */
export type GroupView = Pick<
  GroupStatus,
  | 'shard'
  | 'role'
  | 'term'
  | 'leader'
  | 'isServed'
  | 'isEmpty'
  | 'committed'
  | 'configuration'
  | 'isChanging'
  | 'transferTo'
  | 'followers'
>;

/** What this node knows of the nodes, itself included. */
export interface NodesView {
  readonly self: NodeId;
  /** False: this node should lead nothing (a slow disk, a wrong clock). */
  readonly mayLead: boolean;
  isAlive(node: NodeId): boolean;
  /** Alive for a while. */
  isSteady(node: NodeId): boolean;
  /** Should be given leaders. */
  isFit(node: NodeId): boolean;
  /** Its disk is slow, so it should lead only what no other node can. */
  isSlow?(node: NodeId): boolean;
}

export interface Circumstances {
  readonly lagEntriesMax: number;
  /** This node has led the shard for a while. */
  readonly isSettled: boolean;
  /** No transfer came to nothing a moment ago. */
  readonly mayTransfer: boolean;
  /** A learner has waited long enough for a second one. */
  readonly isPairOverdue: boolean;
  mayCopyTo(node: NodeId): boolean;
}

export type Move =
  | { readonly kind: 'change'; readonly change: ConfigurationChange }
  /** `isUrgent`: this node should lead nothing. */
  | { readonly kind: 'transfer'; readonly to: NodeId; readonly isUrgent: boolean }
  /** Look again: time alone brings it on. */
  | { readonly kind: 'wait' }
  /** Until somebody comes alive, or the map is another one. */
  | { readonly kind: 'rest' };

export interface NextMove {
  readonly move: Move;
  /** A learner that is ready waits for a second one. */
  readonly isPairing: boolean;
}

/** Copies that have to be whole before a living node gives its own up. */
const wholeCopiesMin = 2;
const majorityOfFive = 3;

interface Case {
  readonly group: GroupView;
  readonly goal: Goal;
  readonly desired: Goals;
  readonly nodes: NodesView;
  readonly at: Circumstances;
  /** Should vote and do not, the preferred first. */
  readonly missing: readonly NodeId[];
  /** Of them, those whose copy is there. */
  readonly ready: readonly NodeId[];
  /** Vote and should not. */
  readonly unwanted: readonly NodeId[];
  /** Of them, those that nobody has to be asked about. */
  readonly removable: readonly NodeId[];
}

const wait: Move = { kind: 'wait' };
const rest: Move = { kind: 'rest' };

/** @param group led by this node */
export function nextMove(group: GroupView, desired: Goals, nodes: NodesView, at: Circumstances): NextMove {
  const goal = desired.goal(group.shard);
  if (!group.isServed || group.isChanging || group.transferTo !== null) return { move: wait, isPairing: false };
  const { voters } = group.configuration;
  const missing = goal.voters.filter((node) => !voters.includes(node));
  const ready = missing.filter((node) => {
    const isReady = nodes.isAlive(node) && keepsUp(group, node, at.lagEntriesMax);
    return isReady && (node !== goal.witness || mayWitnessVote(group, goal));
  });
  const unwanted = voters.filter((node) => !goal.voters.includes(node)).sort();
  const removable = unwanted.filter((node) => mayLeave(node, group, desired, nodes));
  const it: Case = { group, goal, desired, nodes, at, missing, ready, unwanted, removable };
  // The only voter has no successor until it has added one.
  const hasSuccessor = voters.some((node) => node !== nodes.self && node !== group.configuration.witness);
  if (!nodes.mayLead && hasSuccessor) return { move: handOver(it, true), isPairing: false };
  // Nobody has started yet by this map: it says nothing of where copies should be.
  if (goal.voters.length === 0) return { move: rest, isPairing: false };
  const better = betterLeaders(it);
  const to = better.find((node) => nodes.isFit(node) && keepsUp(group, node, at.lagEntriesMax));
  if (to !== undefined && at.mayTransfer) return { move: { kind: 'transfer', to, isUrgent: true }, isPairing: false };
  const promoted = promote(it);
  const move = dropLearner(it) ?? dropWitness(it) ?? promoted ?? addLearner(it) ?? removeVoter(it) ?? lead(it);
  // No event reports that a better leader, or a new standby, has caught up.
  const awaitsStandby = formerStandbys(it).length > 0 && goal.learners.every((node) => nodes.isAlive(node));
  const isWaiting = move.kind === 'rest' && (better.length > 0 || awaitsStandby);
  return { move: isWaiting ? wait : move, isPairing: ready.length > 0 && promoted === null };
}

/** Returns the live voters that are less short of disk space than this node, or equally short and faster. The preferred one is first. */
function betterLeaders({ group, goal, desired, nodes }: Case): readonly NodeId[] {
  const own = desired.shortage(nodes.self);
  const isSlow = nodes.isSlow?.(nodes.self) === true;
  if (own === 0 && !isSlow) return [];

  const { voters, witness } = group.configuration;
  const able = voters.filter((node) => node !== witness && goal.voters.includes(node) && nodes.isAlive(node));
  return slowLast(desired.candidates(group.shard, able), nodes).filter((node) => {
    const shortage = desired.shortage(node);
    if (shortage !== own) return shortage < own;
    return isSlow && !nodes.isSlow?.(node) && !writesFewerKinds(desired, node, nodes.self);
  });
}

/** During a deploy, slow writes are better than refused ones. */
const writesFewerKinds = (desired: Goals, node: NodeId, than: NodeId): boolean =>
  desired.isAhead(node) && !desired.isAhead(than);

export function slowLast(candidates: readonly NodeId[], nodes: Pick<NodesView, 'isSlow'>): readonly NodeId[] {
  const rank = (node: NodeId): number => (nodes.isSlow?.(node) ? 1 : 0);
  return candidates.toSorted((a, b) => rank(a) - rank(b));
}

/** Whether a follower of this leader has all but what is on its way. */
export function keepsUp(
  group: Pick<GroupView, 'followers' | 'committed'>,
  node: NodeId,
  lagEntriesMax: number,
): boolean {
  const follower = group.followers.find((other) => other.node === node);
  if (follower === undefined || !follower.isAlive || follower.isInstalling) return false;
  return follower.state === 'replicate' && follower.match + lagEntriesMax >= group.committed;
}

/** The standbys that the shard is moving away from. They keep their replicas until the new standby has caught up. */
function formerStandbys({ group, goal, at }: Case): readonly NodeId[] {
  const former = group.configuration.learners.filter(
    (node) => goal.standbys?.includes(node) && !goal.learners.includes(node),
  );
  return former.length === 0 || goal.learners.every((node) => keepsUp(group, node, at.lagEntriesMax)) ? [] : former;
}

function dropLearner(it: Case): Move | null {
  const { group, goal, desired, nodes } = it;
  const wanted = [...goal.voters, ...goal.learners, ...formerStandbys(it)];
  const node = group.configuration.learners.find((other) => {
    return !wanted.includes(other) && mayRemove(other, desired, nodes);
  });
  return node === undefined ? null : { kind: 'change', change: { kind: 'remove', node } };
}

/** A group has one witness: before another becomes that, the old one goes. No copy goes with it. */
function dropWitness({ group, goal, ready }: Case): Move | null {
  const { witness } = group.configuration;
  if (witness === null || witness === goal.witness || !ready.some((node) => node === goal.witness)) return null;
  return { kind: 'change', change: { kind: 'remove', node: witness } };
}

/** Of a node that this map does not know, a newer one does. */
function mayRemove(node: NodeId, desired: Goals, nodes: NodesView): boolean {
  return desired.isGone(node) || (desired.isKnown(node) && nodes.isAlive(node));
}

/** A witness that is not wanted any more has nothing that could be missed: it goes dead or alive. */
function mayLeave(voter: NodeId, group: GroupView, desired: Goals, nodes: NodesView): boolean {
  return mayRemove(voter, desired, nodes) || (voter === group.configuration.witness && desired.isKnown(voter));
}

/** Whether the shard can do without this voter's replica. Other voters may still lack mail, because they were down or are new. */
function isSpare(it: Case, voter: NodeId): boolean {
  const { group, goal, desired, nodes, at, ready } = it;
  const { voters, witness } = group.configuration;
  if (!nodes.isAlive(voter) || voter === witness) return true;
  const others = [...voters, ...ready].filter((node) => ![voter, witness, goal.witness].includes(node));
  const whole = others.filter((node) => node === nodes.self || keepsUp(group, node, at.lagEntriesMax));
  const wanted = goal.voters.filter((node) => node !== goal.witness);
  if (whole.length < Math.min(wholeCopiesMin, wanted.length)) return false;
  const staying = whole.filter((node) => wanted.includes(node));
  if (needsThreeStaying(it, voter) && staying.length < Math.min(majorityOfFive, wanted.length)) return false;
  if (new Set(wanted.map((node) => desired.regionOf(node))).size < 2) return true;
  // No lag is tolerated here: an entry may have been acknowledged because this voter was its second region.
  return indexInTwoRegions(it, whole) >= Math.max(0, indexInTwoRegions(it, [...whole, voter]));
}

/**
 * Whether three of the replicas that stay must be current before this one goes. That holds with `copies.count = 5`, and for the first
 * step from five voters to three. A full disk is exempt from the latter: its replica is paused, and dropping it frees the space.
 */
function needsThreeStaying({ group, desired }: Case, voter: NodeId): boolean {
  if (desired.replicasWanted >= 5) return true;
  return group.shard !== desired.metadataShard && group.configuration.voters.length >= 5 && desired.shortage(voter) < 2;
}

/** Returns the last committed entry that these replicas store in two regions, or -1 if they are all in one. */
function indexInTwoRegions({ group, desired, nodes }: Case, replicas: readonly NodeId[]): number {
  const matchOf = (node: NodeId): number =>
    node === nodes.self ? group.committed : (group.followers.find((other) => other.node === node)?.match ?? 0);
  const regions = Map.groupBy(replicas, (node) => desired.regionOf(node));
  const ends = [...regions.values()].map((own) => Math.max(...own.map(matchOf)));
  return Math.min(group.committed, ends.sort((a, b) => b - a)[1] ?? -1);
}

function promote(it: Case): Move | null {
  const [node] = it.ready;
  if (node === undefined || !mayPromote(it)) return null;
  const isWitness = node === it.goal.witness;
  const lost = isWitness ? undefined : lostVoter(it);
  return { kind: 'change', change: lost ? { kind: 'remove', node: lost } : { kind: 'promote', node, isWitness } };
}

/**
 * Returns a removed or absent voter that should go before its successor votes. Of three voters with one lost, the two others are a majority.
 * Of four they are not, so the shard would stop permanently if the successor lost its disk too. The same holds for five with two lost.
 */
function lostVoter({ group, desired, nodes, unwanted }: Case): NodeId | undefined {
  const { voters, witness } = group.configuration;
  const dead = voters.filter((node) => !nodes.isAlive(node));
  if (witness !== null || voters.length % 2 === 0 || 2 * dead.length > voters.length) return undefined;
  return dead.find((node) => desired.isGone(node) && unwanted.includes(node));
}

function mayPromote(it: Case): boolean {
  const { group, goal, nodes, at, missing: lacking, ready, removable } = it;
  const count = group.configuration.voters.length;
  // The witness comes last, so no copy waits for it.
  const missing = lacking.filter((node) => node !== goal.witness || ready.includes(node));
  if (count % 2 === 0 || ready.length > 1) return true;
  // Enough vote already: an even number is made only to be ended at once, by the removal of another.
  if (count >= goal.voters.length) {
    return missing.length === 1 && removable.some((node) => isSpare(it, node));
  }
  if (missing.length === 1 || at.isPairOverdue) return true;
  return !missing.some((node) => !ready.includes(node) && nodes.isAlive(node));
}

function addLearner(it: Case): Move | null {
  const node = lacking(it).find((other) => it.at.mayCopyTo(other));
  return node === undefined ? null : { kind: 'change', change: { kind: 'addLearner', node } };
}

/** Living nodes that should have a copy, and none is on its way to them. */
function lacking({ group, goal, nodes, missing }: Case): NodeId[] {
  const { voters, learners } = group.configuration;
  const members = [...voters, ...learners];
  return [...missing, ...goal.learners].filter((node) => !members.includes(node) && nodes.isAlive(node));
}

function removeVoter(it: Case): Move | null {
  const { group, nodes, missing, unwanted, removable } = it;
  if (missing.length > 0) return null;
  const { voters } = group.configuration;
  const node = leavesFirst(it)[0];
  if (node === undefined) return null;
  // A living voter less, and beside it one that is dead and has to stay: what is left would survive less than before.
  const isHalf = voters.length % 2 === 1 && unwanted.length > 1 && removable.length < 2;
  if (isHalf && nodes.isAlive(node)) return null;
  if (node === nodes.self) return handOver(it, false);
  if (!isSpare(it, node)) return null;
  const left = voters.filter((other) => other !== node);
  if (left.filter((other) => nodes.isAlive(other)).length * 2 <= left.length) return null;
  return { kind: 'change', change: { kind: 'remove', node } };
}

/** The dead, then the others by name, this node last: whoever leads then removes it. */
function leavesFirst({ nodes, removable }: Case): NodeId[] {
  const rank = (node: NodeId): number => (node === nodes.self ? 2 : Number(nodes.isAlive(node)));
  return [...removable].sort((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1));
}

/** To the first that should vote (or, if it is urgent, that does), lives, is fit, and has all. */
function handOver({ group, goal, desired, nodes, at }: Case, isUrgent: boolean): Move {
  const { voters, witness } = group.configuration;
  const others = voters.filter((node) => node !== nodes.self && node !== witness && nodes.isAlive(node));
  const candidates = others.filter((node) => isUrgent || goal.voters.includes(node));
  const to = slowLast(desired.candidates(group.shard, candidates), nodes).find((node) => {
    return nodes.isFit(node) && keepsUp(group, node, at.lagEntriesMax);
  });
  if (to !== undefined && at.mayTransfer) return { kind: 'transfer', to, isUrgent };
  return candidates.length > 0 ? wait : rest;
}

/** Returns the node that should lead now. While the assigned leader is down, unfit or slow, another voter in the leader region stands in. */
function leaderOf({ group, goal, desired, nodes }: Case): NodeId | null {
  const { assigned, voters } = goal;
  const isAble = (node: NodeId): boolean => nodes.isAlive(node) && nodes.isFit(node) && !nodes.isSlow?.(node);
  if (assigned === null || isAble(assigned) || desired.isInLeaderRegion(nodes.self)) return assigned;
  const near = voters.filter(
    (node) => desired.isInLeaderRegion(node) && isAble(node) && !writesFewerKinds(desired, node, nodes.self),
  );
  return desired.candidates(group.shard, near)[0] ?? assigned;
}

/** The last step, when the replicas are in place: transfers leadership to the node that should have it. */
function lead(it: Case): Move {
  const { group, goal, nodes, at, missing, ready } = it;
  // A new leader would restart a snapshot that is in progress.
  if (missing.some((node) => !ready.includes(node) && nodes.isAlive(node))) return wait;
  // Filling a standby over a slow link can take hours, so leadership does not wait for its turn.
  const unstarted = lacking(it);
  if (unstarted.some((node) => goal.standbys?.includes(node) !== true)) return wait;
  const assigned = leaderOf(it);
  // No event reports that a snapshot may start, or that a replica has become spare.
  const idle = unstarted.length === 0 && it.removable.every((node) => isSpare(it, node)) ? rest : wait;
  if (assigned === null || assigned === nodes.self || !nodes.isAlive(assigned)) return idle;
  if (!group.configuration.voters.includes(assigned)) return idle;
  if (it.desired.shortage(assigned) > it.desired.shortage(nodes.self)) return idle;
  const isDue = at.isSettled && at.mayTransfer && nodes.isSteady(assigned) && nodes.isFit(assigned);
  const isTooSlow = nodes.isSlow?.(assigned) === true && !writesFewerKinds(it.desired, nodes.self, assigned);
  if (!isDue || isTooSlow || !keepsUp(group, assigned, at.lagEntriesMax)) return wait;
  return { kind: 'transfer', to: assigned, isUrgent: false };
}
