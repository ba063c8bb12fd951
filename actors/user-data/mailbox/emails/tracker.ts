/**
 * Keeps the rows of `rows.ts`, the counts of folders and the used quota in step with the messages of one turn.
 *
 * Changes are collected by email and written at `save`, so a MOVE changes an email instead of destroying and creating one.
 * The copies of an email count once against the quota.
 */
import type { OpenMailbox } from '../open-mailbox.ts';
import { copiesPerEmailMax, type FolderId, type ModSeq, type Uid } from '../protocol.ts';
import { isDeleted, isSeen, type MessageRow, sizeOf } from '../rows.ts';
import {
  arrivalKey,
  type Copy,
  draftBit,
  emailKey,
  type EmailRow,
  founderOf,
  hiddenBit,
  indexOfCopy,
  isVisible,
  memberKey,
  noCounts,
  seenBit,
  separateIdOf,
  summaryKey,
  type Tally,
  threadCountsKey,
  type ThreadCountsRow,
  type ThreadInFolder,
} from './rows.ts';

interface Edit {
  readonly id: string;
  /** For a new email, a row without copies. */
  readonly before: EmailRow;
  readonly copies: Copy[];
}

const none: Tally = [0, 0, 0];

const bitsOf = (message: MessageRow): number =>
  (isSeen(message) ? seenBit : 0) |
  (message.flags.includes('\\Draft') ? draftBit : 0) |
  (isDeleted(message) ? hiddenBit : 0);

/** Adding 0 turns -0, which no key may hold, into 0. */
const secondsOf = ({ internalDateMs }: MessageRow): number => Math.floor(internalDateMs / 1_000) + 0;

function fits({ before: [threadId, seconds, sizeBytes], copies }: Edit, message: MessageRow): boolean {
  const isSame = threadId === message.threadId && seconds === secondsOf(message) && sizeBytes === sizeOf(message);
  return isSame && copies.length < copiesPerEmailMax;
}

export class EmailTracker {
  readonly #box: OpenMailbox;
  readonly #edits = new Map<string, Edit>();

  constructor(box: OpenMailbox) {
    this.#box = box;
  }

  /** True if the message would become a further copy of an email, and so take no quota. */
  isCounted(message: MessageRow): boolean {
    const edit = this.#edit(message.emailId, message);
    return this.#box.head.emails!.preparing === undefined && edit.copies.length > 0 && fits(edit, message);
  }

  add(folderId: FolderId, uid: Uid, message: MessageRow): void {
    if (!this.#covers(folderId, uid)) return;
    let edit = this.#edit(message.emailId, message);
    if (!fits(edit, message)) {
      edit = this.#edit(separateIdOf(folderId, uid, message), message);
      this.#box.head.emails = { ...this.#box.head.emails!, hasSplitCopies: true };
    }
    if (edit.copies.length > 0) this.#box.head.usedBytes -= sizeOf(message);
    edit.copies.push([folderId, uid, bitsOf(message), message.modSeq]);
  }

  change(folderId: FolderId, uid: Uid, message: MessageRow): void {
    const found = this.#find(folderId, uid, message);
    if (found === null) return;
    const [{ copies }, at] = found;
    const isMoved = isVisible(copies[at]!) === isDeleted(message);
    copies[at] = [folderId, uid, bitsOf(message), isMoved ? message.modSeq : copies[at]![3]];
  }

  /** Returns the id of the email that had this copy. */
  remove(folderId: FolderId, uid: Uid, message: MessageRow): string {
    const found = this.#find(folderId, uid, message);
    if (found === null) return message.emailId;
    const [{ id, copies }, at] = found;
    copies.splice(at, 1);
    if (copies.length > 0) this.#box.head.usedBytes += sizeOf(message);
    return id;
  }

  save(): void {
    if (this.#edits.size === 0) return;
    const { head } = this.#box;
    const emails = { ...head.emails!, modSeq: head.modSeq };
    for (const edit of this.#edits.values()) {
      const isNew = edit.before[4].length === 0;
      if (isNew && edit.copies.length === 0) continue;
      if (isNew) [emails.addedModSeq, emails.lacksSummaries] = [head.modSeq, true];
      if (this.#write(edit, head.modSeq)) emails.foldersModSeq = head.modSeq;
    }
    this.#edits.clear();
    head.emails = emails;
  }

  /** The preparation will pass any other message later, in the state that it has then. */
  #covers(folderId: FolderId, uid: Uid): boolean {
    const { preparing } = this.#box.head.emails!;
    return preparing === undefined || folderId < preparing[0] || (folderId === preparing[0] && uid <= preparing[1]);
  }

  #edit(id: string, message: MessageRow): Edit {
    let edit = this.#edits.get(id);
    if (edit !== undefined) return edit;
    const before = this.#box.turn.get<EmailRow>(emailKey(id)) ?? [
      message.threadId,
      secondsOf(message),
      sizeOf(message),
      0,
      [],
    ];
    this.#edits.set(id, (edit = { id, before, copies: [...before[4]] }));
    return edit;
  }

