/** The names and times of a sent report. They are the same on every node and in every attempt. */
import { hash } from 'node:crypto';
import type { DueReport } from '../../report-outbox/protocol.ts';

export const contactOf = ({ submitter }: DueReport): string => `postmaster@${submitter}`;

export const uniqueIdOf = ({ type, domain, beginMs, endMs }: DueReport): string =>
  hash('sha256', `${type} ${domain} ${beginMs} ${endMs}`, 'hex').slice(0, 24);

export const reportIdOf = (report: DueReport): string => `${uniqueIdOf(report)}@${report.submitter}`;

/** `end` is the last second of the period. */
export const secondsOf = ({ beginMs, endMs }: DueReport): { readonly begin: number; readonly end: number } => ({
  begin: beginMs / 1000,
  end: endMs / 1000 - 1,
});
