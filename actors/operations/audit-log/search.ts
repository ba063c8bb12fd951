/** Searches the audit log from the newest record to the oldest. */
import type { View } from '../../../runtime/actor/actor.ts';
import { timeText } from '../../../runtime/base/ids.ts';
import type { AuditFilter, AuditLogProtocol, AuditRecord, AuditSearch } from './protocol.ts';

/** Keeps one query from delaying the core thread. */
const scannedMax = 500;

export function search(view: View, query: AuditSearch): AuditLogProtocol['answers']['search'] {
  const { filter, within, after, limit } = query;
  const bounds = [after, filter.untilMs === undefined ? null : timeText(filter.untilMs + 1)];
  const [before] = bounds.filter((bound) => bound !== null).sort();
  const since = timeText(filter.sinceMs ?? 0);
  if (before !== undefined && before <= since) return { records: [], next: null };
  const from = before === undefined ? {} : { from: ['r', before] };
  const rows = view.range<AuditRecord>({ prefix: ['r'], ...from, to: ['r', since], reverse: true, limit: scannedMax });
  const records: AuditRecord[] = [];
  for (const { value } of rows) {
    if (!isWithin(value, within) || !matches(value, filter)) continue;
    records.push(value);
    if (records.length >= limit) return { records, next: value.id };
  }
  return { records, next: rows.length < scannedMax ? null : (rows.at(-1)?.value.id ?? null) };
}

/** A record that also concerns another domain would reveal something about that one. */
const isWithin = ({ domains }: AuditRecord, within: readonly string[] | null): boolean =>
  within === null || (domains.length > 0 && domains.every((domain) => within.includes(domain)));

function matches(record: AuditRecord, filter: AuditFilter): boolean {
  const { actor, action, target, domain, outcome, clientAddress, text } = filter;
  return (
    isSame(actor, record.actor.name) &&
    isSame(target, record.target) &&
    isSame(outcome, record.outcome) &&
    isSame(clientAddress, record.actor.clientAddress) &&
    (domain === undefined || record.domains.includes(domain)) &&
    (action === undefined || `${record.action}-`.startsWith(`${action.toLowerCase().replaceAll(' ', '-')}-`)) &&
    (text === undefined || contains(record, text.toLowerCase()))
  );
}

const isSame = (wanted: string | undefined, value: string | null): boolean =>
  wanted === undefined || wanted.toLowerCase() === value?.toLowerCase();

function contains(value: unknown, text: string): boolean {
  if (typeof value === 'string') return value.toLowerCase().includes(text);
  return typeof value === 'object' && value !== null && Object.values(value).some((each) => contains(each, text));
}
