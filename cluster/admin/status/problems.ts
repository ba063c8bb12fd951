/**
 * Finds the problems of a cluster, most serious first. Each has a stable code, the affected nodes and shards, a text and a fix.
 *
 * The facts come from `facts.ts`; `screens.ts` renders the result.
 */
import { isStandalone } from '../../../runtime/base/embedding.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { formatCount, formatPlural } from '../../../runtime/cli/units.ts';
import { livenessSettings } from '../../membership/liveness/settings.ts';
import { standbyProblems } from '../standby/standby-status.ts';
import {
  absenceOf,
  type ClusterFacts,
  holdsData,
  isInCluster,
  isVoter,
  likelyVoters,
  type MemberFact,
  type ShardFact,
} from './facts.ts';
import { formatMoment, formatSpan, rangesOf } from './format.ts';
import { linkProblems, networkFix, placeOf, promotionAdvice, quorumFix } from './link-problems.ts';
import { clauseOf, nodeProblem, type Problem, type ProblemCode } from './problem.ts';
import { regionProblems } from './region-losses.ts';
import { surveyedProblems } from './surveyed-problems.ts';
import { transferProblems } from './transfers.ts';

/** Smaller clock offsets are not reported. */
const clockOffMsWarn = 1_000;
/** Older rejections are not reported. */
const refusalMsMax = 10 * 60_000;
const refusalsShownMax = 5;
/** The members of another cluster dial or knock every few seconds for as long as they miss a node. */
const formerClusterMsMax = 60_000;

export function problemsOf(facts: ClusterFacts): Problem[] {
  return [
    ...lostCommitProblems(facts),
    ...formerClusterProblems(facts),
    ...linkProblems(facts),
    ...ownProblems(facts),
    ...facts.members.flatMap((member) => peerProblems(member, facts)),
    ...(facts.report.slowNodes ?? []).map(slowDiskProblem),
    ...facts.members.flatMap((member) => catchUpProblems(member, facts)),
    ...shardProblems(facts),
    ...surveyedProblems(facts),
    ...transferProblems(facts),
    ...facts.members.flatMap((member) => buildingProblems(member, facts)),
    ...countProblems(facts),
    ...regionProblems(facts),
    ...zoneProblems(facts),
    ...standbyProblems(facts.report),
    ...clockProblems(facts),
    ...rejectionProblems(facts),
  ];
}

function divergedNodes({ report }: ClusterFacts): NodeId[] {
  const diverged = report.map?.nodes.filter(({ state, started, divergedIn }) => {
    return state !== 'removed' && divergedIn !== undefined && divergedIn >= (started?.incarnation ?? 0);
  });
  return diverged?.map(({ id }) => id) ?? [];
}

const salvageAdvice = (id: NodeId): string =>
  `keep the data directory of ${id}, get its data back with "ringpost backup salvage", and then replace the node (docs/operate/disaster-recovery.md)`;

function lostCommitProblems(facts: ClusterFacts): Problem[] {
  return divergedNodes(facts).map((id) => {
    const text = `acknowledged data may be missing: ${id} has changes that the cluster lost when another node started from an older copy of its disk [diskOlder]`;
    return nodeProblem('commitsLost', id, text, salvageAdvice(id));
  });
}

/** A node that others have joined has not founded its cluster by accident: it has only taken over an address, which is logged. */
function formerClusterProblems({ report, members }: ClusterFacts): Problem[] {
  const found = report.refusals.find(
    ({ code, atMs }) => code === 'formerCluster' && report.nowMs - atMs <= formerClusterMsMax,
  );
  if (found === undefined || members.length > 1) return [];
  return [nodeProblem('formerCluster', report.self.id, clauseOf(found.text, found.fix), found.fix ?? 'check the log')];
}

