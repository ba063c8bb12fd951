/** Metrics of outbound delivery. `stats.ts` counts them. */
import { type MetricTable, successorOf } from '../../../runtime/observe/metric-table.ts';

const [minute, hour] = [60, 3_600];

export const courierMetrics = {
  counters: {
    ringpost_attempts_total: {
      help: 'Outbound delivery attempts per recipient, by outcome: delivered, deferred, failed or inDoubt (connection lost after the final dot).',
      label: 'outcome',
      values: ['delivered', 'deferred', 'failed', 'inDoubt'],
    },
    ringpost_deferrals_total: {
      help: 'Deferred recipients, by reply code and enhanced status code. Code 0 means that there was no reply.',
      label: 'reason',
    },
    ringpost_provider_attempts_total: {
      help: 'Outbound delivery attempts, by the provider whose limits the domain shares, or none.',
      label: 'provider',
    },
    ringpost_provider_throttled_total: {
      help: 'Outbound delivery attempts with a 4xx reply that asks for less mail, by provider, or none.',
      label: 'provider',
    },
    ringpost_provider_waits_total: {
      help: 'Times that a domain with due mail had to wait for a connection or the rate limit of its provider.',
      label: 'provider',
    },
    ringpost_tls_policy_sessions_total: {
      help: 'Outbound sessions under an MTA-STS (sts) or DANE (tlsa) policy, by policy type and result: success, or a result type of RFC 8460.',
      label: 'result',
    },
    ringpost_mta_sts_fetches_total: {
      help: 'Fetches of MTA-STS policies, by result: success, sts-policy-fetch-error, sts-policy-invalid or sts-webpki-invalid.',
      label: 'result',
      values: ['success', 'sts-policy-fetch-error', 'sts-policy-invalid', 'sts-webpki-invalid'],
    },
    ringpost_mta_sts_cache_errors_total: {
      help: 'Failures to read or write the cluster-wide cache of MTA-STS policies. Only the copy on the node then applies.',
      label: 'code',
    },
    ringpost_reports_total: {
      help: 'Delivery status notifications (DSNs) submitted, by kind: failure, delay, success or refused (no recipient accepted it).',
      label: 'kind',
      values: ['failure', 'delay', 'success', 'refused'],
    },
  },
  histograms: {
    ringpost_outbound_seconds: {
      help: 'Time from entering the queue to acceptance by the remote server, per recipient.',
      // Most messages leave at once. Deferred ones follow the retry schedule, which spans days.
      bounds: [0.1, 0.3, 1, 3, 10, 30, minute, 5 * minute, 15 * minute, hour, 4 * hour, 12 * hour, 24 * hour],
    },
    ringpost_attempt_seconds: {
      help: 'Duration of an outbound delivery attempt.',
      // A server may take ten minutes to answer the final dot (RFC 5321 §4.5.3.2.6).
      bounds: [0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30, minute, 2 * minute, 5 * minute, 10 * minute],
    },
  },
  gauges: {
    ringpost_courier_connections: { help: 'Outbound connections that are open or being opened.' },
    ringpost_courier_domains: {
      help: 'Destination domains with mail due, by state: served (has a connection) or waiting (needs one). A domain can be both.',
      label: 'state',
    },
    ringpost_courier_unconfirmed: {
      help: 'Outbound messages at or after their final dot whose result is not committed yet. A crash would leave them in doubt.',
    },
    ringpost_courier_reports: { help: 'Delivery status notifications (DSNs) being composed.' },
  },
  derived: {
    ringpost_outbound_deferrals_total: successorOf('ringpost_deferrals_total', {
      help: 'Deferred recipients, by reply code and enhanced status code. Code 0 means that there was no reply.',
      type: 'counter',
      labels: ['code', 'status'],
    }),
    ringpost_tls_policy_results_total: successorOf('ringpost_tls_policy_sessions_total', {
      help: 'Outbound sessions under an MTA-STS (sts) or DANE (tlsa) policy, by result: success, or a result type of RFC 8460.',
      type: 'counter',
      labels: ['policy', 'result'],
    }),
  },
} as const satisfies MetricTable;
