/** The emails, threads and counts of a prepared mailbox follow its messages. Records and uploads stay within their bounds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { uploadLimits } from '../../../../actors/user-data/mailbox/protocol.ts';
import type { FolderRow, MessageRow } from '../../../../actors/user-data/mailbox/rows.ts';
import { Dice } from '../../../../library/simulator/random.ts';
import { sampleMail } from '../../../support/mail-samples.ts';
import { inbox, MailboxBench } from '../../../support/mailbox-bench.ts';

const owner = { viewer: null, ifInState: null } as const;

function prepare(box: MailboxBench): MailboxBench {
  while (!box.ask({ kind: 'prepareEmails' }).isReady);
  return box;
}

function append(box: MailboxBench, folder: string, referenceKeys: string[] = [], internalDateMs = 0): void {
  const mail = sampleMail({ sizeBytes: 1_000 });
  const message = { ...mail, header: { ...mail.header, messageId: null, referenceKeys } };
  box.ask({ kind: 'append', folder, message, flags: [], internalDateMs, fingerprint: null, createFolder: true });
}

const entries = (box: MailboxBench) =>
  box.query({ kind: 'emailEntries', viewer: null, after: null, limit: 1_000 }).entries;
const usedBytes = (box: MailboxBench): number => box.query({ kind: 'summary' }).usedBytes;

/** Derives everything again from the message rows. */
function assertConsistent(box: MailboxBench): void {
  const rows = box.rows<MessageRow>('m').map(({ key, value }) => ({ ...value, folderId: Number(key[1]) }));
  assert.equal(usedBytes(box), 1_000 * new Set(rows.map(({ emailId }) => emailId)).size);
  const visible = rows.filter(({ flags }) => !flags.includes('\\Deleted'));
  const byId = Map.groupBy(visible, ({ emailId }) => emailId);
  const isUnread = (copies: typeof rows) =>
    copies.some(({ flags }) => !flags.includes('\\Seen')) && !copies.some(({ flags }) => flags.includes('\\Draft'));
  for (const { key, value } of box.rows<FolderRow>('f')) {
    const own = visible.filter(({ folderId }) => folderId === key[1]);
    const ownById = Map.groupBy(own, ({ emailId }) => emailId);
    const lists = [own, ...[byId, ownById].map((all) => own.filter(({ emailId }) => isUnread(all.get(emailId)!)))];
    const tally = (name: 'emailId' | 'threadId') => lists.map((list) => new Set(list.map((row) => row[name])).size);
    assert.deepEqual(value.emails?.slice(0, 2) ?? [tally('emailId'), [0, 0, 0]], [tally('emailId'), tally('threadId')]);
    const list = box.query({
      kind: 'emailList',
      viewer: null,
      folderId: Number(key[1]),
      isAscending: true,
      after: null,
      limit: 1_000,
    });
    own.sort((a, b) => a.internalDateMs - b.internalDateMs || (a.emailId < b.emailId ? -1 : 1));
    assert.deepEqual(list.ids, [...new Set(own.map(({ emailId }) => emailId))]);
  }
  const threads = Map.groupBy(visible, ({ threadId }) => threadId);
  assert.equal(box.rows('et').length, threads.size);
  for (const [threadId, copies] of threads) {
    const [members] = box.query({ kind: 'threadEmails', viewer: null, threadIds: [threadId], after: null }).threads;
    assert.deepEqual(new Set(members!.map(({ id }) => id)), new Set(copies.map(({ emailId }) => emailId)));
  }
}

function changeAtRandom(box: MailboxBench, dice: Dice): void {
  const folders = box.folders();
  const [{ folderId }, { folderId: toFolderId }] = [dice.pick(folders), dice.pick(folders)];
  const uids = box.uids(folderId).filter(() => dice.chance(0.15));
  const kind = dice.pick([
    'append',
    'append',
    'copy',
    'move',
    'setFlags',
    'setFlags',
    'expunge',
    'deleteFolder',
  ] as const);
  if (kind === 'append') append(box, dice.pick(['INBOX', 'Old']), [`r${dice.whole(0, 9)}`], 1_000 * dice.whole(-5, 5));
  else if (kind === 'setFlags')
    box.setFlags(uids, 'replace', dice.some(['\\Seen', '\\Draft', '\\Deleted'], dice.whole(0, 2)), folderId);
  else if (kind === 'expunge') box.ask({ kind, folderId, uids });
  else if (kind !== 'deleteFolder') box.ask({ kind, folderId, uids, toFolderId });
  else if (folderId !== inbox && dice.chance(0.3)) box.ask({ kind, folderId });
  box.advance(1);
}