function ownProblems(facts: ClusterFacts): Problem[] {
  const { report, members, sum } = facts;
  const { self, map } = report;
  const found: Problem[] = [];
  const add = (code: ProblemCode, text: string, fix: string): void =>
    void found.push(nodeProblem(code, self.id, text, fix));
  // A single node needs no mesh until another node joins. `toleranceLines` mentions it.
  if (self.meshProblem !== null && members.length > 1) {
    const text = `other nodes cannot reach this node: ${clauseOf(self.meshProblem, self.meshFix)}`;
    add(
      'meshUnavailable',
      text,
      self.meshFix ??
        (isStandalone()
          ? 'set mesh.listen to a free address in ringpost.toml, then restart'
          : 'restart with a free address in listen'),
    );
  }
  if (self.unfitReason !== null) {
    const text = `${self.id} does not lead shards: ${clauseOf(self.unfitReason, self.unfitFix)}`;
    add('nodeUnfit', text, self.unfitFix ?? 'check the log of this node');
  }
  if (map === null) {
    const fix = isStandalone()
      ? 'wait a moment; if this persists, start the other nodes, or give the new address of one with --set mesh.seeds=HOST:PORT'
      : 'wait a moment; if this persists, start the other nodes, or pass the new address of one in seeds';
    const peers = members.filter(({ isSelf }) => !isSelf);
    const failed = peers.filter(({ failure }) => failure !== null).map((peer) => `${peer.id} at ${placeOf(peer)}`);
    const cause = failed.length === 0 ? '' : `: it cannot connect to ${failed.join(', ')}`;
    const isCutOff = peers.some(({ isRunning }) => isRunning) && peers.every(({ alive }) => !alive);
    add(
      'mapUnknown',
      `this node has not received the cluster map yet${cause}`,
      isCutOff ? 'restore the link to a running node; the map then arrives by itself' : fix,
    );
  }
  const others = members.filter((member) => isInCluster(member) && !member.isSelf && member.state !== 'admitted');
  // With two nodes, `nodeDown` already says this.
  if (others.length > 1 && others.every(({ alive }) => !alive)) {
    const effect = sum.served === 0 ? 'it accepts no writes' : `${shardsAre(sum.total - sum.served)} stopped`;
    const text = `${self.id} cannot reach any other node${sum.served === sum.total ? '' : `, so ${effect}`}`;
    const addresses = others.map((other) => `${other.id} at ${placeOf(other)}`).join(', ');
    const fix = `check network connectivity from this node to ${addresses}`;
    add('nodeIsolated', text, networkFix(facts) ?? fix);
  }
  return found;
}

function slowDiskProblem(id: NodeId): Problem {
  const text = `${id} has had a slow disk, so it leads only shards that no other node can lead`;
  const fix = `check the disk of ${id} with "iostat -x 1"; the shards return once it has stayed fast`;
  return nodeProblem('diskSlow', id, text, fix);
}

function peerProblems(member: MemberFact, facts: ClusterFacts): Problem[] {
  const { id, lastRefusal } = member;
  // Without a map, a rejection is all that explains a missing link.
  const isRejected = lastRefusal !== null && !member.alive && facts.report.map === null;
  if (member.isSelf || !(isInCluster(member) || isRejected)) return [];
  // `linkProblems` reports it.
  if (member.isRunning && !member.alive && lastRefusal === null) return [];
  const start = isStandalone() ? `run "ringpost start --data DIR" on ${id}` : `start your program on ${id}`;
  const orConnect = `if it is running, check network connectivity to ${placeOf(member)}`;
  if (member.state === 'admitted' && lastRefusal === null) {
    const text = `${id} has joined but has not been started, or cannot connect`;
    return [nodeProblem('nodeNotStarted', id, text, `${start}; ${orConnect}`)];
  }
  if (member.alive) {
    const unfit = facts.report.surveys?.find(({ node }) => node === id)?.health?.unfit ?? null;
    if (unfit !== null) {
      const text = `${id} does not lead shards: ${clauseOf(unfit.text, unfit.fix)}`;
      return [nodeProblem('nodeUnfit', id, text, `on ${id}, ${unfit.fix ?? 'check the log'}`)];
    }
    if (!member.isReachable || facts.report.peers.find((peer) => peer.id === id)?.isFit !== false) return [];
    const text = `${id} does not lead shards: it is drained, or has a slow disk, a stalled event loop or a wrong clock`;
    return [nodeProblem('nodeUnfit', id, text, `run "ringpost cluster status" on ${id} to see the reason`)];
  }
  if (divergedNodes(facts).includes(id))
    return [nodeProblem('nodeDown', id, downText(member, facts), salvageAdvice(id))];
  if (lastRefusal !== null) {
    const { code, text: reason, fix } = lastRefusal;
    const text = `${downText(member, facts)} · connection rejected: ${clauseOf(reason, fix)} [${code}]`;
    return [{ ...nodeProblem('nodeRejected', id, text, fix ?? 'check the logs of both nodes'), refusalCode: code }];
  }
  const until = hasTwoVoters(facts) && facts.sum.served === 0 ? ' (no writes are accepted until then)' : '';
  const fix = `${start}${until}; ${orConnect}${removalAdvice(member, facts)}`;
  return [nodeProblem('nodeDown', id, downText(member, facts), fix)];
}

