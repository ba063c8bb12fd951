/**
 * Describes the missing links between running nodes, and decides what to advise when shards have no quorum.
 *
 * Guarantees: `promote` is never advised while a link between running nodes is known to be missing, or on a node without a cluster
 * map. A promotion behind a cut link would split the cluster in two.
 */
import type { Explanation } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { causeText, explainFailure } from '../../mesh/contact.ts';
import type { ClusterFacts, MemberFact } from './facts.ts';
import type { Problem } from './problem.ts';

type Pair = readonly [dialler: MemberFact, other: MemberFact];

/** Further links of the same node usually fail for the same reason. */
const linksShownMax = 4;

/** One problem for each running node without any link, and one for each other node that cannot be dialled. */
export function linkProblems(facts: ClusterFacts): Problem[] {
  const pairs = missingLinks(facts);
  const outside = facts.members.filter(({ isRunning, alive, lastRefusal }) => isRunning && !alive && !lastRefusal);
  const unreachable = outside.map((member): Problem => {
    const own = pairs.filter((pair) => pair.includes(member));
    const { text, ...rest } = describe(own, facts);
    return { code: 'nodeUnreachable', nodes: [member.id], text: `${member.id} is running, but ${text}`, ...rest };
  });

  const between = pairs.filter((pair) => pair.every(({ alive }) => alive));
  const cut = [...Map.groupBy(between, ([, other]) => other.id)].map(([id, own]): Problem => {
    const diallers = own.map(([dialler]) => dialler.id);
    const { text, ...rest } = describe(own, facts);
    const what = `no link between ${diallers.join(', ')} and ${id}, which are running`;
    return { code: 'linkDown', nodes: [...diallers, id], text: `${what}: ${text}`, ...rest };
  });
  return [...unreachable, ...cut];
}

function missingLinks({ members, connectivity }: ClusterFacts): Pair[] {
  const running = members.filter(({ isRunning }) => isRunning);
  return running.flatMap((dialler, at) =>
    running
      .slice(at + 1)
      .flatMap((other): Pair[] => (connectivity.isCut(dialler.id, other.id) ? [[dialler, other]] : [])),
  );
}

function describe(pairs: readonly Pair[], facts: ClusterFacts): Omit<Problem, 'code' | 'nodes'> {
  const shown = pairs.slice(0, linksShownMax).map((pair) => explainLink(pair, facts));
  const more = pairs.length > linksShownMax ? [`${pairs.length - linksShownMax} more links are missing`] : [];
  const failures = pairs.flatMap(([a, b]) => facts.connectivity.failuresBetween(a.id, b.id));
  return {
    shards: [],
    text: [...shown.map(({ problem }) => problem), ...more].join(' · '),
    cure: shown.map(({ fix }) => fix).join('; '),
    connections: failures.map(({ from, to, failure }) => ({
      from,
      to,
      address: failure.address,
      cause: failure.cause,
    })),
  };
}

function explainLink([dialler, other]: Pair, { connectivity }: ClusterFacts): Explanation {
  const [first] = connectivity.failuresBetween(dialler.id, other.id);
  if (first !== undefined) return explainFailure(first.from, first.to, first.failure);

  const address = other.address ?? 'an unknown address';
  return {
    problem: `${dialler.id} cannot reach ${other.id} at ${address}`,
    fix: `check network connectivity from ${dialler.id} to ${address}`,
  };
}

/** `192.0.2.2:2580 (connection refused)`, as this node has found it. */
export const placeOf = ({ id, address, failure }: MemberFact): string =>
  failure === null ? (address ?? id) : `${failure.address} (${causeText(failure)})`;

/** Returns the fix for a lost quorum if the network may be its cause, and otherwise null. */
export function networkFix(facts: ClusterFacts): string | null {
  const pairs = missingLinks(facts);
  if (pairs.length === 0) return null;

  const names = pairs.slice(0, linksShownMax).map(([a, b]) => `${a.id} and ${b.id}`);
  return `restore the link between ${names.join(', and between ')}, which are running ("ringpost cluster status" shows the cause)`;
}

/** Returns the fix for shards that have no quorum. */
export function quorumFix(facts: ClusterFacts, voters: readonly NodeId[]): string {
  const down = facts.members.filter(({ id, isRunning }) => !isRunning && voters.includes(id)).map(({ id }) => id);
  const network = networkFix(facts);
  if (network !== null) return down.length === 0 ? network : `${network}, and start ${down.join(', ')}`;
  return `start enough of ${(down.length > 0 ? down : voters).join(', ') || 'the other nodes'} to restore quorum`;
}

/**
 * Returns the sentences about `promote` for shards that have no quorum, or null if it must not be advised. Any node but a witness can
 * run it, because it finds the best replicas wherever they are.
 */
export function promotionAdvice(facts: ClusterFacts, missing: readonly NodeId[]): string | null {
  const { members, report } = facts;
  const hasBeenMember = report.map?.nodes.some(({ id, started }) => id === report.self.id && started !== null) === true;
  if (!hasBeenMember || networkFix(facts) !== null) return null;

  // Even a refused connection may come from a firewall.
  const check = `If they are running, this node is cut off from them: check that first with "ringpost cluster status" on ${missing.join(' or ') || 'another node'}`;
  const survivors = members.filter(({ alive, isWitness }) => alive && !isWitness);
  const [first] = survivors;
  if (first === undefined) return `${check}. If their disks are lost, so is the data: a witness stores none`;
  const where = survivors.some(({ isSelf }) => isSelf) ? '' : ` on ${first.id}`;
  return `${check}. If they are permanently lost, run "ringpost promote"${where}`;
}
