import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mailbox } from '../../../../actors/user-data/mailbox/mailbox.ts';
import type { FeedRow } from '../../../../actors/user-data/mailbox/rows.ts';
import { inbox, MailboxBench } from '../../../support/mailbox-bench.ts';

const feedOf = (box: MailboxBench, since = 0) =>
  box.query({ kind: 'feed', since, removedSince: since === 0 ? null : since, limit: 1000, folder: 'INBOX' });

void test('the feed in columns has flags, and the folder that was asked for', () => {
  const box = new MailboxBench();
  box.deliverMany(3);
  box.setFlags([2], 'add', ['\\Seen', 'blue']);
  const { uids, flags, flagSets, folder, next, highestModSeq } = feedOf(box);
  assert.deepEqual(uids, [1, 3, 2]);
  assert.deepEqual(
    flags.map((index) => flagSets[index]),
    [[], [], ['\\Seen', 'blue']],
  );
  assert.deepEqual(folder, box.folder('INBOX'));
  assert.equal(next, null);
  box.ask({ kind: 'expunge', folderId: inbox, uids: [1] });
  const later = feedOf(box, highestModSeq);
  assert.deepEqual([later.uids, later.flags], [[1], [-1]]);
});

void test('rows that a node of before wrote have no flags: the message has them', () => {
  const box = new MailboxBench();
  const old = {
    ...mailbox,
    command: ((turn, command, activation) => {
      const put: typeof turn.put = (key, value) =>
        turn.put(key, key[0] === 'c' ? (value as FeedRow).slice(0, 3) : value);
      return mailbox.command({ ...turn, put, rowsLeft: turn.rowsLeft }, command, activation);
    }) as typeof mailbox.command,
  };
  Object.assign(box, { kind: old });
  box.deliverMany(2);
  box.setFlags([1], 'add', ['\\Flagged']);
  assert.equal(box.rows<FeedRow>('c')[0]!.value.length, 3);
  const { flags, flagSets } = feedOf(box);
  assert.deepEqual(
    flags.map((index) => flagSets[index]),
    [[], ['\\Flagged']],
  );
});

void test('what was removed since is told for one folder, or not at all when it was too much', () => {
  const box = new MailboxBench();
  box.deliverMany(2_100);
  box.deliver({ folder: 'Trash' });
  const { highestModSeq: since } = box.query({ kind: 'summary' });
  box.ask({ kind: 'expunge', folderId: box.folder('Trash').folderId, uids: [1] });
  box.ask({ kind: 'expunge', folderId: inbox, uids: [7, 5] });
  assert.deepEqual(box.query({ kind: 'vanished', folderId: inbox, since }), [5, 7]);
  box.ask({ kind: 'expunge', folderId: inbox, uids: box.uids() });
  assert.equal(box.query({ kind: 'vanished', folderId: inbox, since }), null);
});

void test('messages are read by ranges of UIDs, as many as one answer takes', () => {
  const box = new MailboxBench();
  box.deliverMany(700);
  box.ask({ kind: 'expunge', folderId: inbox, uids: [11] });
  const read = (...ranges: [number, number][]) => {
    const { messages, isMore } = box.query({ kind: 'messagesIn', folderId: inbox, ranges });
    return [messages.map(({ uid }) => uid), isMore];
  };
  assert.deepEqual(read([10, 12], [20, 20], [11, 11], [9, 8]), [[10, 12, 20], false]);
  assert.deepEqual(read(), [[], false]);
  const [uids, isMore] = read([1, 2], [101, 4_000_000_000], [5_000_000_000, 5_000_000_001]) as [number[], boolean];
  assert.deepEqual([uids.length, uids[2], uids.at(-1), isMore], [500, 101, 598, true]);
  const two = box.query({
    kind: 'messagesIn',
    folderId: inbox,
    ranges: [
      [1, 1],
      [10, 99],
    ],
    limit: 2,
  });
  assert.deepEqual([two.messages.map(({ uid }) => uid), two.isMore], [[1, 10], true]);
  assert.throws(() => read([1, Number.NaN]), { code: 'badId' });
});

void test('INBOX and folders with a special use are subscribed until somebody says no; a name outlives its folder', () => {
  const box = new MailboxBench();
  const names = () => box.query({ kind: 'subscriptions' });
  assert.deepEqual(names(), ['INBOX', 'Archive', 'Drafts', 'Junk', 'Sent', 'Trash']);
  const { folderId } = box.ask({ kind: 'createFolder', name: 'Lists/Öl', specialUse: null });
  box.ask({ kind: 'subscribe', name: 'lists/öl' });
  box.ask({ kind: 'subscribe', name: 'lists/öl' });
  box.ask({ kind: 'unsubscribe', name: 'junk' });
  box.ask({ kind: 'deleteFolder', folderId });
  assert.deepEqual(names(), ['INBOX', 'Archive', 'Drafts', 'Sent', 'Trash', 'lists/öl']);
  assert.throws(() => box.ask({ kind: 'subscribe', name: 'nowhere' }), { code: 'noSuchFolder' });
  box.ask({ kind: 'unsubscribe', name: 'Lists/Öl' });
  assert.equal(names().length, 5);
  assert.deepEqual(box.disagreements(), []);
});

void test('a name that is too long for a key is not subscribed, and not unsubscribed either', () => {
  const box = new MailboxBench();
  const name = Array.from({ length: 8 }, () => 'ä'.repeat(125)).join('/');
  box.ask({ kind: 'createFolder', name, specialUse: null });
  for (const kind of ['subscribe', 'unsubscribe'] as const) {
    assert.throws(() => box.ask({ kind, name }), { code: 'badFolderName' });
    box.ask({ kind, name: name.slice(0, 377) });
  }
});
