/**
 * Applies the plan of a Sieve script in the turn that delivers the message.
 *
 * Copies, marks and the notices of redirects and replies are one write, together with the fingerprint that detects a resend. So
 * each happens exactly once. If any action fails, the message is also kept in its default folder (RFC 5228 §2.10.6).
 */
import type { ActorEvent, Turn } from '../../../../runtime/actor/actor.ts';
import { OperationError } from '../../../../runtime/base/errors.ts';
import type { FilterPlan, PlannedStore } from '../../../mail/filter-plan.ts';
import type { IncomingMessage, Recipient } from '../../../mail/message.ts';
import { normaliseFlags } from '../flag-names.ts';
import { findFolder } from '../folder-names.ts';
import { folderNamed, parseSpecialUse } from '../folders.ts';
import type { OpenFolder, OpenMailbox } from '../open-mailbox.ts';
import type { FolderId } from '../protocol.ts';
import { noSuchFolder } from '../refusals.ts';
import { tellRejected } from '../tell-sender.ts';
import { hasMark, putMark } from './marks.ts';
import { sendOnward } from './onward.ts';
import { isFiltered, tellAllFiltered } from './scripts.ts';
import { senderLine } from '../../../mail/sender-line.ts';

export interface FilteredDelivery {
  readonly box: OpenMailbox;
  readonly message: IncomingMessage;
  readonly recipient: Recipient;
  /** Returns INBOX, or Junk for spam. */
  defaultFolder(): OpenFolder;
  store(folder: OpenFolder, flags: readonly string[]): void;
}

/** Leaves `save` to the caller. Returns whether the sender is told that the message was rejected. */
export function applyPlan(delivery: FilteredDelivery, given: FilterPlan): { readonly isRejected: boolean } {
  const { box, message, recipient } = delivery;
  const { turn } = box;
  const ifDuplicate = recipient.filterIfDuplicate;
  const plan = ifDuplicate !== undefined && hasMark(turn, ifDuplicate.key) ? ifDuplicate : given;
  const record = (kind: string, detail: ActorEvent['detail']): void =>
    turn.record({
      subject: message.mailId,
      kind,
      detail: { address: recipient.address, script: plan.script, ...detail },
      logLines: senderLine(message),
    });
  const problems = [...plan.problems];
  const stored = storeCopies(delivery, plan.stores, problems);
  for (const redirect of plan.redirects) {
    const outcome = sendOnward(turn, message, redirect, plan.sendsPerDayMax);
    if (outcome === 'sent') record('redirected', { to: redirect.address });
    else problems.push(`redirect to ${redirect.address}: ${outcome === 'repeated' ? redirectedBefore : overLimit}`);
  }
  const { reply, rejection } = plan;
  if (reply !== null) {
    const outcome = sendOnward(turn, reply.message, reply, plan.sendsPerDayMax);
    if (outcome === 'sent') record('vacationSent', { to: reply.address, replyId: reply.message.mailId });
    else
      record('vacationSkipped', { reason: outcome === 'repeated' ? 'the sender already got this reply' : overLimit });
  } else if (plan.noReply !== null) record('vacationSkipped', { reason: plan.noReply });
  const isRejected = rejection?.notifies === true;
  if (isRejected) {
    tellRejected(turn, message, recipient, rejection.reason);
    record('rejected', { reason: rejection.reason });
  } else if (rejection !== null) problems.push('reject: the sender is not authenticated, so no report can be sent');
  for (const reason of problems) record('filterFailed', { reason });
  if (problems.length > 0) {
    const folder = delivery.defaultFolder();
    if (!stored.has(folder.id)) delivery.store(folder, []);
    // RFC 7352 §3: a failed run records no ID.
    return { isRejected };
  }
  if (stored.size === 0 && plan.redirects.length === 0 && !isRejected) record('discarded', {});
  for (const { key, periodMs, restartsPeriod } of plan.marks) {
    if (restartsPeriod || !hasMark(turn, key)) putMark(turn, key, periodMs, recipient.fingerprint);
  }
  return { isRejected };
}

/**
 * Traces a message that should have been filtered but came without a plan. Usually the script was activated after RCPT. An address
 * can also lose its mark in a quorum recovery or a damaged backup, so all are notified again.
 */
export function noteIfUnfiltered(turn: Turn, message: IncomingMessage, { address }: Recipient): void {
  if (!isFiltered(turn)) return;
  const reason = 'filtering was turned on after the recipient was accepted';
  turn.record({
    subject: message.mailId,
    kind: 'filterSkipped',
    detail: { address, reason },
    logLines: senderLine(message),
  });
  tellAllFiltered(turn, true);
}

const redirectedBefore = 'a message with this Message-ID was already redirected there, so it may be looping';
const overLimit = 'the mailbox has reached sieve.sendsPerDayMax';

/** Stores at most one copy in each folder (RFC 5228 §2.10.3), and adds to `problems`. */
function storeCopies(delivery: FilteredDelivery, stores: readonly PlannedStore[], problems: string[]): Set<FolderId> {
  const stored = new Set<FolderId>();
  for (const store of stores) {
    try {
      const flags = normaliseFlags(store.flags);
      const folder = store.folder === null ? delivery.defaultFolder() : folderOf(delivery.box, store.folder, store);
      if (!stored.has(folder.id)) delivery.store(folder, flags);
      stored.add(folder.id);
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      problems.push(`${store.folder === null ? 'keep' : `fileinto "${store.folder}"`}: ${error.message}`);
    }
  }
  return stored;
}

function folderOf(box: OpenMailbox, name: string, { creates, specialUse }: PlannedStore): OpenFolder {
  const folderId = findFolder(box.turn, name);
  if (folderId !== null) return box.folder(folderId);
  if (!creates) throw noSuchFolder();
  const use = parseSpecialUse(specialUse);
  const folder = folderNamed(box, name);
  folder.row.specialUse = use;
  return folder;
}
