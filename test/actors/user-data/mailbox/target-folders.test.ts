/** The folders that the server chooses or creates are those that mail clients show. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PlannedStore } from '../../../../actors/mail/filter-plan.ts';
import type { Recipient } from '../../../../actors/mail/message.ts';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { sampleMail, sampleRecipient } from '../../../support/mail-samples.ts';
import { MailboxBench } from '../../../support/mailbox-bench.ts';

const deliver = (box: MailboxBench, facts: Partial<Recipient>) =>
  box.ask({ kind: 'deliver', message: sampleMail(), recipient: sampleRecipient(facts) });

function fileInto(box: MailboxBench, folder: string, more: Partial<PlannedStore> = {}): void {
  const stores = [{ folder, creates: true, specialUse: null, flags: [], ...more }];
  const nothing = { redirects: [], marks: [], problems: [], reply: null, rejection: null, noReply: null };
  deliver(box, { filter: { ...nothing, script: 'main', sendsPerDayMax: 0, stores } });
}

/** Lists the folders that have mail, each with its special use, its message count and whether clients hide it. */
function filled(box: MailboxBench): string[] {
  const shown = box.query({ kind: 'subscriptions' });
  return box
    .folders()
    .filter(({ messages }) => messages > 0)
    .map(({ name, specialUse, messages }) =>
      [name, specialUse, messages, !shown.includes(name) && 'hidden'].filter(Boolean).join(' '),
    );
}

/** Deletes a folder as mail clients do. */
function remove(box: MailboxBench, name: string): void {
  box.ask({ kind: 'unsubscribe', name });
  box.ask({ kind: 'deleteFolder', folderId: box.folder(name).folderId, keepMs: dayMs });
  box.advance(0);
}

for (const folder of ['Junk', 'Sent']) {
  void test(`mail for ${folder} follows the special use through a rename, a replacement and a deletion`, () => {
    const box = new MailboxBench();
    const use = `\\${folder}`;
    const expectIn = (name: string): void => {
      deliver(box, { folder, createsFolder: true });
      assert.deepEqual(filled(box), [`${name} ${use} 1`]);
      remove(box, name);
    };
    box.ask({ kind: 'renameFolder', folderId: box.folder(folder).folderId, name: 'INBOX/Renamed' });
    box.ask({ kind: 'createFolder', name: folder, specialUse: null });
    expectIn('INBOX/Renamed');
    box.ask({ kind: 'createFolder', name: 'Other', specialUse: use });
    expectIn('Other');
    // First the folder of that name takes the use, and then it is created again.
    expectIn(folder);
    expectIn(folder);
  });
}

void test('only the first delivery to a renamed Junk folder reads all folders', () => {
  const box = new MailboxBench();
  box.ask({ kind: 'renameFolder', folderId: box.folder('Junk').folderId, name: 'Spam' });
  for (let i = 0; i < 100; i++) box.ask({ kind: 'createFolder', name: `f${i}`, specialUse: null });
  for (let i = 0; i < 2; i++) deliver(box, { folder: 'Junk', createsFolder: true });
  assert.ok(box.rowsRead < 20, `${box.rowsRead} rows`);
  fileInto(box, 'Junk', { specialUse: '\\Junk' });
  assert.deepEqual(filled(box), ['Spam \\Junk 3']);
});

void test('a filter subscribes its folders and their parents, unless the user has unsubscribed one that exists', () => {
  const box = new MailboxBench();
  for (const name of ['Deleted', 'Earlier', 'Muted']) box.ask({ kind: 'createFolder', name, specialUse: null });
  remove(box, 'Deleted');
  box.ask({ kind: 'unsubscribe', name: 'Muted' });
  for (const name of ['A/B', 'Deleted', 'earlier', 'Muted']) fileInto(box, name);
  fileInto(box, 'A', { creates: false });
  assert.deepEqual(filled(box), ['A 1', 'A/B 1', 'Deleted 1', 'Earlier 1', 'Muted 1 hidden']);
});

void test('a filter keeps a message in INBOX instead of creating a folder that cannot be subscribed', () => {
  const box = new MailboxBench();
  fileInto(box, Array<string>(5).fill('x'.repeat(250)).join('/'));
  assert.deepEqual(filled(box), ['INBOX 1']);
  for (let i = 0; i < 60; i++) fileInto(box, `${i}${'/x'.repeat(99)}`);
  assert.ok(box.folder('INBOX').messages > 1);
  assert.deepEqual(
    filled(box).filter((line) => line.endsWith('hidden')),
    [],
  );
});

void test('undelete subscribes a parent that it creates, and finds the folder that now has the special use', () => {
  const box = new MailboxBench();
  for (const name of ['A/B', 'A', 'Sent']) fileInto(box, name);
  for (const name of ['A/B', 'A', 'Sent']) {
    remove(box, name);
    box.advance(1);
  }
  box.ask({ kind: 'createFolder', name: 'Gesendet', specialUse: '\\Sent' });
  const { messages } = box.query({ kind: 'keptMessages', after: [0, 0, 0], limit: 10 });
  for (const { id } of messages) box.ask({ kind: 'undelete', id, into: null });
  assert.deepEqual(filled(box), ['A 1', 'A/B 1', 'Gesendet \\Sent 1']);
});

void test('a restored folder does not take a special use that another folder has', () => {
  const box = new MailboxBench();
  box.ask({ kind: 'renameFolder', folderId: box.folder('Junk').folderId, name: 'Spam' });
  box.ask({ kind: 'restoreFolder', name: 'Junk', specialUse: '\\Junk', isSubscribed: true });
  deliver(box, { folder: 'Junk', createsFolder: true });
  box.deliver({ folder: 'Junk' });
  assert.deepEqual(filled(box), ['Junk 1', 'Spam \\Junk 1']);
});
