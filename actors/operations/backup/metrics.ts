/** Metrics of backups. They describe the cluster, so every node reports the same values. */
import type { BackupOverview } from '../../../runtime/node/backup-port.ts';
import type { MetricTable, ReadingsOf } from '../../../runtime/observe/metric-table.ts';

export const backupMetrics = {
  counters: {},
  histograms: {},
  gauges: {
    ringpost_backup_scheduled: { help: '1 when a backup schedule is set, otherwise 0.' },
    ringpost_backup_age_seconds: {
      help: 'Time since the start of the last complete backup. Absent when there is none.',
    },
    ringpost_backup_verify_age_seconds: { help: 'Time since the last verified restore. Absent when there is none.' },
    ringpost_backup_last_success_timestamp_seconds: {
      help: 'Unix time of the start of the last complete backup (create) and of the last verified restore (verify).',
      label: 'task',
    },
    // Prometheus reserves the label `job` for the scrape job.
    ringpost_backup_overdue: {
      help: '1 when a scheduled job (create or verify) is overdue, otherwise 0.',
      label: 'task',
    },
    ringpost_backup_failures: {
      help: 'Failures in a row of each scheduled job: create, verify or prune. It is 0 after a success.',
      label: 'task',
    },
  },
} as const satisfies MetricTable;

export function backupReadings(summary: BackupOverview): ReadingsOf<typeof backupMetrics> {
  const { lastBackup, lastVerify, overdue, failures, isScheduled } = summary;
  const ages = {
    ringpost_backup_scheduled: Number(isScheduled),
    ringpost_backup_age_seconds: lastBackup === null ? null : lastBackup.ageMs / 1_000,
    ringpost_backup_verify_age_seconds: lastVerify === null ? null : lastVerify.ageMs / 1_000,
    ringpost_backup_last_success_timestamp_seconds: Object.entries({ create: lastBackup, verify: lastVerify }).flatMap(
      ([job, last]) => (last === null ? [] : [[job, Date.parse(last.at) / 1_000] as const]),
    ),
  };
  if (!isScheduled) return ages;
  const countOf = (job: string): number => failures.find((failure) => failure.job === job)?.count ?? 0;
  return {
    ...ages,
    ringpost_backup_overdue: ['create', 'verify'].map((job) => [job, Number(overdue.includes(job))] as const),
    ringpost_backup_failures: ['create', 'verify', 'prune'].map((job) => [job, countOf(job)] as const),
  };
}
