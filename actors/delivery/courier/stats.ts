/** The counters of the courier, and their form for transfer between threads. */
import { CounterFamily, Histogram } from '../../../runtime/observe/counters.ts';
import { flatCounts } from '../../../runtime/observe/flat-counts.ts';
import { courierMetrics } from './metrics.ts';
import type { EdgeStats } from '../../../runtime/threads/control-channel.ts';
import type { AttemptResult, Job, RecipientResult, Report } from '../delivery-domain/protocol.ts';
import type { ShapingEvent } from './permits.ts';

/** What became of a report: handed in, as what it is; or nobody takes it. */
export type ReportFate = Report['kind'] | 'refused';

export class CourierCounts {
  /** Recipients. One whose attempt was not made (this thread stops) is not among them. */
  readonly attempts: Record<RecipientResult['outcome'], number> = { delivered: 0, deferred: 0, failed: 0, inDoubt: 0 };
  /** By reply code and enhanced code, `451 4.7.1`. Remote servers choose them, so there is a bound on how many. */
  readonly deferrals = new CounterFamily();
  readonly reports: Record<ReportFate, number> = { failure: 0, delay: 0, success: 0, refused: 0 };
  readonly attemptSeconds = new Histogram(courierMetrics.histograms.ringpost_attempt_seconds.bounds);
  readonly outboundSeconds = new Histogram(courierMetrics.histograms.ringpost_outbound_seconds.bounds);
  /** By provider. */
  readonly shaping: Record<ShapingEvent, CounterFamily> = {
    attempted: new CounterFamily(),
    throttled: new CounterFamily(),
    refused: new CounterFamily(),
  };

  countShaping(event: ShapingEvent, provider: string | null, by: number): void {
    if (by > 0) this.shaping[event].of(provider ?? 'none').add(by);
  }

  countAttempt(job: Job, { recipients, tookMs }: AttemptResult, nowMs: number): void {
    if (recipients.length === 0) return;
    this.attemptSeconds.observe(tookMs / 1_000);
    this.countRecipients(job, recipients, nowMs);
  }

  countRecipients({ enqueuedMs }: Job, recipients: readonly RecipientResult[], nowMs: number): void {
    for (const { outcome, code, enhanced } of recipients) {
      this.attempts[outcome]++;
      if (outcome === 'deferred') this.deferrals.of(enhanced === '' ? `${code}` : `${code} ${enhanced}`).add();
      // Wall clocks jump.
      if (outcome === 'delivered') this.outboundSeconds.observe(Math.max(0, nowMs - enqueuedMs) / 1_000);
    }
  }
}

export interface CourierStats {
  readonly connections: number;
  readonly domainsServed: number;
  readonly domainsWaiting: number;
  /** Reports that wait here or are being written. */
  readonly reportsInHand: number;
  /** Messages whose final dot was requested or sent, and whose result is not committed yet. */
  readonly openDots: number;
  readonly counts: CourierCounts;
}

/** For metrics. */
export function flatStats({
  counts,
  connections,
  domainsServed,
  domainsWaiting,
  reportsInHand,
  openDots,
}: CourierStats): EdgeStats {
  const { attempts, deferrals, reports, attemptSeconds, outboundSeconds, shaping } = counts;
  const valuesOf = (family: CounterFamily) => [...family].map(([label, { value }]) => [label, value] as const);
  return flatCounts<typeof courierMetrics>({
    counters: {
      ringpost_attempts_total: Object.entries(attempts),
      ringpost_deferrals_total: valuesOf(deferrals),
      ringpost_provider_attempts_total: valuesOf(shaping.attempted),
      ringpost_provider_throttled_total: valuesOf(shaping.throttled),
      ringpost_provider_waits_total: valuesOf(shaping.refused),
      ringpost_reports_total: Object.entries(reports),
    },
    histograms: { ringpost_attempt_seconds: attemptSeconds, ringpost_outbound_seconds: outboundSeconds },
    gauges: {
      ringpost_courier_connections: connections,
      ringpost_courier_domains: [
        ['served', domainsServed],
        ['waiting', domainsWaiting],
      ],
      ringpost_courier_reports: reportsInHand,
      ringpost_courier_unconfirmed: openDots,
    },
  });
}
