/** Holds the bodies that the owner has uploaded with JMAP (RFC 8620 §6.1), so that every node can read them. They take no quota. */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { nextCheckMs } from '../../../runtime/base/time-range.ts';
import { isRowId } from './emails/rows.ts';
import { openMailbox } from './open-mailbox.ts';
import { type EmailCommand, type EmailQuery, type MailboxAnswers, type Upload, uploadLimits } from './protocol.ts';
import type { Key } from './rows.ts';

export const uploadTimer = 'uploads';

export type UploadRow = Upload & { readonly atMs: number };

/** The ids of a shard sort by creation. */
const uploadKey = (id: string): Key => ['u', id];
export const uploadTag = (key: Key): string => `upload ${key[1]}`;

const allUploads = (turn: Turn) => turn.range<UploadRow>({ prefix: ['u'], limit: uploadLimits.count });

export function dropUpload(turn: Turn, key: Key, { body }: UploadRow): void {
  turn.delete(key);
  turn.releaseBody(body.hash, uploadTag(key));
}

export function addUpload(
  turn: Turn,
  { body, type, mailboxId }: EmailCommand & { readonly kind: 'addUpload' },
): MailboxAnswers['addUpload'] {
  openMailbox(turn);
  const earlier = allUploads(turn);
  let count = earlier.length + 1;
  let sizeBytes = earlier.reduce((sum, { value }) => sum + value.body.sizeBytes, body.sizeBytes);
  const id = turn.newId();
  turn.put(uploadKey(id), { body, type, mailboxId, atMs: turn.nowMs } satisfies UploadRow);
  turn.holdBody(body, uploadTag(uploadKey(id)));
  for (const { key, value } of earlier) {
    if (count <= uploadLimits.count && sizeBytes <= uploadLimits.totalBytes) break;
    dropUpload(turn, key, value);
    count--;
    sizeBytes -= value.body.sizeBytes;
  }
  if (earlier.length === 0) turn.setTimer(uploadTimer, turn.nowMs + uploadLimits.keptMs);
  return { id };
}

/** Runs on `uploadTimer`. An upload that a wrong clock has dated far ahead goes too. */
export function expireUploads(turn: Turn): void {
  let dueMs = Infinity;
  for (const { key, value } of allUploads(turn)) {
    if (Math.abs(value.atMs - turn.earliestMs) >= uploadLimits.keptMs) dropUpload(turn, key, value);
    else dueMs = Math.min(dueMs, value.atMs + uploadLimits.keptMs);
  }
  if (dueMs < Infinity) turn.setTimer(uploadTimer, nextCheckMs(turn, dueMs));
}

export function upload(view: View, { id }: EmailQuery & { readonly kind: 'upload' }): MailboxAnswers['upload'] {
  const row = isRowId(id) ? view.get<UploadRow>(uploadKey(id)) : undefined;
  return row === undefined ? null : { body: row.body, type: row.type, mailboxId: row.mailboxId };
}