void test('emails, threads, counts and the quota equal a recount, also if mail changes during the preparation', () => {
  for (let seed = 1; seed <= 5; seed++) {
    const [box, dice] = [new MailboxBench(), new Dice(`emails ${seed}`)];
    for (let i = 0; i < 220; i++)
      append(box, dice.pick(['INBOX', 'Sent', 'Old']), dice.chance(0.5) ? [`r${i % 9}`] : []);
    do for (let i = 0; i < 10; i++) changeAtRandom(box, dice);
    while (!box.ask({ kind: 'prepareEmails' }).isReady);
    for (let round = 0; round < 4; round++) {
      assertConsistent(box);
      for (let i = 0; i < 15; i++) changeAtRandom(box, dice);
    }
  }
});

void test('a mailbox that is not prepared has no email rows, and refuses their queries', () => {
  const box = new MailboxBench();
  box.deliver();
  assert.deepEqual(
    ['e', 'ed', 'et', 'em'].flatMap((name) => box.rows(name)),
    [],
  );
  assert.throws(() => entries(box), { code: 'emailsNotReady', transient: true });
});

void test('a second copy fits into a full mailbox, and the quota is freed with the last one', () => {
  const box = prepare(new MailboxBench({ quotaBytes: 1_000 }));
  const [uid, toFolderId] = [box.deliver(), box.folder('Sent').folderId];
  box.ask({ kind: 'copy', folderId: inbox, uids: [uid], toFolderId });
  box.ask({ kind: 'expunge', folderId: inbox, uids: [uid] });
  assert.equal(usedBytes(box), 1_000);
  box.ask({ kind: 'changeEmails', ...owner, changes: [{ id: entries(box)[0]!.id, destroy: true }] });
  assert.equal(usedBytes(box), 0);
  assert.deepEqual(
    ['e', 'ed', 'et', 'em', 'ep'].flatMap((name) => box.rows(name)),
    [],
  );
});

void test('REPLACE of a copy takes quota, and the kept copies of an email count once and all come back', () => {
  const box = prepare(new MailboxBench({ quotaBytes: 1_500 }));
  const uid = box.deliver();
  for (const toFolderId of [2, 3]) box.ask({ kind: 'copy', folderId: inbox, uids: [uid], toFolderId });
  const { id } = entries(box)[0]!;
  const message = sampleMail({ sizeBytes: 1_000 });
  const replacement = {
    kind: 'append',
    folder: 'Sent',
    message,
    flags: [],
    internalDateMs: 0,
    fingerprint: null,
    createFolder: false,
  } as const;
  assert.throws(() => box.ask({ kind: 'replace', replacement, mailboxId: 'box', folderId: 2, uid: 1, emailId: id }), {
    code: 'overQuota',
  });
  box.ask({ kind: 'changeEmails', ...owner, keepMs: 1_000_000, changes: [{ id, destroy: true }] });
  assert.deepEqual(
    box.rows<any>('k').map(({ value }) => value.countedBytes),
    [256, 256, 1_000],
  );
  for (const kept of box.query({ kind: 'keptMessages', after: [0, 0, 0], limit: 10 }).messages)
    box.ask({ kind: 'undelete', id: kept.id, into: null });
  assert.deepEqual([entries(box)[0]!.places.length, usedBytes(box)], [3, 1_000]);
});

void test('a report about an earlier message leaves the record with its id alone', () => {
  const box = new MailboxBench();
  const value = { mailId: 'second', undoStatus: 'pending', indexes: [], statuses: {} };
  box.ask({ kind: 'setRecords', type: 'submission', ifInState: null, changes: [{ id: 'a', value }] });
  const statusAfter = (mailId: string): string => {
    box.notify({ kind: 'reportSubmissions', id: 'a', mailId, undoStatus: 'canceled' });
    return box.rows<any>('r')[0]!.value.value.undoStatus;
  };
  assert.deepEqual(['first', 'second'].map(statusAfter), ['pending', 'canceled']);
});

void test('a copy beyond the limit of an email is an email of its own, and outlives the others', () => {
  const box = prepare(new MailboxBench());
  const uid = box.deliver();
  for (let i = 0; i < 100; i++) box.ask({ kind: 'copy', folderId: inbox, uids: [uid], toFolderId: inbox });
  assert.deepEqual([entries(box).map(({ places }) => places.length), usedBytes(box)], [[100, 1], 2_000]);
  const [first, last] = entries(box).map(({ id }) => id);
  const moved = { id: last!, folders: { replace: [box.folder('Sent').folderId] } };
  for (const change of [{ id: first!, destroy: true } as const, moved])
    box.ask({ kind: 'changeEmails', ...owner, changes: [change] });
  assert.deepEqual([entries(box).map(({ id }) => id), usedBytes(box), box.folder('Sent').messages], [[last], 1_000, 1]);
});

