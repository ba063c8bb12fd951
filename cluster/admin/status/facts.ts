/**
 * Turns a node's report into one row per shard, one row per node, and their totals.
 *
 * If there are several views of a shard, the leader of the newest term wins, because only it knows what is committed. A shard with no
 * view at all is described by its leader's claim.
 */
import type { NodeId } from '../../../runtime/base/ids.ts';
import { keepsMail } from '../../membership/metadata/duties.ts';
import { isDiskFull, isWitness } from '../../membership/metadata/protocol.ts';
import { regionOf } from '../../membership/metadata/regions.ts';
import type { ConnectFailure } from '../../mesh/contact.ts';
import { Connectivity } from './connectivity.ts';
import type { ClusterReport, GroupReport, PeerReport } from './report.ts';

/**
 * `ok`: has a leader, and all desired replicas are up. `moving`: replicas are being added, removed or caught up. `degraded`: a replica
 * is on a node that is down, full or cut off from the leader. `leaderless`: an election is pending. `stopped`: no quorum. `damaged`: the local replica is corrupt.
 */
export type ShardState = 'ok' | 'moving' | 'degraded' | 'leaderless' | 'stopped' | 'damaged';

export interface ShardFact {
  readonly shard: number;
  readonly leader: NodeId | null;
  readonly term: number | null;
  /** Null: not known here. */
  readonly voters: readonly NodeId[] | null;
  /** One of them, which holds no mail; null: all hold it. */
  readonly witness: NodeId | null;
  readonly learners: readonly NodeId[];
  /** Null: no map yet. */
  readonly desired: readonly NodeId[] | null;
  readonly committed: number | null;
  /** Voters that live and lack mail: they were away, and get it now. */
  readonly catchingUp: readonly NodeId[];
  /** Voters that live and have all the mail, as far as this node sees. */
  readonly copies: number | null;
  /** The newest mail may be on the leader's disk alone. */
  readonly isOnOneDisk: boolean;
  readonly isServed: boolean;
  readonly state: ShardState;
}

export interface MemberFact {
  readonly id: NodeId;
  /** `admitted`: the cluster has recorded no start of it yet. `unknown`: it is in no map that this node knows. */
  readonly state: 'member' | 'leaving' | 'removed' | 'admitted' | 'unknown';
  readonly isSelf: boolean;
  /** It votes and holds no mail. */
  readonly isWitness: boolean;
  /** It stores mail and does not vote. */
  readonly isStandby: boolean;
  readonly keepsMail: boolean;
  /** This node reaches it, directly or through other nodes. */
  readonly alive: boolean;
  /** This node reaches it directly. */
  readonly isReachable: boolean;
  /** It is `alive`, or has no link but shows other signs of life. */
  readonly isRunning: boolean;
  /** Why this node cannot connect to it. */
  readonly failure: ConnectFailure | null;
  readonly sinceMs: number | null;
  readonly address: string | null;
  /** Empty if the node has no label, or until all nodes support regions. */
  readonly region: string;
  readonly zone: string;
  readonly host: string;
  readonly version: string | null;
  readonly incarnation: number | null;
  readonly leads: number;
  /** Shards that it votes in. */
  readonly replicas: number;
  /** Of them, those whose newest mail it lacks and gets now. */
  readonly catchingUp: number;
  /** Percent of the time that its core works; null: it is dead, or has not said. */
  readonly load: number | null;
  /** Its clock less this node's. */
  readonly clockAheadMs: number | null;
  /** From this node. Null for this node itself, and for one that is down or not measured. */
  readonly roundTripMs: number | null;
  readonly lastRefusal: PeerReport['refusal'];
}

export interface ShardSum {
  readonly total: number;
  readonly served: number;
  /** With exactly the copies that they should have. */
  readonly atGoal: number;
  /** Number of living copies -> shards. */
  readonly copies: Readonly<Record<string, number>>;
}

