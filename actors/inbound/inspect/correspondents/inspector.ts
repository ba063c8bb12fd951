/**
 * Lets mail from an authenticated author pass for the recipients who have written to that author. It runs after the inspectors that
 * score, and queries only for a message that would otherwise be spam.
 */
import { OperationError } from '../../../../runtime/base/errors.ts';
import { correspondentDigest, correspondents } from '../../correspondents/protocol.ts';
import { FeatureCheck } from '../../../../runtime/node/feature-check.ts';
import type { InspectedMail, Inspector, Verdict } from '../inspector.ts';
import type { InspectorContext } from '../inspector-row.ts';

const options = { principal: { kind: 'node', id: 'correspondents' }, timeoutMs: 5_000 } as const;
const mailboxesMax = 100;

export function correspondentsInspector({
  core,
  clock,
  setting,
}: Pick<InspectorContext, 'core' | 'clock' | 'setting'>): Inspector {
  const feature = new FeatureCheck(core, clock, 'spamLearning');

  /** Returns null if the answer is unavailable. */
  const hasWritten = (mailboxId: string, author: string): Promise<boolean | null> =>
    core
      .query(correspondents.ref(mailboxId), { kind: 'has', digest: correspondentDigest(mailboxId, author) }, options)
      .catch((error: unknown) => {
        if (!(error instanceof OperationError)) throw error;
        return null;
      });

  async function lookUp({ recipients }: InspectedMail, author: string): Promise<Verdict | null> {
    if (!(await feature.isOn())) return null;
    const mailboxIds = [...new Set(recipients.flatMap((recipient) => recipient.mailboxIds))].slice(0, mailboxesMax);
    const answers = await Promise.all(mailboxIds.map((mailboxId) => hasWritten(mailboxId, author)));
    const wantedBy = mailboxIds.filter((_, i) => answers[i] === true);
    const result = wantedBy.length > 0 ? 'known' : answers.includes(null) ? 'unavailable' : 'unknown';
    return { kind: 'accept', wantedBy, reasons: [{ check: 'correspondent', result }] };
  }

  return {
    name: 'correspondents',
    open: () => ({
      data(mail, { score, findings: { authenticatedAuthor = null, isAllowed = false } }) {
        const isSpam = score >= Number(setting('spam.junkScore')) && !isAllowed;
        return isSpam && authenticatedAuthor !== null ? lookUp(mail, authenticatedAuthor) : null;
      },
    }),
  };
}