void test('a destroyed email is kept like an expunged message, and moves teach the classifier', () => {
  const box = prepare(new MailboxBench());
  box.deliver();
  const { id } = entries(box)[0]!;
  const added = { ...owner, teaches: true, keepMs: 1_000_000 };
  for (const name of ['Junk', 'INBOX', 'Trash'])
    box.ask({ kind: 'changeEmails', ...added, changes: [{ id, folders: { replace: [box.folder(name).folderId] } }] });
  assert.deepEqual(
    box.told.flatMap(({ notice }: any) => notice.lessons?.map(({ label }: any) => label) ?? []),
    ['spam', 'ham'],
  );
  box.ask({ kind: 'changeEmails', ...added, changes: [{ id, destroy: true }] });
  const { messages } = box.query({ kind: 'keptMessages', after: [0, 0, 0], limit: 10 });
  assert.deepEqual(
    messages.map(({ emailId, folderName }) => [emailId, folderName]),
    [[id, 'Trash']],
  );
});

void test('records report their changes in pages, and stay within their limits', () => {
  const box = new MailboxBench();
  const set = (type: 'identity' | 'submission', id: string, value: unknown) =>
    box.ask({ kind: 'setRecords', type, ifInState: null, changes: [{ id, value }] });
  const { newState: since } = set('identity', 'old', 1);
  for (const [id, value] of [
    ['a', 1],
    ['b', 1],
    ['a', 2],
    ['old', null],
    ['c', 1],
    ['c', null],
  ] as const)
    set('identity', id, value);
  const first = box.query({ kind: 'recordChanges', type: 'identity', since, limit: 1 });
  assert.deepEqual([first.created, first.isMore], [['b'], true]);
  const rest = box.query({ kind: 'recordChanges', type: 'identity', since: first.state, limit: 10 });
  assert.deepEqual([rest.created, rest.updated, rest.destroyed, rest.isMore], [['a'], [], ['old', 'c'], false]);
  assert.throws(() => box.ask({ kind: 'setRecords', type: 'identity', ifInState: since, changes: [] }), {
    code: 'stateMismatch',
  });
  for (let i = 2; i < 200; i++) set('identity', `i${i}`, 1);
  assert.throws(() => set('identity', 'more', 1), { code: 'tooManyRecords' });
  for (let i = 100; i < 200; i++) set('submission', `s${i}`, 'x'.repeat(200_000));
  const kept = box.rows('r').filter(({ key }) => key[1] === 'submission');
  assert.deepEqual([kept.length, kept.at(-1)!.key[2]], [83, 's199']);
});

void test('uploads release their bodies at the bound, after a day, and with the mailbox', () => {
  const box = new MailboxBench();
  const upload = (hash: string) =>
    box.ask({
      kind: 'addUpload',
      body: { hash, sizeBytes: uploadLimits.totalBytes / 2 },
      type: 'a/b',
      mailboxId: 'box',
    }).id;
  const ids = ['a', 'b', 'c'].map(upload);
  assert.deepEqual(
    ids.map((id) => box.query({ kind: 'upload', id })?.body.hash),
    [undefined, 'b', 'c'],
  );
  box.advance(uploadLimits.keptMs - 1);
  assert.equal(box.holds.size, 2);
  box.advance(1);
  assert.equal(box.holds.size, 0);
  upload('d');
  box.ask({ kind: 'purge' });
  assert.deepEqual([box.holds.size, box.timers.size], [0, 0]);
});

void test('a full mailbox takes drafts and files them as sent, within a margin that does not grow', () => {
  for (const usedMiB of [1, 40]) {
    const box = prepare(new MailboxBench());
    const add = (folder: string, mebibytes: number) => {
      const mail = sampleMail();
      const message = { ...mail, body: { ...mail.body, sizeBytes: mebibytes * 2 ** 20 } };
      const facts = { message, flags: [], internalDateMs: 0, summary: null };
      return box.ask({ kind: 'addEmail', ...owner, ...facts, folderIds: [box.folder(folder).folderId] }).id;
    };
    add('INBOX', usedMiB);
    box.ask({ kind: 'setQuota', quotaBytes: 2 ** 20 });
    assert.throws(() => add('Sent', 1), { code: 'overQuota' });

    const sent = [add('Drafts', 8), add('Drafts', 8)];
    const changes = sent.map((id) => ({ id, folders: { replace: [box.folder('Sent').folderId] } }));
    assert.deepEqual(box.ask({ kind: 'changeEmails', ...owner, changes }).refusals, [null, null]);
    assert.throws(() => add('Drafts', 1), { code: 'overQuota' });

    box.ask({ kind: 'changeEmails', ...owner, changes: [{ id: sent[0]!, destroy: true }] });
    add('Drafts', 8);
    assert.throws(() => add('Drafts', 1), { code: 'overQuota' });
  }
});
