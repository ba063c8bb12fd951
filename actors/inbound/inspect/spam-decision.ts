/** Turns the spam score of a message into a verdict and a header field. */
import { type Assessment, mailboxesBehind, withVerdict } from './assessment.ts';
import type { InspectedRecipient, Objection } from './inspector.ts';

/** Replaces the refusal for a score while it is unknown whether a recipient wants the message. */
export const spamDeferral = {
  kind: 'tryLater',
  enhanced: '4.7.1',
  text: 'The spam check could not be completed, try again later',
} as const satisfies Objection;

export interface SpamThresholds {
  readonly junkScore: number;
  /** Null: no message is refused for its score. */
  readonly rejectScore: number | null;
}

export function withSpamDecision(
  assessment: Assessment,
  recipients: readonly InspectedRecipient[],
  { junkScore, rejectScore, isEnforced }: SpamThresholds & { readonly isEnforced: boolean },
): Assessment {
  if (assessment.objection !== null) return assessment;
  const { score, findings, reasons } = assessment;
  // A filter can report a virus and still let the message pass.
  const isFinal = assessment.junk === 'verdict' || reasons.some(({ result }) => result === 'virus');
  const wantedBy = isFinal ? [] : assessment.wantedBy;
  const isWantedByAll =
    wantedBy.length > 0 &&
    recipients.every((recipient) => {
      const mailboxIds = mailboxesBehind(recipient);
      return recipient.groups === undefined && mailboxIds.length > 0 && mailboxIds.every((id) => wantedBy.includes(id));
    });
  const isSpam = score >= junkScore && findings.isAllowed !== true && !isWantedByAll;
  const isFlagged = isSpam || assessment.verdict === 'junk';
  const headerLines = [statusLine(assessment, isFlagged, junkScore), ...(isFlagged ? ['X-Spam-Flag: YES'] : [])];
  if (!isSpam) {
    const accepted = withVerdict(assessment, 'score', { kind: 'accept', headerLines }, isEnforced);
    if (findings.personalScores === undefined || findings.isAllowed === true || !isEnforced) return accepted;

    const unwantedBy = findings.personalScores
      .filter(({ mailboxId, points }) => score + points >= junkScore && !wantedBy.includes(mailboxId))
      .map(({ mailboxId }) => mailboxId);
    return unwantedBy.length === 0 ? accepted : { ...accepted, unwantedBy };
  }
  // One reply covers all recipients, so a message that one of them wants is accepted.
  if (rejectScore !== null && score >= rejectScore && wantedBy.length === 0) {
    if (!isFinal && reasons.some(({ check, result }) => check === 'correspondent' && result === 'unavailable'))
      return withVerdict(assessment, 'score', { ...spamDeferral, headerLines }, isEnforced);
    const text = 'Message rejected as spam';
    return withVerdict(assessment, 'score', { kind: 'refuse', enhanced: '5.7.1', text, headerLines }, isEnforced);
  }
  const junk = isEnforced ? (isFinal ? 'verdict' : 'score') : assessment.junk;
  return { ...withVerdict(assessment, 'score', { kind: 'junk', headerLines }, isEnforced), junk };
}

/** The format of SpamAssassin, which mail clients and Sieve scripts already know. */
function statusLine({ score, reasons }: Assessment, isSpam: boolean, junkScore: number): string {
  const tests = reasons.flatMap(({ check, result, score: points = 0 }) =>
    points === 0 ? [] : [`${check}_${result}=${points.toFixed(1)}`.toUpperCase()],
  );
  const summary = `${isSpam ? 'Yes' : 'No'}, score=${score.toFixed(1)} required=${junkScore.toFixed(1)}`;
  return `X-Spam-Status: ${summary}${tests.length === 0 ? '' : `\r\n\ttests=${tests.join(',\r\n\t')}`}`;
}
