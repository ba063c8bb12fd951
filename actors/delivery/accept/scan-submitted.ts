/**
 * Passes a submitted message to the content filters that are turned on for such mail, in whichever thread submits it.
 *
 * The sender is known and waits for the answer, so an objection is an error and nothing is stored. While no filter is on, none of
 * their code is loaded.
 */
import { hash } from 'node:crypto';
import { timeOrderedId } from '../../../runtime/base/ids.ts';
import { isRehearsal } from '../../../runtime/node/rehearsal.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { LiveSettings } from '../../base/live-settings.ts';
import type { InspectorLog } from '../../inbound/inspect/inspector-row.ts';
import { submittedScannerRows } from '../../inbound/inspect/scanner-rows.ts';
import type { SubmittedScanner } from '../../inbound/inspect/submitted-scanner.ts';
import type { InspectionRecord } from '../../mail/inspection-record.ts';
import type { Resolved, Submission, SubmitContext } from './submit.ts';

export interface Scanned {
  readonly submission: Submission;
  readonly resolved: Resolved;
  /** For `IncomingMessage.inspection`. Absent if no filter ran. */
  readonly inspection?: InspectionRecord;
}

/** One for each thread, so that the concurrency limits hold. */
const threads = new WeakMap<CoreApi, { readonly settings: LiveSettings; scanner?: SubmittedScanner }>();

export async function isScanning(core: CoreApi): Promise<boolean> {
  const thread = threads.get(core) ?? { settings: new LiveSettings(core) };
  threads.set(core, thread);
  await thread.settings.load();
  return submittedScannerRows.some((row) => row.isOn(thread.settings.read)) && !isRehearsal();
}

/**
 * Returns the submission with the changes of the filters.
 * @throws {OperationError} `rejectedByContentFilter`; `deferredByContentFilter` (transient)
 */
export async function scanSubmitted(
  context: SubmitContext & { readonly log?: InspectorLog },
  submission: Submission,
  resolved: Resolved,
): Promise<Scanned> {
  const { core, clock, hostname, log } = context;
  if (!(await isScanning(core))) return { submission, resolved };
  const thread = threads.get(core)!;
  const setting = thread.settings.read;
  const { SubmittedScanner } = await import('../../inbound/inspect/submitted-scanner.ts');
  thread.scanner ??= new SubmittedScanner({ core, clock, hostname, setting, log });
  const mailId = submission.mailId ?? timeOrderedId(clock.nowMs(), context.random);
  const { bytes, inspection } = await thread.scanner.scan({
    mailId,
    bytes: submission.bytes,
    reversePath: submission.reversePath,
    recipients: resolved.routed,
    user: submission.account?.address,
  });
  if (bytes === null) return { submission: { ...submission, mailId }, resolved, inspection };
  const { bodyHash, header: _header, authors: _authors, ...unchanged } = resolved;
  // A resend is recognised by the bytes that the client sent, because a filter may change them differently each time.
  const contentHash = submission.contentHash ?? bodyHash ?? hash('sha256', submission.bytes, 'base64url');
  return { submission: { ...submission, mailId, bytes, contentHash }, resolved: unchanged, inspection };
}
