/**
 * Completes a node's report with the views of all shard leaders, and with what each node reports about itself.
 *
 * Only a leader knows which replicas are behind. Above three nodes, every node also lacks some shards, and a removed replica has a stale
 * view. A leader that does not answer in time is left out, and is marked as unanswered. A node that only other nodes reach is
 * asked through them.
 */
import type { NodeId } from '../../../runtime/base/ids.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import { type LinkSlack, noSlack } from '../../mesh/link-slack.ts';
import { isWitness } from '../../membership/metadata/protocol.ts';
import { backupPort } from '../../../runtime/node/backup-port.ts';
import { certificatesPort } from '../../../runtime/node/certificates-port.ts';
import { clusterPort } from '../../../runtime/node/cluster-port.ts';
import { clusterApi } from '../api.ts';
import type { ScatterGather } from '../../rpc/scatter-gather.ts';
import { Connectivity } from './connectivity.ts';
import { surveyKpis } from './kpi-survey.ts';
import { type Asking, answerOf, survey, surveyNodes } from './node-survey.ts';
import { askAlong, hopsMax } from './relay.ts';
import type { ClusterReport, GroupReport } from './report.ts';
import { kpiSurvey } from '../../../runtime/node/kpi-sampling.ts';

const lackingOnly = 'lacking';

/** How long a status waits for a node that may be failing: on a LAN, and at most on slow links. */
const waitMs = { lan: 2_000, max: 10_000 } as const;

export function withMergedReports(
  target: CoreTarget,
  gathering: Pick<ScatterGather, 'inspectAt'>,
  clock: Clock,
  slackMs: LinkSlack = noSlack,
): CoreTarget {
  const asking: Asking = {
    clock,
    ask: (node, topic, argument) => gathering.inspectAt(node, topic, argument),
    waitMs: () => Math.min(waitMs.max, waitMs.lan + 2 * slackMs()),
  };
  const merged = async (): Promise<ClusterReport> => {
    const own = await clusterApi.report.call(target);
    const [report, backup, acme] = await Promise.all([
      mergedReport(own, asking),
      ifHandled(backupPort.status.call(target)),
      ifHandled(certificatesPort.status.call(target)),
    ]);
    return { ...report, backup, acme };
  };
  const handlers = new Map([
    clusterApi.report.handledBy(merged),
    clusterPort.summary.handledBy(async () => (await import('./screens.ts')).clusterSummary(await merged())),
    kpiSurvey.handledBy(async (request) => surveyKpis(await clusterApi.report.call(target), request, asking)),
    // A promotion removes every node without a link, so its plan must say which of them are running.
    clusterApi.promote.handledBy(async (wish) => {
      const plan = await clusterApi.promote.call(target, wish);
      if (!wish.isDryRun || 'toGeneration' in plan) return plan;
      const connectivity = new Connectivity(await mergedReport(await clusterApi.report.call(target), asking));
      return { ...plan, others: plan.others.map((node) => ({ ...node, isRunning: connectivity.isRunning(node.id) })) };
    }),
    // Only the leaders of a node's shards know whether the cluster can do without it.
    clusterApi.orderMembers.handledBy(async (order) => {
      const withReport = { ...order, report: await merged() };
      return await clusterApi.orderMembers.call(target, withReport);
    }),
  ]);
  return {
    ...target,
    async inspect(name, argument) {
      const handler = handlers.get(name);
      return await (handler === undefined ? target.inspect(name, argument) : handler(argument));
    },
  };
}

/** Returns null if the node does not have the subsystem, as in the simulator. */
async function ifHandled<Status>(call: Promise<Status>): Promise<Status | null> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof OperationError && error.code === 'unknownTopic') return null;
    throw error;
  }
}

export async function mergedReport(own: ClusterReport, asking: Asking): Promise<ClusterReport> {
  const report = await withAnswers(own, asking);
  // Nodes notice a failure at different moments. One that still reached a failed node has noticed by now.
  const { routes } = new Connectivity(report);
  const isInDoubt = report.surveys?.some(
    ({ node, hasAnswered }) => !hasAnswered && (routes.get(node)?.length ?? 0) > 1,
  );
  return isInDoubt === true ? await withAnswers(own, asking) : report;
}

