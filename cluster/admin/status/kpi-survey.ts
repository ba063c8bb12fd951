/** Asks the nodes for their KPIs. It needs no leader, and reports each node that gave no answer. */
import type { NodeId } from '../../../runtime/base/ids.ts';
import { type Asking, answerOf } from './node-survey.ts';
import type { ClusterReport } from './report.ts';
import {
  type KpiAnswer,
  type KpiSurvey,
  type KpiSurveyRequest,
  kpiTopics,
} from '../../../runtime/node/kpi-sampling.ts';

export async function surveyKpis(
  { self, peers }: Pick<ClusterReport, 'self' | 'peers'>,
  { query, node: only }: KpiSurveyRequest,
  asking: Asking,
): Promise<KpiSurvey> {
  const topic = 'windowMs' in query ? kpiTopics.recent : kpiTopics.history;
  const ask = async (node: NodeId): Promise<KpiAnswer> => {
    if (peers.some(({ id, status }) => id === node && status !== 'alive')) return { node, state: 'down', samples: [] };
    const answer = await answerOf(asking, node, topic, query);
    return { node, state: answer.kind, samples: answer.kind === 'answered' ? answer.value : [] };
  };
  const members = [self, ...peers].map(({ id }) => id).sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  return { members, nodes: await Promise.all(members.filter((node) => only === null || node === only).map(ask)) };
}
