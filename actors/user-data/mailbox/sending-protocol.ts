/** The records that a mailbox keeps for the identities and submissions of JMAP (RFC 8621 §6, §7). They need the level 0.2.0. */
import type { Outcome } from '../../mail/outcome.ts';
import type { EmailAnswers, EmailChange, StoredRecord } from './email-protocol.ts';

export { type FilterCommand, vacationLimits } from './filter-protocol.ts';

type NamedAddresses = readonly { readonly name: string | null; readonly email: string }[];

export interface IdentityRecord {
  readonly email: string;
  readonly name: string;
  readonly replyTo: NamedAddresses | null;
  readonly bcc: NamedAddresses | null;
  readonly textSignature: string;
  readonly htmlSignature: string;
  /** Present if the server has made it. A `name` that equals `displayName` follows that of the account. */
  readonly derived?: { readonly isPrimary: boolean; readonly displayName: string };
}

export interface EnvelopeAddress {
  readonly email: string;
  readonly parameters: Readonly<Record<string, string | null>> | null;
}

export interface RecipientStatus {
  readonly delivered: 'queued' | 'yes' | 'no' | 'unknown';
  readonly smtpReply: string;
}

/** It is stored before its message is committed, so that no message is sent without one. */
export interface SubmissionRecord {
  readonly identityId: string;
  readonly emailId: string;
  readonly threadId: string;
  readonly envelope: { readonly mailFrom: EnvelopeAddress; readonly rcptTo: readonly EnvelopeAddress[] };
  /** The digest of the properties that the client gave. */
  readonly request: string;
  readonly mailId: string;
  readonly sendAtMs: number;
  readonly isScheduled: boolean;
  readonly undoStatus: 'pending' | 'final' | 'canceled';
  /** False until the node that committed the message has confirmed that. */
  readonly isAccepted: boolean;
  /** The `Outcome.index` of each of `rcptTo`. Two spellings of an address share one. */
  readonly indexes: readonly number[];
  /** By index. A recipient is absent until its first outcome. */
  readonly statuses: Readonly<Record<number, RecipientStatus>>;
  /** Made and removed when the message is no longer held. */
  readonly onRelease?: readonly EmailChange[];
}

/** Updates a submission record. A record that is gone is ignored. */
export interface SubmissionReports {
  readonly kind: 'reportSubmissions';
  readonly id: string;
  /** The message that the report is about. The id of a destroyed record can be used again for another. */
  readonly mailId?: string;
  readonly undoStatus?: 'pending' | 'final' | 'canceled';
  readonly outcomes?: readonly Outcome[];
  /** Confirms the commit of the message under this id. */
  readonly acceptedAs?: string;
}

/** Returns the addresses that clients add to each message of an identity. */
export const addressesNamedBy = (identity: IdentityRecord): (readonly [field: 'replyTo' | 'bcc', email: string])[] =>
  (['replyTo', 'bcc'] as const).flatMap((field) => (identity[field] ?? []).map(({ email }) => [field, email] as const));

export interface Stored<Value> extends StoredRecord {
  readonly value: Value;
}

/** Joins the pages of a `records` query. The state is that of the first, so no change after it can be missed. */
export async function allRecords<Value>(
  readPage: (after: string | null) => Promise<EmailAnswers['records']>,
): Promise<{ readonly state: string; readonly records: readonly Stored<Value>[] }> {
  let page = await readPage(null);
  const [state, records] = [page.state, [...page.records]];
  while (page.next !== null) {
    page = await readPage(page.next);
    records.push(...page.records);
  }
  return { state, records: records as Stored<Value>[] };
}