/** A node votes as soon as it returns, so without this problem it would look healthy. */
function catchUpProblems({ id, catchingUp }: MemberFact, { shards }: ClusterFacts): Problem[] {
  if (catchingUp === 0) return [];
  return [
    {
      code: 'nodeCatchingUp',
      nodes: [id],
      shards: numbersOf(shards.filter((shard) => shard.catchingUp.includes(id))),
      text: `${id} is catching up on ${formatPlural(catchingUp, 'shard')}`,
      cure: 'wait until it has caught up before you stop another node',
    },
  ];
}

/** Replicas that a node should have and does not vote with yet, as after a join or while those of a lost node are rebuilt. */
function buildingProblems({ id, alive, isWitness }: MemberFact, { shards, metadata }: ClusterFacts): Problem[] {
  const missing = [...shards, metadata].filter(
    ({ voters, desired }) => desired?.includes(id) === true && voters?.includes(id) === false,
  );
  if (!alive || missing.length === 0) return [];
  const dataShards = missing.filter((shard) => shard !== metadata).length;
  const count = dataShards === 0 ? 'the metadata shard' : formatPlural(dataShards, 'shard');
  const text = isWitness
    ? `${id} does not vote in ${count} yet`
    : `replicas of ${count} are still being built on ${id}`;
  const fix = `wait before you stop a node; if "ringpost cluster watch" shows no progress, check the log and the free space of ${id}`;
  return [{ ...nodeProblem('replicasBuilding', id, text, fix), shards: numbersOf(missing) }];
}

/** The default of three is also right for one or two nodes. Five is a choice, so a shortfall is a problem. */
function countProblems({ report: { map }, goal }: ClusterFacts): Problem[] {
  if (map === null || map.replicas < 5 || goal === null || goal >= map.replicas) return [];

  const text = `copies.count is ${map.replicas}, but the nodes and their regions allow only ${formatPlural(goal, 'replica')} of each shard`;
  const cure = 'add nodes that store data, or run "ringpost set copies.count 3"';
  return [{ code: 'copiesBelowCount', nodes: [], shards: [], text, cure }];
}

/** Suggests removal only if the cluster can continue without the node. */
function removalAdvice({ id }: MemberFact, facts: ClusterFacts): string {
  const { members, sum, report } = facts;
  if (hasTwoVoters(facts) || sum.served < sum.total) return '';
  const holders = members.filter((member) => member.state === 'member' && holdsData(member));
  if (facts.goal === 5 && holders.length === 5 && holders.some((holder) => holder.id === id))
    return `; if its disk is lost, join a new node and run "ringpost replace ${id} --with NEW"`;

  const advice = `; if its disk is lost, run "ringpost remove ${id}"`;
  const dueMs = report.peers.find((peer) => peer.id === id)?.repairInMs ?? null;
  const others = members.filter((other) => other.alive && other.state === 'member' && holdsData(other)).length;
  if (dueMs === null || others < Math.max(3, facts.goal ?? 0)) return advice;
  return dueMs === 0
    ? `${advice} (automatic rebuild of its replicas has started)`
    : `${advice} (automatic rebuild of its replicas starts in ${formatSpan(dueMs)})`;
}

