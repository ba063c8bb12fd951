/**
 * Decides whether a change may go straight into the calendar of a colleague: only if its message would reach their inbox. Otherwise it
 * goes as ordinary mail, which the rules reject, hold or file as junk, and which changes the calendar if it is released.
 *
 * The rules and content filters see the entire meeting, because a colleague gets that. A room gets no message, so none applies to it.
 */
import { hash } from 'node:crypto';
import { fallback, OperationError } from '../../../runtime/base/errors.ts';
import { timeOrderedId } from '../../../runtime/base/ids.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import { headerFacts } from '../../mail/header-facts.ts';
import { queriesAtOnceMax, roomOf } from '../../user-data/collection-access/people.ts';
import { sendArchiveReports } from '../accept/accept.ts';
import { isScanning, scanSubmitted } from '../accept/scan-submitted.ts';
import { resolveRecipient, type SubmitContext } from '../accept/submit.ts';
import { RecipientRouter, routeLimits } from '../routing/recipient-router.ts';
import { liveRules } from '../rules/live-rules.ts';
import { activeBlocks, blockOf } from '../scripts/own-blocks.ts';
import type { MeetingChange, SchedulingContext } from './message.ts';
import type { Dispatch } from './plan.ts';

type Stop = 'rejected' | 'held' | 'junk';
/** Null if the message would arrive. */
type Verdicts = (address: string, mailboxId: string) => Stop | null;

interface Checked {
  readonly id: string;
  /** The sender. */
  readonly account: AccountFacts;
  readonly change: MeetingChange;
  readonly dispatch: Dispatch;
  /** Set if other checks of the same change send the archive's report. */
  readonly isArchived?: true;
}

async function verdictsOf(
  context: SchedulingContext,
  { id, account, change, dispatch, isArchived }: Checked,
): Promise<Verdicts> {
  const { core, clock, random, options } = context;
  if ((await liveRules(core).revisions()).size === 0 && !(await isScanning(core))) return () => null;

  const router = new RecipientRouter(core, { ...routeLimits, ignoresQuota: true }, options, null);
  const found = await mapBounded(dispatch.recipients, queriesAtOnceMax, (address) =>
    resolveRecipient(router, { address, notify: null, orcpt: null }).catch((error: unknown) => {
      if (error instanceof OperationError && !error.transient) return null;
      throw error;
    }),
  );
  const routed = found.filter((each) => each !== null);
  const { trialSubmission } = await import('./imip/send.ts');
  const mail = { id, account, message: dispatch.direct, isUpdate: dispatch.isUpdate, recipients: [] };
  const submission = await trialSubmission(
    context,
    { ...mail, id: `${id} ${dispatch.recipients[0]}` },
    routed,
    change.stampMs,
  );
  const scanned = await scanSubmitted(context as SubmitContext, submission, { routed }).catch(
    fallback(null, 'rejectedByContentFilter'),
  );
  if (scanned === null) return () => 'rejected';

  const { bytes, reversePath, submitter, dsn } = scanned.submission;
  const nowMs = clock.nowMs();
  const message = {
    mailId: timeOrderedId(nowMs, random),
    body: { hash: hash('sha256', bytes, 'base64url'), sizeBytes: bytes.length },
    header: headerFacts(bytes).facts,
    envelope: { reversePath, submitter, tenant: null, stream: null, tags: [] },
    receivedAtMs: nowMs,
  };
  const ruled = { message, bytes, contentHash: submission.contentHash!, dsn, isSenderKnown: true, account };
  const { applyRules } = await import('../rules/apply-rules.ts');
  const ruling = await applyRules(context, ruled, account.address, routed);
  if (ruling === null) return () => null;

  // No message follows that the archive would get.
  if (!isArchived && change.sendsNoMail && change.role === 'organiser' && dispatch.notices.length > 0)
    await sendArchiveReports(
      context,
      ruled,
      ruling.archives.filter(({ held }) => held.length === 0),
    );

  return (address, mailboxId) => {
    if (ruling.rejected.some(({ recipient }) => recipient.normalised === address)) return 'rejected';

    const branches = ruling.branches.filter(({ recipients }) => recipients.some((each) => each.normalised === address));
    if (branches.some(({ held }) => held.length > 0)) return 'held';

    const reaches = ({ mailboxIds }: { mailboxIds: readonly string[] }): boolean => mailboxIds.includes(mailboxId);
    const expected = routed.find((each) => each.normalised === address);
    const isRedirected =
      expected !== undefined &&
      (branches.length === 0 || (reaches(expected) && !branches.some(({ recipients }) => recipients.some(reaches))));
    return isRedirected || branches.some(({ isJunk }) => isJunk) ? 'junk' : null;
  };
}

/** The checks of one dispatch. They run once, for its first recipient. */
export class MailChecks {
  readonly #context: SchedulingContext;
  readonly #checked: Checked;
  #verdicts: Promise<Verdicts> | undefined;

  constructor(context: SchedulingContext, checked: Checked) {
    this.#context = context;
    this.#checked = checked;
  }

  /** Tells whether the message to a person without a calendar here would be rejected. The mail itself reports any other failure. */
  async rejects(address: string): Promise<boolean> {
    const verdicts = await (this.#verdicts ??= verdictsOf(this.#context, this.#checked)).catch((error: unknown) => {
      if (error instanceof OperationError) return null;
      throw error;
    });
    return verdicts?.(address, '') === 'rejected';
  }

  /** @throws {OperationError} transient if the rules cannot be read, or a content filter defers the message */
  async stopFor(address: string, colleague: AccountFacts): Promise<Stop | null> {
    const context = this.#context;
    const { account, change } = this.#checked;
    if ((await roomOf(context, colleague)) ?? (await roomOf(context, account))) return null;

    const stop = (await (this.#verdicts ??= verdictsOf(context, this.#checked)))(address, colleague.mailboxId);
    return (
      stop ?? (blockOf(await activeBlocks(context, colleague.mailboxId), change.sender) === undefined ? null : 'junk')
    );
  }
}
