/** The targets for the HTTP service discovery of Prometheus. `cluster/` computes them, and the HTTP edge serves them. */
import { coreMethod } from '../threads/core-method.ts';

export interface ScrapeQuery {
  /** The listener to scrape on each node. */
  readonly listener: 'http' | 'https';
  /** Whether a target is named by the `hostname` of its node, or by its address. */
  readonly by: 'hostname' | 'address';
}

/** https://prometheus.io/docs/prometheus/latest/http_sd/ */
export interface TargetGroup {
  readonly targets: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

export const scrapeTargets = coreMethod<ScrapeQuery, readonly TargetGroup[]>('scrapeTargets');
