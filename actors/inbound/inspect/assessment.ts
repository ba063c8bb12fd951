/** The combined verdicts on a connection or a message. */
import type { Findings } from './findings.ts';
import type { InspectedRecipient, Objection, Reason, Verdict } from './inspector.ts';

export interface Assessment {
  /** The objection that decides the reply. Always null without enforcement. */
  readonly objection: Objection | null;
  readonly isEnforced: boolean;
  /** The most severe verdict and its inspector, whether or not it is enforced. */
  readonly verdict: Verdict['kind'];
  readonly decidedBy: string | null;
  /** Why the message goes to Junk: a verdict applies to all recipients. A score, also a spam filter's, applies where it is not wanted. */
  readonly junk: 'verdict' | 'score' | null;
  readonly wantedBy: readonly string[];
  /** The mailboxes for which the message is spam only with their personal scores. Never empty. */
  readonly unwantedBy?: readonly string[];
  readonly score: number;
  readonly reasons: readonly Reason[];
  readonly findings: Findings;
  readonly headerLines: readonly string[];
  /** The changed message, or null if no inspector changed it. */
  readonly bytes: Uint8Array<ArrayBuffer> | null;
}

export const nothingAssessed: Assessment = {
  objection: null,
  isEnforced: false,
  verdict: 'accept',
  decidedBy: null,
  junk: null,
  wantedBy: [],
  score: 0,
  reasons: [],
  findings: {},
  headerLines: [],
  bytes: null,
};

const severity: Readonly<Record<Verdict['kind'], number>> = { accept: 0, junk: 1, tryLater: 2, refuse: 3 };

/** @throws {Error} if the verdict has a malformed header line or score, which is a bug of its inspector */
export function withVerdict(before: Assessment, inspector: string, verdict: Verdict, isEnforced: boolean): Assessment {
  const { kind, reasons = [], headerLines = [] } = verdict;
  if (!headerLines.every(isHeaderField)) throw new Error(`inspector ${inspector} added a malformed header line`);
  if (reasons.some(({ score = 0 }) => !Number.isFinite(score)))
    throw new Error(`inspector ${inspector} gave an invalid score`);
  const decides = severity[kind] > severity[before.verdict];
  return {
    ...before,
    objection: isEnforced && (kind === 'refuse' || kind === 'tryLater') ? verdict : before.objection,
    isEnforced,
    verdict: decides ? kind : before.verdict,
    decidedBy: decides ? inspector : before.decidedBy,
    junk: isEnforced && kind === 'junk' ? junkAfter(before, inspector, reasons) : before.junk,
    wantedBy: kind === 'accept' ? [...before.wantedBy, ...(verdict.wantedBy ?? [])] : before.wantedBy,
    score: reasons.reduce((sum, { score = 0 }) => sum + score, before.score),
    reasons: [...before.reasons, ...reasons],
    findings: { ...before.findings, ...verdict.findings },
    headerLines: [...before.headerLines, ...headerLines],
    bytes: verdict.bytes ?? before.bytes,
  };
}

/** The content filters whose mark for spam is a score of their own. */
export const spamFilters: ReadonlySet<string> = new Set(['rspamd']);

function junkAfter(before: Assessment, inspector: string, reasons: readonly Reason[]): Assessment['junk'] {
  const isOrder = reasons.some(({ result }) => ['virus', 'discard', 'quarantine'].includes(result));
  return spamFilters.has(inspector) && !isOrder ? (before.junk ?? 'score') : 'verdict';
}

/** Returns the author if the message is spam, and a user's own allow entry can keep it out of Junk. */
export const allowableAuthor = ({ junk, findings }: Assessment): string | null =>
  junk === 'score' ? (findings.authenticatedAuthor ?? null) : null;

/** Returns the mailboxes whose owners get the mail of a recipient, here or through their forward. */
export const mailboxesBehind = ({
  mailboxIds,
  bypassedMailboxIds = [],
}: Omit<InspectedRecipient, 'normalised'>): string[] => [...mailboxIds, ...bypassedMailboxIds];

/** False if `isJunkFor` is false for every mailbox. */
export const mayBeJunk = (assessment: Assessment | undefined): boolean =>
  assessment?.junk != null || assessment?.unwantedBy !== undefined;

/** True if the message goes to the Junk folder of this mailbox. Null stands for a recipient without one. */
export function isJunkFor({ junk, wantedBy, unwantedBy }: Assessment, mailboxId: string | null): boolean {
  if (junk === null) return mailboxId !== null && unwantedBy?.includes(mailboxId) === true;
  return junk === 'verdict' || !wantedBy.some((id) => id === mailboxId);
}

/** RFC 5322 §2.2: a name of printable ASCII, and folded lines that are not blank. §2.1.1: at most 998 bytes per line. */
function isHeaderField(field: string): boolean {
  const lines = field.split('\r\n');
  return lines.every(
    (line, i) =>
      (i === 0 ? /^[!-9;-~]+:/ : /^[ \t]+\S/).test(line) && !/[\r\n\0]/.test(line) && Buffer.byteLength(line) <= 998,
  );
}
