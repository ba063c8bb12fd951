/** The runtime's part of the KPIs: it runs the application's sampler, and the cluster collects samples without reading them. */
import type { Clock } from '../base/clock.ts';
import type { Logger } from '../observe/logger.ts';
import type { NodeCounts, Readings } from '../observe/metric-table.ts';
import { coreMethod } from '../threads/core-method.ts';
import type { Core } from './core.ts';
import type { Inspection } from './core-target.ts';
import type { RuntimeMetrics } from './metrics.ts';

export interface KpiSources {
  readonly core: Pick<Core, 'directory' | 'guard'>;
  readonly clock: Clock;
  readonly log: Pick<Logger, 'info' | 'warn'>;
  readonly counts: NodeCounts<RuntimeMetrics>;
  /** Updates `counts` from the workers and reads the gauges: those of the runtime, or all. */
  readonly read: (gauges: 'runtime' | 'all') => Promise<Readings>;
}

export interface KpiSampler {
  readonly inspections: readonly [string, Inspection][];
  start(): Promise<void>;
  stop(): Promise<void>;
}

/** The inspections of a sampler that other nodes may call. */
export const kpiTopics = { recent: 'kpiRecent', history: 'kpiHistory' } as const;

export interface KpiSurveyRequest<Query extends object = object> {
  /** A query with `windowMs` goes to `recent`, and any other to `history`. */
  readonly query: Query;
  /** Null for all nodes. */
  readonly node: string | null;
}

export interface KpiAnswer {
  readonly node: string;
  /** `unsupported`: the node runs an older release. */
  readonly state: 'answered' | 'down' | 'unanswered' | 'unsupported';
  /** Not validated. An empty list unless the node answered. */
  readonly samples: unknown;
}

export interface KpiSurvey {
  readonly members: readonly string[];
  readonly nodes: readonly KpiAnswer[];
}

export const kpiSurvey = coreMethod<KpiSurveyRequest, KpiSurvey>('kpiSurvey');