/** `n2 down since 14:03:07Z · 85 shards failed over in 0.6 s · 2 of 3 replicas` */
function downText(member: MemberFact, facts: ClusterFacts): string {
  const { id, sinceMs } = member;
  const { report, shards, goal } = facts;
  const parts = [
    member.isRunning
      ? `${id} is running, but has no link`
      : sinceMs === null
        ? `${id} has not been seen since this node started at ${formatMoment(report.self.startedMs, report.nowMs)}`
        : `${id} ${absenceOf(member, facts)} since ${formatMoment(sinceMs, report.nowMs)}`,
  ];
  const failover = report.takeovers.find(({ node }) => node === id);
  if (failover !== undefined && failover.shards > 0) {
    const all = formatPlural(failover.shards, 'shard');
    parts.push(
      failover.backMs === null
        ? `${formatCount(failover.shardsBack)} of ${all} failed over`
        : `${all} failed over in ${(failover.backMs / 1_000).toFixed(1)} s`,
    );
  }
  const affected = shards.filter(({ voters, copies }) => copies !== null && voters?.includes(id) === true);
  if (affected.length > 0 && goal !== null) {
    const fewest = affected.reduce((least, { copies }) => Math.min(least, copies ?? 0), goal);
    parts.push(`${fewest} of ${goal} replicas`);
  }
  return parts.join(' · ');
}

function shardProblems(facts: ClusterFacts): Problem[] {
  const { shards, metadata, sum, members, report } = facts;
  const found: Problem[] = [];
  // A node that has never had a link knows no voters, and `mapUnknown` says why.
  if (report.map === null && votersOf([...shards, metadata]).length === 0) return found;
  const inState = (state: ShardFact['state']): readonly ShardFact[] => shards.filter((shard) => shard.state === state);
  const downVoters = (group: readonly ShardFact[]): NodeId[] =>
    votersOf(group).filter((node) => !members.some(({ id, alive }) => id === node && alive));
  const stopped = inState('stopped');
  if (stopped.length > 0) {
    const wait = `${quorumFix(facts, votersOf(stopped))}; writes are deferred in the meantime, and no data is lost`;
    const promotion = promotionAdvice(facts, downVoters(stopped));
    found.push({
      code: 'shardsStopped',
      nodes: downVoters(stopped),
      shards: numbersOf(stopped),
      text: `${shardsAre(stopped.length)} stopped: too few replicas are reachable for a quorum`,
      cure: promotion === null ? wait : `${wait}. ${promotion}`,
    });
  }
  const leaderless = inState('leaderless');
  if (leaderless.length > 0) {
    found.push({
      code: 'shardsLeaderless',
      nodes: downVoters(leaderless),
      shards: numbersOf(leaderless),
      text: `${shardsAre(leaderless.length)} without a leader`,
      cure: `wait a second for the election; if this persists, ${networkFix(facts) ?? 'check the logs of the nodes'}`,
    });
  }
  const damaged = inState('damaged');
  if (damaged.length > 0) {
    found.push({
      code: 'shardsDamaged',
      nodes: [report.self.id],
      shards: numbersOf(damaged),
      text: `${report.self.id} has corrupt replicas of ${formatPlural(damaged.length, 'shard')}`,
      cure: 'check the disk of this node; the replicas are rebuilt from the other nodes automatically',
    });
  }
  const single = shards.filter(({ isOnOneDisk }) => isOnOneDisk);
  if (single.length > 0) {
    const nodes = [...new Set(single.flatMap(({ leader }) => (leader === null ? [] : [leader])))].sort();
    const names = nodes.join(', ');
    found.push({
      code: 'singleReplica',
      nodes,
      shards: numbersOf(single),
      text: `the newest data of ${formatPlural(single.length, 'shard')} may be stored only on ${names} (${rangesOf(numbersOf(single))})`,
      cure: `${networkFix(facts) ?? 'start the other node so that it can catch up'}; until then, losing the disk of ${names} loses that data`,
    });
  }
  if (!metadata.isServed) {
    found.push({
      code: 'metadataLeaderless',
      nodes: downVoters([metadata]),
      shards: [metadata.shard],
      text: `the metadata shard has no leader: ${sum.served > 0 ? 'writes are still accepted, but ' : ''}nodes cannot join or change address`,
      cure: quorumFix(facts, votersOf([metadata])),
    });
  }
  return found;
}