  #find(folderId: FolderId, uid: Uid, message: MessageRow): readonly [Edit, number] | null {
    if (!this.#covers(folderId, uid)) return null;
    for (const id of [message.emailId, separateIdOf(folderId, uid, message)]) {
      const edit = this.#edit(id, message);
      const at = indexOfCopy(edit.copies, folderId, uid);
      if (at >= 0) return [edit, at];
    }
    return null;
  }

  /** Returns true if the counts of a folder have changed. */
  #write({ id, before, copies }: Edit, modSeq: ModSeq): boolean {
    const { turn } = this.#box;
    const [threadId, seconds, sizeBytes, shownModSeq, copiesBefore] = before;
    const [was, is] = [talliesOf(copiesBefore), talliesOf(copies)];
    if (copies.length > 0) {
      const row: EmailRow = [threadId, seconds, sizeBytes, was.size === 0 ? modSeq : shownModSeq, copies];
      turn.put(emailKey(id), row);
    } else {
      turn.delete(emailKey(id));
      turn.delete(summaryKey(id));
    }
    if (id !== founderOf(threadId) && was.size === 0 && is.size > 0) turn.put(memberKey(threadId, id), true);
    if (id !== founderOf(threadId) && was.size > 0 && is.size === 0) turn.delete(memberKey(threadId, id));
    const changes = new Map<FolderId, Tally>();
    for (const folderId of new Set([...was.keys(), ...is.keys()])) {
      const change = sum(is.get(folderId) ?? none, was.get(folderId) ?? none, -1);
      if (change.some((by) => by !== 0)) changes.set(folderId, change);
      if (change[0] > 0) turn.put(arrivalKey(folderId, seconds, id), threadId);
      if (change[0] < 0) turn.delete(arrivalKey(folderId, seconds, id));
    }
    if (changes.size > 0) this.#count(threadId, changes, copiesBefore.length === 0, modSeq);
    return changes.size > 0;
  }

  #count(threadId: string, changes: ReadonlyMap<FolderId, Tally>, isNew: boolean, modSeq: ModSeq): void {
    const box = this.#box;
    const [shownModSeq, stored] = box.turn.get<ThreadCountsRow>(threadCountsKey(threadId)) ?? [modSeq, []];
    const folders = stored.filter(([folderId]) => !changes.has(folderId));
    for (const [folderId, change] of changes) {
      const [, enteredModSeq, ...was] =
        stored.find(([id]) => id === folderId) ?? ([folderId, modSeq, ...none] as const);
      const is = sum(was, change, 1);
      if (is[0] > 0) folders.push([folderId, enteredModSeq, ...is] satisfies ThreadInFolder);
      const folder = box.folderOrRemains(folderId);
      // The last message of a deleted folder takes the folder with it.
      if (folder === null) continue;
      const [emails, threads, , added, ownCounted] = folder.row.emails ?? noCounts;
      const threadChange = sum(anyOf(is), anyOf(was), -1);
      const isOwn = change[0] !== 0 || change[2] !== 0;
      const tallies = [sum(emails, change, 1), sum(threads, threadChange, 1)] as const;
      folder.row.emails = [...tallies, modSeq, isNew ? modSeq : added, isOwn ? modSeq : ownCounted];
      box.changed(folder);
    }
    if (folders.length > 0) box.turn.put(threadCountsKey(threadId), [shownModSeq, folders] satisfies ThreadCountsRow);
    else box.turn.delete(threadCountsKey(threadId));
  }
}

const sum = (a: Tally, b: Tally, sign: 1 | -1): Tally => [a[0] + sign * b[0], a[1] + sign * b[1], a[2] + sign * b[2]];

const anyOf = ([total, unread, ownUnread]: Tally): Tally => [Math.sign(total), Math.sign(unread), Math.sign(ownUnread)];

/** RFC 8621 §2: neither $seen nor $draft. */
const isUnread = (copies: readonly Copy[]): boolean =>
  copies.some((copy) => (copy[2] & seenBit) === 0) && copies.every((copy) => (copy[2] & draftBit) === 0);

/** Returns what one email adds to the counts of each folder in which it is visible. */
function talliesOf(copies: readonly Copy[]): ReadonlyMap<FolderId, Tally> {
  const visible = copies.filter(isVisible);
  const unread = Number(isUnread(visible));
  const tallies = new Map<FolderId, Tally>();
  for (const [folderId] of visible) {
    const own = visible.length === 1 ? unread : Number(isUnread(visible.filter((copy) => copy[0] === folderId)));
    tallies.set(folderId, [1, unread, own]);
  }
  return tallies;
}