export interface ClusterFacts {
  readonly report: ClusterReport;
  readonly connectivity: Connectivity;
  /** By id. */
  readonly members: readonly MemberFact[];
  /** Of actors: 0 … shardCount - 1. */
  readonly shards: readonly ShardFact[];
  /** The metadata group. */
  readonly metadata: ShardFact;
  readonly sum: ShardSum;
  /** Copies that a shard should have now; null: not known. */
  readonly goal: number | null;
}

export function factsOf(report: ClusterReport): ClusterFacts {
  const connectivity = new Connectivity(report);
  const views = bestViews(report.groups, connectivity);
  const claims = bestClaims(report, connectivity);
  const all = Array.from({ length: report.shardCount + 1 }, (_, shard) =>
    shardFact(report, shard, views.get(shard), claims.get(shard), connectivity),
  );
  const shards = all.slice(0, report.shardCount);
  const witnesses = new Set(report.map?.nodes.filter(isWitness).map(({ id }) => id));
  const goals = shards.map(({ desired }) => desired?.filter((node) => !witnesses.has(node)).length ?? 0);
  return {
    report,
    connectivity,
    shards,
    metadata: all[report.shardCount] as ShardFact,
    members: membersOf(report, shards, connectivity),
    sum: sumOf(shards),
    goal: report.placement === null ? null : goals.reduce((most, each) => Math.max(most, each), 0),
  };
}

/** A leader of a newer term knows more than any other; of one term, whoever has more committed. */
function bestViews(groups: readonly GroupReport[], connectivity: Connectivity): ReadonlyMap<number, GroupReport> {
  const best = new Map<number, GroupReport>();
  for (const group of groups) {
    const before = best.get(group.shard);
    if (before === undefined || knowsMore(group, before, connectivity)) best.set(group.shard, group);
  }
  return best;
}

function knowsMore(one: GroupReport, other: GroupReport, connectivity: Connectivity): boolean {
  // A replica can lose an election and keep its newer term for as long as it has no link to the leader.
  const serves = (leader: GroupReport, behind: GroupReport): boolean =>
    leader.isServed && behind.leader === null && connectivity.isCut(leader.node, behind.node);
  if (serves(one, other) || serves(other, one)) return serves(one, other);
  if (one.term !== other.term) return one.term > other.term;
  if (one.role !== other.role && (one.role === 'leader' || other.role === 'leader')) return one.role === 'leader';
  return one.committed > other.committed;
}

interface Claimed {
  readonly node: NodeId;
  readonly term: number;
}

/** The claims of a node without a link to this one are out of date. */
function bestClaims({ claims }: ClusterReport, { routes }: Connectivity): ReadonlyMap<number, Claimed> {
  const best = new Map<number, Claimed>();
  for (const { node, shard, term } of claims) {
    if (routes.get(node)?.length !== 1) continue;
    if (term > (best.get(shard)?.term ?? -1)) best.set(shard, { node, term });
  }
  return best;
}

function shardFact(
  report: ClusterReport,
  shard: number,
  view: GroupReport | undefined,
  claim: Claimed | undefined,
  connectivity: Connectivity,
): ShardFact {
  const living = new Set(connectivity.routes.keys());
  // A claim of the same term is the same leader; a newer one has not reached the replica here.
  const isClaimNewer = claim !== undefined && (view === undefined || claim.term > view.term || view.leader === null);
  const desired = report.placement?.voters[shard] ?? null;
  const voters = view?.voters ?? null;
  const known = isClaimNewer ? claim.node : (view?.leader ?? null);
  const leader = known ?? presumedLeader(report, likelyVoters({ voters, desired }) ?? [], connectivity);
  const isLed = leader !== null && living.has(leader);
  const isServed = isLed && (isClaimNewer || view?.role !== 'leader' || view.isServed);
  const catchingUp = lackingOf(view).filter((node) => living.has(node) && voters?.includes(node) === true);
  const paused = shard === report.shardCount ? [] : pausedVoters(report, voters ?? [], leader, living);
  const isFed = (node: NodeId): boolean => !paused.includes(node) && !(isLed && connectivity.isCut(leader, node));
  const current = new Set([...living].filter(isFed));
  const holding = voters?.filter((node) => current.has(node) && node !== view?.witness);
  const copies = holding?.filter((node) => !catchingUp.includes(node)).length ?? null;
  const witness = view?.witness ?? null;
  const isOnOneDisk = isServed && view?.isOnOneDisk === true;
  const learners = view?.learners ?? [];
  const fact = { shard, voters, witness, desired, catchingUp, copies, isOnOneDisk, isServed, learners };
  return {
    ...fact,
    leader: isLed ? leader : null,
    term: isClaimNewer ? claim.term : (view?.term ?? null),
    committed: view?.committed ?? null,
    state:
      view !== undefined && view.damagedFrom !== null
        ? 'damaged'
        : isLed
          ? ledStateOf(fact, current)
          : unledStateOf(likelyVoters({ voters, desired }), connectivity),
  };
}

