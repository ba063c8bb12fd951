/** Reads the per-recipient fields of a delivery status notification (RFC 3464 §2.3). */
import { addressesOfFields, type Field, valueOf } from './report-parts.ts';
import { recipientsMax, reportedReply } from './reported-reply.ts';
import type { ReportedRecipient } from './report.ts';

export interface RecipientStatus {
  readonly outcome: 'failed' | 'delayed' | 'delivered';
  readonly recipient: ReportedRecipient;
}

const perRecipient = ['original-recipient', 'final-recipient', 'action', 'status', 'diagnostic-code'];

export function recipientStatuses(fields: readonly Field[]): RecipientStatus[] {
  return groupsOf(fields).flatMap((group) => {
    const [final] = addressesOfFields(group, 'final-recipient');
    const [original] = addressesOfFields(group, 'original-recipient');
    const status = valueOf(group, 'status');
    const outcome = outcomeOf(valueOf(group, 'action').toLowerCase(), status);
    if (outcome === null) return [];
    const reply = reportedReply(valueOf(group, 'diagnostic-code').replace(/^[\w-]{1,40} ?;/, ''), status);
    return [{ outcome, recipient: { address: final ?? original ?? '', originalAddress: original ?? null, ...reply } }];
  });
}

/** A repeated field begins the next recipient, because some servers omit the empty line between recipients or add more. */
function groupsOf(fields: readonly Field[]): Field[][] {
  const groups: Field[][] = [[]];
  for (const field of fields.filter(([name]) => perRecipient.includes(name))) {
    const names = groups.at(-1)!.map(([name]) => name);
    const isComplete = names.includes('final-recipient') && names.includes('status');
    const isNext = field[0] === 'original-recipient' && isComplete && names[0] === 'final-recipient';
    if (names.includes(field[0]) || (isNext && hasMoreRecipients(fields, field))) {
      if (groups.length === recipientsMax) break;
      groups.push([]);
    }
    groups.at(-1)!.push(field);
  }
  return groups;
}

/** True if a `Final-Recipient` follows directly: `Original-Recipient` then belongs to it, and not to the previous one. */
const hasMoreRecipients = (fields: readonly Field[], field: Field): boolean =>
  fields[fields.indexOf(field) + 1]?.[0] === 'final-recipient';

function outcomeOf(action: string, status: string): RecipientStatus['outcome'] | null {
  if (/^(?:fail|expired)/.test(action)) return 'failed';
  if (action.startsWith('delay')) return 'delayed';
  if (/^(?:deliver|relayed|expanded)/.test(action) || status.startsWith('2')) return 'delivered';
  if (status.startsWith('5')) return 'failed';
  return status.startsWith('4') ? 'delayed' : null;
}
