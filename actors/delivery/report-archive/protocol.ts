/** The report archive keeps the DMARC and TLS reports that others sent about one hosted domain. Its key is the domain. */
import { defineActor } from '../../../runtime/actor/actor.ts';
import type { ReportType } from '../report-outbox/protocol.ts';

/**
 * `verified`: the message was authenticated for the organisation that the report names as its author. `mismatch`: it was
 * authenticated for another one. `imported`: an operator supplied the file.
 */
export type ReportTrust = 'verified' | 'mismatch' | 'imported';

/** What a report says about itself. */
export interface ReportClaims {
  readonly type: ReportType;
  readonly domain: string;
  readonly organization: string;
  readonly contact: string;
  readonly reportId: string;
  readonly beginMs: number;
  readonly endMs: number;
  /** The `p` tag that the reporter saw, or the types of the TLS policies. */
  readonly policy: string;
  /** Messages or TLS sessions. */
  readonly passed: number;
  readonly failed: number;
}

export interface ReportFacts extends ReportClaims {
  /** The same for every copy of a report. */
  readonly id: string;
  readonly trust: ReportTrust;
  /** The organisational domain of the authenticated sender. For an imported report, that of its contact. */
  readonly reporter: string;
  readonly receivedMs: number;
  /** Rows that were not stored. The totals include them. */
  readonly omittedRows: number;
}

export type ReportArchiveCommand = {
  readonly kind: 'store';
  readonly facts: Omit<ReportFacts, 'receivedMs'>;
  /** JSON, so that the core thread handles one value. */
  readonly rows: string;
  /** Applies to all reports of the domain from now on. */
  readonly keepMs: number;
};

export type ReportArchiveQuery =
  /** A page of reports, the last received first. */
  | { readonly kind: 'list'; readonly after: Pick<ReportFacts, 'receivedMs' | 'id'> | null }
  | { readonly kind: 'get'; readonly id: string };

export interface ReportArchiveAnswers {
  store: { readonly outcome: 'stored' | 'duplicate' | 'overQuota' };
  /** Empty after the last page. */
  list: readonly ReportFacts[];
  get: { readonly facts: ReportFacts; readonly rows: string } | null;
}

export interface ReportArchiveProtocol {
  command: ReportArchiveCommand;
  query: ReportArchiveQuery;
  notice: never;
  answers: ReportArchiveAnswers;
}

export const reportArchives = defineActor<ReportArchiveProtocol>('report-archive');