/**
 * A node before 0.4.0 relays no questions, so a node behind it cannot say what it leads. The others would have elected a leader for
 * a shard of that node by now, unless they heard from one.
 */
function presumedLeader(
  { surveys }: ClusterReport,
  voters: readonly NodeId[],
  connectivity: Connectivity,
): NodeId | null {
  const isUnasked = (node: NodeId): boolean =>
    (connectivity.routes.get(node)?.length ?? 0) > 1 &&
    surveys?.find((each) => each.node === node)?.hasAnswered !== true;
  return voters.find((node) => isUnasked(node) && canWin(node, voters, connectivity)) ?? null;
}

/** A node without a replica, or with one that is still empty, knows only which nodes should vote. */
export const likelyVoters = ({ voters, desired }: Pick<ShardFact, 'voters' | 'desired'>): readonly NodeId[] | null =>
  voters === null || voters.length === 0 ? (desired ?? voters) : voters;

function canWin(node: NodeId, voters: readonly NodeId[], connectivity: Connectivity): boolean {
  const votes = voters.filter((voter) => connectivity.isUp(voter) && !connectivity.isCut(node, voter));
  return connectivity.isUp(node) && 2 * votes.length > voters.length;
}

/** Followers with a full disk receive no mail while the other voters have a majority (`placement/full-replicas.ts`). */
function pausedVoters(
  { map }: ClusterReport,
  voters: readonly NodeId[],
  leader: NodeId | null,
  living: ReadonlySet<NodeId>,
): NodeId[] {
  const full = voters.filter(
    (node) => node !== leader && map?.nodes.some((each) => each.id === node && isDiskFull(each)),
  );
  const others = voters.filter((node) => living.has(node) && !full.includes(node));
  return 2 * others.length > voters.length ? full : [];
}

/** Only a leader knows it of others. */
function lackingOf(view: GroupReport | undefined): readonly NodeId[] {
  if (view === undefined) return [];
  return view.role === 'leader' ? (view.catchingUp ?? []) : view.isInstalling ? [view.node] : [];
}

function unledStateOf(voters: readonly NodeId[] | null, connectivity: Connectivity): ShardState {
  return voters === null || voters.some((node) => canWin(node, voters, connectivity)) ? 'leaderless' : 'stopped';
}

function ledStateOf(
  { voters, desired, learners, catchingUp }: Pick<ShardFact, 'voters' | 'desired' | 'learners' | 'catchingUp'>,
  living: ReadonlySet<NodeId>,
): ShardState {
  // Led by another node, without a replica here: what it should have is taken for what it has.
  if (voters === null) return 'ok';
  if (desired !== null && !isSameSet(voters, desired)) return 'moving';
  if (catchingUp.length > 0 || learners.some((node) => desired?.includes(node) === true)) return 'moving';
  return voters.every((node) => living.has(node)) ? 'ok' : 'degraded';
}

export function isSameSet(some: readonly NodeId[], others: readonly NodeId[]): boolean {
  return some.length === others.length && some.every((node) => others.includes(node));
}

