/** Builds the log lines of audit records, on the log thread. `docs/monitor/audit.md` lists the fields. */
import { formatTime } from '../../../runtime/cli/units.ts';
import { entryOf } from '../../../runtime/observe/logs/entries.ts';
import { auditEvent, type LogEntry } from '../../../runtime/observe/logs/record.ts';
import { type AuditRecord, auditLogs } from '../audit-log/protocol.ts';
import type { TurnEvents } from '../mail-log/events.ts';

/** What a thread hands to its log feed. */
export interface AuditFeedItem {
  readonly audit: AuditRecord;
}

/** The fields are flat, because syslog and OTLP attributes cannot hold nested values. */
export function auditFields({ id, actor, action, target, domains, details, outcome, errorCode }: AuditRecord) {
  const fields = {
    auditId: id,
    actor: actor.name,
    actorKind: actor.kind,
    roles: actor.roles.join(' '),
    via: actor.via,
    credentialId: actor.credentialId,
    client: actor.clientAddress,
    action,
    target,
    domains: domains.join(' '),
    outcome,
    errorCode,
    details: JSON.stringify(details),
  };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== null && value !== ''));
}

/** @param nowMs the time of the line. The log store needs lines in the order of time, and a request can run for long. */
export function auditEntry(record: AuditRecord, node: string, nowMs: number): LogEntry {
  const head = { time: formatTime(nowMs), level: 'info', node, event: auditEvent, text: 'audit record' } as const;
  return entryOf(nowMs, { ...head, ...auditFields(record) });
}

/** Returns the records that the audit log actor closed in a turn, because their node did not. */
export function abandonedRecords({ kind, events }: TurnEvents): AuditRecord[] {
  if (kind !== auditLogs.kind) return [];
  return events.flatMap(({ logLines = [] }) => logLines.map(({ record }) => JSON.parse(String(record)) as AuditRecord));
}
