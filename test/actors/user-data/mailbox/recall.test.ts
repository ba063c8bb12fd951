// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mailboxRestore } from '../../../../actors/user-data/mailbox/restore.ts';
import { dayMs, hourMs } from '../../../../runtime/base/durations.ts';
import { isLongRun } from '../../../support/long-run.ts';
import { inbox, MailboxBench } from '../../../support/mailbox-bench.ts';

const search = { sinceMs: 0, from: null, isOfServer: true };
const kept = (box: MailboxBench) => box.query({ kind: 'keptMessages', after: [0, 0, 0], limit: 1000 }).messages;
const recall = (box: MailboxBench, mailId: string) =>
  box.ask({ kind: 'recall', ...search, mailId, minimumMs: 14 * dayMs });
const undo = (box: MailboxBench, mailId: string) => box.ask({ kind: 'undoRecall', ...search, mailId });
const deleteNew = (box: MailboxBench, count: number) =>
  box.ask({ kind: 'expunge', folderId: inbox, uids: box.deliverMany(count), keepMs: dayMs });

function recallNew(box: MailboxBench): string {
  box.deliver();
  const { mailId } = box.messages(inbox).at(-1)!;
  recall(box, mailId);
  return mailId;
}

void test('a purge of deleted mail neither counts nor erases a recalled copy', () => {
  const box = new MailboxBench();
  const mailId = recallNew(box);
  deleteNew(box, 2);

  assert.equal(box.query({ kind: 'keptTotals', limit: 9 }).messages, 2);
  assert.equal(box.ask({ kind: 'purgeKept' }).messages, 2);
  box.advance(13 * dayMs);
  undo(box, mailId);
  assert.deepEqual([box.messages(inbox).length, box.disagreements()], [1, []]);
});

void test('mail that is deleted after a recall expires at its own time', () => {
  const box = new MailboxBench();
  const recalled = isLongRun ? 101 : 2;
  for (let n = 0; n < recalled; n++) recallNew(box);

  for (const count of [150, 1]) {
    box.advance(hourMs);
    deleteNew(box, count);
    box.advance(dayMs - 1);
    assert.equal(kept(box).length, recalled + count);
    box.advance(1);
    assert.equal(kept(box).length, recalled);
  }

  box.advance(12 * dayMs);
  assert.deepEqual([kept(box), box.disagreements(), box.timers.has('retention')], [[], [], false]);
});

void test('a copy that was recalled while the clock was ahead is kept for its full time', () => {
  const box = new MailboxBench();
  box.nowMs += 400 * dayMs;
  recallNew(box);
  deleteNew(box, 1);
  box.nowMs -= 400 * dayMs;
  box.ask({ kind: 'setRetention', keepMs: 2 * dayMs });

  box.advance(13 * dayMs);
  assert.notEqual(kept(box)[0]?.recall, undefined);
  box.advance(2 * dayMs);
  assert.deepEqual(kept(box), []);
});

void test('a copy that was recalled during the deletion of its folder is ordinary deleted mail after the undo', () => {
  const box = new MailboxBench();
  const { folderId } = box.ask({ kind: 'createFolder', name: 'Work', specialUse: null });
  for (let n = 0; n < 60; n++) box.deliver({ folder: 'Work' });
  const { mailId } = box.messages(folderId).at(-1)!;
  box.ask({ kind: 'deleteFolder', folderId, keepMs: dayMs });

  recall(box, mailId);
  box.advance(hourMs);
  undo(box, mailId);
  assert.equal(kept(box).filter(({ reason }) => reason === undefined).length, 60);
  box.advance(dayMs);
  assert.deepEqual(kept(box), []);
});

void test('after a late restore of the cluster, only the undo brings a recalled copy back', async () => {
  const box = new MailboxBench();
  box.deliver();
  const message = box.messages(inbox)[0]!;
  recall(box, message.mailId);
  box.nowMs += 30 * dayMs;
  await mailboxRestore(() => undefined).actor({ ...box.restoredActor(), lag: { generations: 1, elapsedMs: 0 } });
  box.advance(6 * dayMs);

  assert.equal(box.ask({ kind: 'restore', folder: 'INBOX', message, fingerprint: 'f' }).isAdded, false);
  assert.equal(box.ask({ kind: 'undelete', id: kept(box)[0]!.id, into: null }).isAdded, false);
  undo(box, message.mailId);
  assert.equal(box.messages(inbox).length, 1);
});