async function withAnswers(own: ClusterReport, asking: Asking): Promise<ClusterReport> {
  const leaders = nodesToAsk(own);
  const [surveys, views] = await Promise.all([
    surveyNodes(own, asking),
    Promise.all(leaders.map((node) => groupsLedBy(node, whichOf(own, node), asking))),
  ]);
  const silent = new Set(leaders.filter((_, i) => views[i] === null));
  const direct = {
    ...own,
    groups: [...own.groups, ...views.flatMap((groups) => groups ?? [])],
    surveys: surveys.map((each) => (silent.has(each.node) ? { ...each, hasAnswered: false } : each)),
  };
  return await withRelayedAnswers(direct, asking);
}

/** Adds the nodes that this node reaches only through others. Their answers may reveal further ones. */
async function withRelayedAnswers(report: ClusterReport, asking: Asking): Promise<ClusterReport> {
  const { surveys = [] } = report;
  const routes = [...new Connectivity(report).routes].filter(
    ([node, route]) => route.length <= hopsMax && !surveys.some((each) => each.node === node),
  );
  if (routes.length === 0) return report;

  const answers = await Promise.all(
    routes.map(async ([node, route]) => {
      const along: Asking = { ...asking, ask: (_, topic, argument) => askAlong(asking.ask, route, topic, argument) };
      const [surveyed, groups] = await Promise.all([survey(node, report, along), groupsLedBy(node, null, along)]);
      return { surveyed: groups === null ? { ...surveyed, hasAnswered: false } : surveyed, groups: groups ?? [] };
    }),
  );
  const groups = [...report.groups, ...answers.flatMap((answer) => answer.groups)];
  return await withRelayedAnswers(
    { ...report, groups, surveys: [...surveys, ...answers.map(({ surveyed }) => surveyed)] },
    asking,
  );
}

/** Returns all groups that other nodes lead, except those of a leader that does not answer. */
export async function groupsLedElsewhere(own: ClusterReport, asking: Asking): Promise<GroupReport[]> {
  const views = await Promise.all(nodesToAsk(own).map((node) => groupsLedBy(node, null, asking)));
  return views.flatMap((groups) => groups ?? []);
}

/** Living nodes that lead something. */
function nodesToAsk({ peers, claims }: ClusterReport): NodeId[] {
  const living = new Set(peers.filter(({ status }) => status === 'alive').map(({ id }) => id));
  return [...new Set(claims.map(({ node }) => node))].filter((node) => living.has(node));
}

/** All that it leads, if some of that should have no copy here. A witness votes, and knows of no copies. */
function whichOf({ self, map, claims, placement }: ClusterReport, asked: NodeId): typeof lackingOnly | null {
  const hasNone = map?.nodes.some((node) => node.id === self.id && isWitness(node)) === true;
  const isMissing = claims.some(({ node, shard }) => {
    return node === asked && placement?.voters[shard]?.includes(self.id) !== true;
  });
  return hasNone || isMissing ? null : lackingOnly;
}

/** Returns null without a valid answer. */
async function groupsLedBy(
  node: NodeId,
  which: typeof lackingOnly | null,
  asking: Asking,
): Promise<GroupReport[] | null> {
  const answer = await answerOf(asking, node, clusterApi.ledGroups.name, which);
  if (answer.kind !== 'answered' || !Array.isArray(answer.value) || !answer.value.every(isGroup)) return null;
  return answer.value.map((group) => ({ ...group, node }));
}

/** A broken peer must not break a screen. */
function isGroup(value: unknown): value is GroupReport {
  if (typeof value !== 'object' || value === null) return false;
  const {
    shard,
    term,
    committed,
    applied,
    role,
    voters,
    learners,
    behind,
    catchingUp = [],
  } = value as Record<string, unknown>;
  const areCounts = [shard, term, committed, applied].every((count) => Number.isSafeInteger(count));
  return areCounts && role === 'leader' && [voters, learners, behind, catchingUp].every(areNames);
}

const areNames = (value: unknown): boolean => Array.isArray(value) && value.every((name) => typeof name === 'string');