const shardsAre = (count: number): string => `${formatPlural(count, 'shard')} ${count === 1 ? 'is' : 'are'}`;
const numbersOf = (shards: readonly ShardFact[]): number[] => shards.map(({ shard }) => shard);
const votersOf = (shards: readonly ShardFact[]): NodeId[] =>
  [...new Set(shards.flatMap((shard) => likelyVoters(shard) ?? []))].sort();
const hasTwoVoters = ({ members }: ClusterFacts): boolean => members.filter(isVoter).length === 2;

/** Zones whose loss would stop shards. Checked only if the nodes are in at least two zones. */
function zoneProblems({ members, shards }: ClusterFacts): Problem[] {
  const voting = members.filter((member) => isInCluster(member) && !member.isStandby);
  // Two regions may use the same name for a zone.
  const zones = new Map(
    voting.map(({ id, region, zone }) => [id, region === '' || zone === '' ? zone : `${region}/${zone}`]),
  );
  const names = [...new Set(zones.values())].filter((zone) => zone !== '').sort();
  if (names.length < 2) return [];
  return names.flatMap((zone): Problem[] => {
    const stopped = shards.filter(({ voters }) => {
      const left = voters?.filter((id) => zones.get(id) !== zone).length ?? 0;
      return voters !== null && voters.length > 1 && 2 * left <= voters.length;
    });
    if (stopped.length === 0) return [];
    return [
      {
        code: 'zoneAtRisk',
        nodes: [...zones.keys()].filter((id) => zones.get(id) === zone),
        shards: numbersOf(stopped),
        text: `losing zone ${zone} would stop ${formatPlural(stopped.length, 'shard')}: the other zones have no quorum`,
        cure: names.length < 3 ? 'add a node in a third zone' : 'add nodes in the other zones',
      },
    ];
  });
}

/** Compares each clock with the median, which singles out the wrong one. */
function clockProblems({ members }: ClusterFacts): Problem[] {
  const known = members.filter(({ clockAheadMs, alive }) => alive && clockAheadMs !== null);
  if (known.length < 2) return [];
  const ahead = known.map(({ clockAheadMs }) => clockAheadMs ?? 0).sort((a, b) => a - b);
  const low = ahead[Math.ceil(ahead.length / 2) - 1] ?? 0;
  const high = ahead[Math.floor(ahead.length / 2)] ?? 0;
  return known.flatMap(({ id, clockAheadMs }): Problem[] => {
    const own = clockAheadMs ?? 0;
    // With two clocks either may be wrong: both are reported, and both nodes keep leading.
    const offMs =
      own < low ? own - low : own > high ? own - high : known.length === 2 ? own - (own === low ? high : low) : 0;
    if (Math.abs(offMs) < clockOffMsWarn) return [];
    const direction = offMs > 0 ? 'ahead of' : 'behind';
    const isUnfit = known.length > 2 && Math.abs(offMs) > livenessSettings.wallOffMsMax;
    const effect = isUnfit ? ', so it does not lead shards' : '';
    const text = `the clock of ${id} is ${formatSpan(Math.abs(offMs))} ${direction} the others${effect}`;
    return [nodeProblem('clockSkew', id, text, `synchronize the clock of ${id} with NTP`)];
  });
}

/** Recently rejected connections and frames, except those already reported as `nodeRejected`. */
function rejectionProblems({ report, members }: ClusterFacts): Problem[] {
  const rejected = members.filter(
    ({ lastRefusal, alive, isReachable }) => lastRefusal !== null && alive === isReachable,
  );
  const reported = new Set<string>(rejected.map(({ id }) => id));
  const recent = report.refusals.filter(
    ({ atMs, from, code }) => report.nowMs - atMs <= refusalMsMax && !reported.has(from) && code !== 'formerCluster',
  );
  return recent.slice(0, refusalsShownMax).map(({ atMs, from, code, text, fix, count }): Problem => {
    const times = count === 1 ? '' : ` · ${formatCount(count)} times`;
    return {
      code: 'peerRejected',
      nodes: members.map(({ id }) => id).filter((id) => id === from),
      shards: [],
      text: `rejected ${from}: ${clauseOf(text, fix)} [${code}]${times} · ${formatMoment(atMs, report.nowMs)}`,
      cure: fix ?? 'check what is running there',
      refusalCode: code,
    };
  });
}
