/** Summarises an assessment for the trace. Clients choose parts of the text, so its length is bounded. */
import type { InspectionRecord } from '../../mail/inspection-record.ts';
import type { Assessment } from './assessment.ts';
import type { InspectedClient, Reason } from './inspector.ts';

const valueCharactersMax = 256;
const reasonsCharactersMax = 2_000;

export function traceRecordOf(assessment: Assessment, client: InspectedClient): InspectionRecord {
  const { verdict, isEnforced, decidedBy, score, reasons } = assessment;
  const { headerFrom, authenticatedAuthor } = assessment.findings;
  // Each recipient may add the same reason.
  const distinct = new Set(reasons.map(formatReason));
  return {
    verdict: verdict === 'tryLater' ? 'defer' : verdict,
    enforced: isEnforced,
    by: decidedBy,
    score: rounded(score),
    client: client.address,
    helo: shortened(client.heloName),
    reasons: shortened([...distinct].join('; '), reasonsCharactersMax),
    ...(headerFrom !== undefined && { headerFrom: shortened(headerFrom) }),
    ...(verdict !== 'accept' && authenticatedAuthor === null && { authenticated: false }),
  };
}

export function shortened(text: string, charactersMax = valueCharactersMax): string {
  return (text.length > charactersMax ? `${text.slice(0, charactersMax - 1)}…` : text).toWellFormed();
}

function formatReason({ check, result, score = 0, detail = '' }: Reason): string {
  const points = score === 0 ? '' : ` ${score > 0 ? '+' : ''}${rounded(score)}`;
  return `${check} ${result}${points}${detail === '' ? '' : ` (${shortened(detail)})`}`;
}

/** Adding 0 turns -0 into 0. */
const rounded = (score: number): number => Math.round(score * 10) / 10 + 0;
