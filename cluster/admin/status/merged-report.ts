/**
 * Completes a node's report with the views of all shard leaders.
 *
 * Only a leader knows which replicas are behind. Above three nodes, every node also lacks some shards, and a removed replica has a stale
 * view. A leader that does not answer within a second, or longer on a slow link, is left out.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import { clusterSummary } from './screens.ts';
import { isWitness } from '../../membership/metadata/protocol.ts';
import { clusterPort } from '../../../runtime/node/cluster-port.ts';
import { clusterApi } from '../api.ts';
import { type LinkSlack, noSlack } from '../../mesh/link-slack.ts';
import type { ScatterGather } from '../../rpc/scatter-gather.ts';
import type { ClusterReport, GroupReport } from './report.ts';

const lackingOnly = 'lacking';

/** How long a status screen waits for a node that may be failing. */
const askMsMax = 1_000;
const slackMsMax = 5_000;

export function withMergedReports(
  target: CoreTarget,
  gathering: Pick<ScatterGather, 'inspectAt'>,
  clock: Clock,
  slackMs: LinkSlack = noSlack,
): CoreTarget {
  const merged = async (): Promise<ClusterReport> =>
    await mergedReport(
      await clusterApi.report.call(target),
      (node, which) => gathering.inspectAt(node, clusterApi.ledGroups.name, which),
      clock,
      askMsMax + Math.min(2 * slackMs(), slackMsMax),
    );
  const handlers = new Map([
    clusterApi.report.handledBy(merged),
    clusterPort.summary.handledBy(async () => clusterSummary(await merged())),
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

export async function mergedReport(
  own: ClusterReport,
  ask: (node: NodeId, which: typeof lackingOnly | null) => Promise<unknown>,
  clock: Clock,
  timeoutMs = askMsMax,
): Promise<ClusterReport> {
  const asked = nodesToAsk(own);
  if (asked.length === 0) return own;
  const told = await Promise.all(
    asked.map((node) =>
      soon(
        toldBy(node, () => ask(node, whichOf(own, node))),
        clock,
        timeoutMs,
      ),
    ),
  );
  return { ...own, groups: [...own.groups, ...told.flat()] };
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

async function toldBy(node: NodeId, ask: () => Promise<unknown>): Promise<readonly GroupReport[]> {
  try {
    const value = await ask();
    return Array.isArray(value) ? (value as unknown[]).filter(isGroup).map((group) => ({ ...group, node })) : [];
  } catch (error) {
    // Too old to know the topic, or on its way out: the report goes without it.
    if (error instanceof OperationError) return [];
    throw error;
  }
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

function soon(told: Promise<readonly GroupReport[]>, clock: Clock, timeoutMs: number): Promise<readonly GroupReport[]> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(timeoutMs, () => resolve([]));
    told.finally(cancel).then(resolve, reject);
  });
}
