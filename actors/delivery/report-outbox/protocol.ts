/**
 * The report outbox adds up the results of all nodes for the DMARC and TLS reports that the cluster sends. There is one.
 *
 * Results belong to the period in which they are committed, so a report cannot change once its period has ended.
 */
import { defineActor } from '../../../runtime/actor/actor.ts';

export const reportTypes = ['dmarc', 'tls'] as const;
export type ReportType = (typeof reportTypes)[number];

/** Equal results of one domain, counted. The outbox does not interpret `policy` and `row`. */
export interface CountedResult {
  readonly type: ReportType;
  readonly domain: string;
  /** Applies to the whole report. The last one of the period is kept. */
  readonly policy: string;
  readonly row: string;
  /** A digest of `row`. */
  readonly rowId: string;
  readonly count: number;
}

export interface ReportKey {
  readonly type: ReportType;
  readonly domain: string;
  /** The end of the period, exclusive. */
  readonly endMs: number;
}

export interface DueReport extends ReportKey {
  readonly beginMs: number;
  readonly policy: string;
  /** Results that did not fit into the report. */
  readonly omitted: number;
  /** The domain that sends the report. The first claim fixes it, so that every attempt writes the same message. */
  readonly submitter: string;
}

export type ReportOutboxCommand =
  /** `periodMs` applies from the next period on. */
  | { readonly kind: 'add'; readonly periodMs: number; readonly results: readonly CountedResult[] }
  /** Takes the next due report. Unless it is finished, it becomes due again. */
  | { readonly kind: 'claim'; readonly submitter: string }
  | { readonly kind: 'finish'; readonly report: ReportKey };

export type ReportOutboxQuery = { readonly kind: 'isDue' } | { readonly kind: 'rows'; readonly report: ReportKey };

export interface CountedRow {
  readonly row: string;
  readonly count: number;
}

export interface ReportOutboxAnswers {
  /** The sum of the counts that exceeded a limit. */
  add: { readonly dropped: number };
  claim: { readonly report: DueReport | null };
  finish: Record<string, never>;
  isDue: boolean;
  /** Empty if the report is finished. */
  rows: readonly CountedRow[];
}

export interface ReportOutboxProtocol {
  command: ReportOutboxCommand;
  query: ReportOutboxQuery;
  notice: never;
  answers: ReportOutboxAnswers;
}

export const reportOutbox = defineActor<ReportOutboxProtocol>('report-outbox').ref('all');
