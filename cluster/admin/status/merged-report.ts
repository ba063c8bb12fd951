/**
 * Completes a node's report with the views of all shard leaders, and with what each node reports about itself.
 *
 * Only a leader knows which replicas are behind. Above three nodes, every node also lacks some shards, and a removed replica has a stale
 * view. A leader that does not answer in time is left out, and is marked as unanswered.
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
import { surveyKpis } from './kpi-survey.ts';
import { type Asking, answerOf, surveyNodes } from './node-survey.ts';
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
  const leaders = nodesToAsk(own);
  const [surveys, views] = await Promise.all([
    surveyNodes(own, asking),
    Promise.all(leaders.map((node) => groupsLedBy(node, whichOf(own, node), asking))),
  ]);
  const silent = new Set(leaders.filter((_, i) => views[i] === null));
  return {
    ...own,
    groups: [...own.groups, ...views.flatMap((groups) => groups ?? [])],
    surveys: surveys.map((survey) => (silent.has(survey.node) ? { ...survey, hasAnswered: false } : survey)),
  };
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