function sumOf(shards: readonly ShardFact[]): ShardSum {
  const copies: Record<string, number> = {};
  for (const shard of shards) {
    const count = String(shard.copies ?? '?');
    copies[count] = (copies[count] ?? 0) + 1;
  }
  return {
    total: shards.length,
    served: shards.filter(({ isServed }) => isServed).length,
    atGoal: shards.filter(isAtGoal).length,
    copies,
  };
}

export const isAtGoal = ({ voters, desired }: ShardFact): boolean =>
  voters !== null && desired !== null && isSameSet(voters, desired);

function membersOf(report: ClusterReport, shards: readonly ShardFact[], connectivity: Connectivity): MemberFact[] {
  const { self, map } = report;
  const records = new Map(map?.nodes.map((node) => [node.id, node]));
  const peers = new Map(report.peers.map((peer) => [peer.id, peer]));
  const ids = [...new Set([self.id, ...records.keys(), ...peers.keys()])].sort();
  return ids.map((id): MemberFact => {
    const record = records.get(id);
    const peer = peers.get(id);
    const isSelf = id === self.id;
    const isReachable = isSelf || peer?.status === 'alive';
    const isRunning = connectivity.isRunning(id) && (isReachable || record?.state !== 'removed');
    const isAdmitted = record?.state === 'member' && record.started === null && !connectivity.isUp(id);
    return {
      id,
      isSelf,
      isWitness: record !== undefined && isWitness(record),
      isStandby: record?.isStandby === true,
      keepsMail: record === undefined || keepsMail(record),
      state: isAdmitted ? 'admitted' : (record?.state ?? 'unknown'),
      alive: connectivity.isUp(id),
      isReachable,
      isRunning,
      failure: peer?.contact?.outbound ?? null,
      sinceMs: isSelf ? self.startedMs : (peer?.sinceMs ?? null),
      // A peer that dialled us is linked from a port where nobody listens.
      address: isSelf ? self.meshAddress : record?.address || peer?.address || null,
      region: map === null || record === undefined ? '' : regionOf(map, record),
      zone: record?.zone ?? '',
      host: record?.host ?? '',
      version: (isSelf ? self.version : peer?.version) ?? record?.started?.version ?? null,
      incarnation: (isSelf ? self.incarnation : peer?.incarnation) ?? record?.started?.incarnation ?? null,
      leads: shards.filter(({ leader }) => leader === id).length,
      replicas: shards.filter(({ voters }) => voters?.includes(id) === true).length,
      catchingUp: shards.filter((shard) => shard.catchingUp.includes(id)).length,
      load: connectivity.isUp(id) ? (report.loads?.find(({ node }) => node === id)?.load ?? null) : null,
      clockAheadMs: isSelf ? 0 : (peer?.wallAheadMs ?? null),
      roundTripMs: isReachable ? (peer?.roundTripMs ?? null) : null,
      lastRefusal: peer?.refusal ?? null,
    };
  });
}

/** Voters that store mail, whether up or down. */
export const replicaCount = ({ voters, witness }: ShardFact): number =>
  voters?.filter((node) => node !== witness).length ?? 0;

/** True for nodes that are in the cluster map and not removed. */
export const isInCluster = ({ state }: MemberFact): boolean => state !== 'removed' && state !== 'unknown';

/** True for started members that count towards a quorum. Edge nodes and standbys do not. */
export const isVoter = ({ state, keepsMail, isStandby }: MemberFact): boolean =>
  keepsMail && !isStandby && (state === 'member' || state === 'leaving');

export const holdsData = (member: MemberFact): boolean => isVoter(member) && !member.isWitness;

/** A node that reaches no other cannot tell a failed peer from a failed network, unless the peer's machine refuses. */
export function absenceOf({ failure }: MemberFact, { connectivity }: ClusterFacts): 'down' | 'unreachable' {
  const isSilent = failure !== null && failure.cause !== 'refused' && failure.cause !== 'rejected';
  return isSilent && connectivity.routes.size === 1 ? 'unreachable' : 'down';
}
