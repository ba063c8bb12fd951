/**
 * Takes the delivered copies of one message from their owner, and gives them back.
 *
 * A copy leaves its folder and becomes kept mail (`retention.ts`) in the same commit, so no failure can lose it. No bound applies.
 * The search runs in the order of `stored-messages.ts`, and so finds a copy that the owner moves or deletes meanwhile.
 */
import { Continue, type Turn, type View } from '../../../runtime/actor/actor.ts';
import { skipIfCold } from '../../../runtime/store/cold-reads.ts';
import { bringBack } from './bring-back.ts';
import { OpenMailbox } from './open-mailbox.ts';
import type { CopySearch, FolderId, KeptId, MailboxAnswers, MailboxCommand, ModSeq, Uid } from './protocol.ts';
import { removeAndKeep } from './retention.ts';
import {
  type FeedRow,
  feedKey,
  type HeadRow,
  headKey,
  keptIdOf,
  keptKey,
  type KeptRow,
  messageKey,
  messageOf,
  type MessageRow,
  recalledKey,
  removalKey,
} from './rows.ts';
import { folderFacts } from './stored-messages.ts';

type Command<Kind> = MailboxCommand & { readonly kind: Kind };
type Step = Record<string, never> | Continue<MailboxCommand>;

type Copy = { readonly message: MessageRow } & (
  | { readonly kept: null; readonly folderId: FolderId; readonly uid: Uid }
  | { readonly kept: KeptRow; readonly id: KeptId }
);

const rowsPerPage = 100;
const recallReason = 'recalled';

/** Also finds a removed mailbox while its account can be undeleted. */
function headOf(view: View): HeadRow | undefined {
  const head = view.get<HeadRow>(headKey);
  return head?.isPurging === true && view.get(removalKey) === undefined ? undefined : head;
}

/** Returns a MODSEQ from before that time, so that a search skips the older mail. It samples the feed in doubling steps. */
function modSeqBefore(view: View, { modSeq }: HeadRow, sinceMs: number): ModSeq {
  let before = 0;
  for (let back = rowsPerPage; modSeq - back > before; back *= 2) {
    const [entry] = view.range<FeedRow>({ prefix: ['c'], from: feedKey(modSeq - back), reverse: true, limit: 1 });
    if (entry === undefined) break;

    const [folderId, uid] = entry.value;
    const row = view.get<MessageRow>(messageKey(folderId, uid));
    const { savedMs = sinceMs, createdModSeq = 0 } = row === undefined ? {} : messageOf(folderId, uid, row);
    if (savedMs < sinceMs) before = Math.max(before, createdModSeq);
  }
  return before;
}

/** Reads one page, up to its first copy. */
function nextCopy(
  view: View,
  { mailId, sinceMs, from, isNotice }: CopySearch,
): { readonly copy?: Copy; readonly next: CopySearch['from'] } {
  const head = headOf(view);
  if (head === undefined) return { next: null };

  // The sender's own copy and a security notice have no address.
  const isCopy = (message: MessageRow): boolean => message.mailId === mailId && (isNotice ?? message.address !== '');
  let since = from?.since ?? modSeqBefore(view, head, sinceMs);
  let keptAfter: KeptId = from?.keptAfter ?? [0, 0, 0];

  const feed = view.range<FeedRow>({ prefix: ['c'], from: feedKey(since), limit: rowsPerPage });
  for (const { key, value } of feed) {
    const [folderId, uid] = value;
    const message = skipIfCold(() => view.get<MessageRow>(messageKey(folderId, uid)));
    since = Number(key[1]);
    if (message !== undefined && isCopy(message))
      return { copy: { message, kept: null, folderId, uid }, next: { since, keptAfter } };
  }
  if (feed.length === rowsPerPage) return { next: { since, keptAfter } };

  const rows = view.range<KeptRow>({ prefix: ['k'], from: keptKey(keptAfter), limit: rowsPerPage });
  for (const { key, value: kept } of rows) {
    keptAfter = keptIdOf(key);
    if (isCopy(kept.message))
      return { copy: { message: kept.message, kept, id: keptAfter }, next: { since, keptAfter } };
  }
  return { next: rows.length < rowsPerPage ? null : { since, keptAfter } };
}

export function deliveredCopies(view: View, search: CopySearch): MailboxAnswers['deliveredCopies'] {
  const { copy, next } = nextCopy(view, search);
  if (copy === undefined) return { copies: [], next };

  const { flags, header, reversePath, address, emailId, body } = copy.message;
  const { folderName } = copy.kept === null ? folderFacts(view, copy.folderId) : copy.kept;
  const mark = copy.kept?.recall;
  const isDeleted = mark?.wasDeleted ?? copy.kept !== null;
  const facts = {
    folderName,
    flags,
    subject: header.subject,
    reversePath,
    isDeleted,
    address,
    emailId,
    bodyHash: body.hash,
  };
  return { copies: [{ ...facts, ...(mark && { recall: mark }) }], next };
}

export function recall(turn: Turn, command: Command<'recall'>): Step {
  const { copy, next } = nextCopy(turn, command);
  if (copy !== undefined) take(turn, copy, command);
  return next === null ? {} : new Continue({ ...command, from: next });
}

function take(turn: Turn, copy: Copy, { mailId, isOfServer, minimumMs }: Command<'recall'>): void {
  const earlier = copy.kept?.recall;
  if (earlier !== undefined && (earlier.isOfServer || !isOfServer)) return;

  if (copy.kept === null) {
    const box = new OpenMailbox(turn, headOf(turn)!);
    const folder = box.folderOrRemains(copy.folderId)!;
    const terms = { reason: recallReason, minimumMs, recall: { isOfServer, wasDeleted: folder.row.isGone } };
    removeAndKeep(box, folder, folderFacts(turn, folder.id).folderName, copy.uid, copy.message, terms);
    box.save();
  } else {
    const mark = { isOfServer, wasDeleted: earlier?.wasDeleted ?? true };
    turn.put(keptKey(copy.id), { ...copy.kept, recall: mark } satisfies KeptRow);
  }

  const id: KeptId = copy.kept === null ? [turn.latestMs, copy.folderId, copy.uid] : copy.id;
  turn.put(recalledKey(mailId, id), id);
  if (earlier === undefined) record(turn, 'recalled', copy.message);
}

export function undoRecall(turn: Turn, command: Command<'undoRecall'>): Step {
  const { copy, next } = nextCopy(turn, command);
  if (copy !== undefined && copy.kept !== null) giveBack(turn, copy.id, copy.kept, command.isOfServer);
  return next === null ? {} : new Continue({ ...command, from: next });
}

function giveBack(turn: Turn, id: KeptId, kept: KeptRow, isOfServer: boolean): void {
  const { recall: mark, ...deleted } = kept;
  if (mark === undefined || (mark.isOfServer && !isOfServer)) return;

  if (mark.wasDeleted) {
    // A copy that was taken while its folder was being deleted has the terms of the recall.
    const { reason, minimumMs: _minimum, ...withoutTerms } = deleted;
    turn.put(keptKey(id), (reason === recallReason ? withoutTerms : deleted) satisfies KeptRow);
    turn.delete(recalledKey(kept.message.mailId, id));
  } else bringBack(new OpenMailbox(turn, headOf(turn)!), id, kept, null);
  record(turn, 'recallUndone', kept.message);
}

function record(turn: Turn, kind: string, { mailId, address }: MessageRow): void {
  turn.record({ subject: mailId, kind, detail: { address, isCopy: true } });
}
