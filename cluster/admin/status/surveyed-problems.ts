/** The problems that nodes report about themselves (`node-survey.ts`), each with the name of its node, and those of backups and ACME. */
import { deadLettersCountedMax } from '../../../runtime/actor/dead-letters.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import type { ClusterProblem } from '../../../runtime/node/cluster-port.ts';
import { pendingKinds } from '../../membership/kind-rollout.ts';
import { kindLabel } from '../../membership/metadata/codes.ts';
import { setsInUse } from '../../membership/metadata/layout.ts';
import { type ClusterFacts, isInCluster, type MemberFact } from './facts.ts';
import { clauseOf, nodeProblem, type Problem } from './problem.ts';
import type { NodeHealth } from './report.ts';

/** A trial on tmpfs works as it should, so this is shown without making the cluster unhealthy. */
const isWarning = ({ code }: Problem): boolean => code === 'dataInMemory';

export const surveyedProblems = (facts: ClusterFacts): Problem[] => [
  ...findings(facts).filter((each) => !isWarning(each)),
  ...asProblems(facts.report.backup?.problems),
  ...asProblems(facts.report.acme?.problems),
];

export const warningsOf = (facts: ClusterFacts): Problem[] => [
  ...findings(facts).filter(isWarning),
  ...asProblems(facts.report.backup?.warnings),
  ...asProblems(facts.report.acme?.warnings),
  ...deploymentWarnings(facts),
];

function deploymentWarnings({ report: { map } }: ClusterFacts): Problem[] {
  return (map === null ? [] : pendingKinds(map)).map(({ kind, rowVersion, behind }) => ({
    code: 'kindNotReady',
    nodes: behind,
    shards: [],
    text: `actor kind ${kindLabel(kind, rowVersion)} is not deployed on ${behind.join(', ')} yet`,
    cure: 'restart those nodes with the new code, one at a time',
  }));
}

const asProblems = (found: readonly ClusterProblem[] = []): Problem[] =>
  found.map(({ code, nodes, shards, what, cure }) => ({
    code,
    nodes: nodes as readonly NodeId[],
    shards,
    text: what,
    cure,
  }));

function findings(facts: ClusterFacts): Problem[] {
  const up = facts.members.filter((member) => member.alive && (member.isSelf || isInCluster(member)));
  const found = up.flatMap((member) => memberProblems(member, facts));
  return [...found.map((problem) => withRebalanceFix(problem, facts)), ...deadLetterProblems(facts)];
}

function withRebalanceFix(problem: Problem, { report, shards }: ClusterFacts): Problem {
  if (problem.code !== 'lowSpace' || setsInUse(report.map) === undefined) return problem;
  const node = problem.nodes[0]!;
  const isAwaited = shards.some(
    ({ voters, desired }) => voters?.includes(node) === false && desired?.includes(node) === true,
  );
  const fix = `run "ringpost rebalance" to defer the moves to ${node} where possible`;
  return isAwaited ? { ...problem, cure: `${problem.cure}; ${fix}` } : problem;
}

function memberProblems(member: MemberFact, { report }: ClusterFacts): Problem[] {
  const { id, address, isSelf } = member;
  const survey = report.surveys?.find(({ node }) => node === id);
  const health = survey?.health ?? null;
  const found: Problem[] = [];
  if (survey?.hasAnswered === false) {
    const fix = `try again; if this persists, run "ringpost status" on ${id}, and check its log, its load and network connectivity to ${address ?? id}`;
    found.push(
      member.isReachable
        ? nodeProblem('nodeUnanswered', id, `${id} is up but did not report its state in time`, fix)
        : nodeProblem(
            'nodeUnanswered',
            id,
            `${id} is up, but its state could not be read through the other nodes`,
            `run "ringpost status" on ${id}`,
          ),
    );
  }
  if (health === null) {
    // The cluster map has this fact too, but a few seconds later and without figures.
    if (report.map?.nodes.find((node) => node.id === id)?.isRoomLow === true) {
      const fix = `run "ringpost status" on ${id}, which tells whether store.freeBytesMin or store.mapBytesMax is reached`;
      found.push(nodeProblem('lowSpace', id, `${id}: space is low, so the node rejects new data`, fix));
    }
    return found;
  }
  for (const { code, what, cure } of health.problems) {
    found.push({ code, nodes: [id], shards: [], text: `${id}: ${what}`, cure: `on ${id}, ${cure}` });
  }
  // The report has these facts about this node, and `problems.ts` shows them.
  return isSelf ? found : [...found, ...peerClusterProblems(id, health)];
}

function peerClusterProblems(id: NodeId, health: NodeHealth): Problem[] {
  const { mesh, damagedShards } = health;
  const found: Problem[] = [];
  if (mesh !== null) {
    const text = `other nodes cannot connect to ${id}: ${clauseOf(mesh.text, mesh.fix)}`;
    found.push(nodeProblem('meshUnavailable', id, text, `on ${id}, ${mesh.fix ?? 'check the log'}`));
  }
  if (damagedShards.length > 0) {
    const text = `${id} has corrupt replicas of ${formatPlural(damagedShards.length, 'shard')}`;
    const fix = `check the disk of ${id}; the replicas are rebuilt from the other nodes automatically`;
    found.push({ ...nodeProblem('shardsDamaged', id, text, fix), shards: damagedShards });
  }
  return found;
}

function deadLetterProblems({ report }: ClusterFacts): Problem[] {
  const holders = report.surveys?.filter(({ deadLetters }) => deadLetters > 0) ?? [];
  if (holders.length === 0) return [];
  const count = holders.reduce((sum, { deadLetters }) => sum + deadLetters, 0);
  const atLeast = holders.some(({ deadLetters }) => deadLetters >= deadLettersCountedMax) ? 'at least ' : '';
  const nodes = holders.map(({ node }) => node).sort();
  return [
    {
      code: 'deadLetters',
      nodes,
      shards: holders.flatMap(({ deadLetterShards }) => deadLetterShards).sort((a, b) => a - b),
      text: `${atLeast}${formatPlural(count, 'dead letter')} to retry or drop, in shards led by ${nodes.join(', ')}`,
      cure: 'run "ringpost dead-letters list" on any node',
    },
  ];
}

/** Names the nodes whose release reports fewer facts. This is no problem, so that a rolling upgrade can wait for "healthy". */
export function olderNodeLines({ report }: ClusterFacts): string[] {
  const older = report.surveys?.filter(({ hasAnswered, health }) => hasAnswered && health === null) ?? [];
  const names = older.map(({ node }) => node).sort();
  return names.length === 0
    ? []
    : [`Not checked on ${names.join(', ')} (older release): the TLS certificate, worker threads and the type of disk.`];
}
