/** The KPIs of nodes. None of these methods needs a quorum. */
import type { HistoryQuery } from './history.ts';
import type { KpiReading, KpiSample } from '../../base/kpi-sample.ts';
import { coreMethod } from '../../../runtime/threads/core-method.ts';
import { type KpiAnswer, kpiTopics } from '../../../runtime/node/kpi-sampling.ts';
import { parseSamples } from './parse.ts';

interface RecentQuery {
  readonly windowMs: number;
}

export type KpiQuery = RecentQuery | HistoryQuery;

export interface NodeSamples extends KpiAnswer {
  readonly samples: readonly KpiSample[];
}

/** Validates the answer of a node. A malformed answer counts as none. */
export function nodeSamplesOf(answer: KpiAnswer): NodeSamples {
  const samples = parseSamples(answer.samples);
  return samples === null ? { ...answer, state: 'unanswered', samples: [] } : { ...answer, samples };
}

export const kpiPort = {
  /** The totals of this node since its start, and its levels now. */
  reading: coreMethod<void, KpiReading>('kpiReading'),
  /** Samples of ten seconds from at most the last hour of this process, oldest first. The last one ends now. */
  recent: coreMethod<RecentQuery, KpiSample[]>(kpiTopics.recent),
  /** One sample for each step in which this node ran, oldest first. The last one ends now. */
  history: coreMethod<HistoryQuery, KpiSample[]>(kpiTopics.history),
};
