/** Metrics of ACME. They describe the cluster, so every node reports the same values. They are absent while ACME is off. */
import { type AcmeOverview, certificateStates } from '../../../runtime/node/certificates-port.ts';
import type { MetricTable, ReadingsOf } from '../../../runtime/observe/metric-table.ts';

export const acmeMetrics = {
  counters: {},
  histograms: {},
  gauges: {
    ringpost_acme_certificates: {
      help: 'Names with an ACME certificate or order, by state: valid, pending, failed, expired or unused.',
      label: 'state',
    },
    ringpost_acme_expiry_seconds: {
      help: 'Time until the first ACME certificate expires, without unused ones. Absent when there is none.',
    },
    ringpost_acme_expiry_timestamp_seconds: {
      help: 'Unix time at which the first ACME certificate expires, without unused ones. Absent when there is none.',
    },
    ringpost_acme_failures: {
      help: 'The highest number of failed orders in a row for any name. It is 0 when all have succeeded.',
    },
  },
} as const satisfies MetricTable;

export function acmeReadings({ certificates }: AcmeOverview, nowMs: number): ReadingsOf<typeof acmeMetrics> {
  const expiries = certificates.flatMap(({ state, expiresAt }) =>
    state === 'unused' || expiresAt === null ? [] : [Date.parse(expiresAt)],
  );
  return {
    ringpost_acme_certificates: certificateStates
      .filter((state) => state !== 'unpublished')
      .map((state) => [state, certificates.filter((row) => row.state === state).length] as const),
    ringpost_acme_expiry_seconds: expiries.length === 0 ? null : (Math.min(...expiries) - nowMs) / 1_000,
    ringpost_acme_expiry_timestamp_seconds: expiries.length === 0 ? null : Math.min(...expiries) / 1_000,
    ringpost_acme_failures: Math.max(0, ...certificates.map(({ failure }) => failure?.count ?? 0)),
  };
}
