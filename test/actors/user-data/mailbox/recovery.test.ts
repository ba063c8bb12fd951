/** Discarded mail, the bounds of kept mail, and what protects recovered mail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keeping } from '../../../../actors/mail/filter-plan.ts';
import { type Discard, entireMailbox, type FolderId } from '../../../../actors/user-data/mailbox/protocol.ts';
import { dayMs, hourMs } from '../../../../runtime/base/durations.ts';
import { sampleMail, sampleRecipient } from '../../../support/mail-samples.ts';
import { inbox, MailboxBench } from '../../../support/mailbox-bench.ts';

const keepMs = 14 * dayMs;
const gibibyte = 2 ** 30;

const kept = (box: MailboxBench) => box.query({ kind: 'keptMessages', after: [0, 0, 0], limit: 1000 }).messages;

const undelete = (box: MailboxBench, into: string | null = null) =>
  kept(box).flatMap(({ id }) => box.ask({ kind: 'undelete', id, into }).notes ?? []);

function discard(box: MailboxBench, terms: Partial<Discard>, message = sampleMail()): void {
  const all = { reason: 'discarded by the rule spam', folder: 'INBOX', keepMs, ...terms };
  const copy = { mailboxId: 'box', reason: 'filtered', recipients: ['ann@example.org'], discard: all } as const;
  box.ask({ kind: 'preserve', message, copy });
}

const create = (box: MailboxBench, name: string): FolderId =>
  box.ask({ kind: 'createFolder', name, specialUse: null }).folderId;

const grant = (box: MailboxBench, folderId: FolderId, rights: string, accountId = 'bob') =>
  box.ask({ kind: 'setRights', accountId, folderId, mode: 'pin', rights });

const rightsOf = (box: MailboxBench, name: string, accountId = 'bob'): string =>
  box.query({ kind: 'folderRights', accountId, folderId: box.folder(name).folderId });

function remove(box: MailboxBench, ...names: string[]): void {
  for (const name of names) box.ask({ kind: 'deleteFolder', folderId: box.folder(name).folderId, keepMs });
  box.advance(hourMs);
}

/** Bob reads all but Private and its subfolder, which has two messages. */
function sharedBox(): MailboxBench {
  const box = new MailboxBench();
  grant(box, entireMailbox, 'lr');
  grant(box, create(box, 'Private'), '');
  create(box, 'Private/Doctor');
  for (let i = 0; i < 2; i++) box.deliver({ folder: 'Private/Doctor' });
  return box;
}

void test('a discarded message is kept once, changes no folder, and returns to the folder that it was meant for', () => {
  const box = new MailboxBench();
  const before = box.query({ kind: 'summary' });
  const message = sampleMail();
  discard(box, { folder: 'Junk' }, message);
  discard(box, { folder: 'Junk' }, message);
  assert.deepEqual([kept(box).length, box.query({ kind: 'summary' })], [1, before]);

  box.ask({ kind: 'renameFolder', folderId: box.folder('Junk').folderId, name: 'Spam' });
  undelete(box);
  assert.deepEqual([box.folder('Spam').messages, box.disagreements()], [1, []]);
});

void test('a minimum keeps discarded mail while the setting is none, and a stale time shortens nothing', () => {
  const box = new MailboxBench();
  discard(box, { keepMs: 0 });
  discard(box, { keepMs: 0, minimumMs: dayMs });
  box.advance(dayMs - 1);
  assert.equal(kept(box).length, 1);
  box.advance(1);
  assert.deepEqual([kept(box), box.disagreements()], [[], []]);

  box.ask({ kind: 'expunge', folderId: inbox, uids: [box.deliver()], keepMs });
  discard(box, { keepMs: hourMs });
  box.advance(dayMs);
  assert.equal(kept(box).length, 2);
});

void test('the owner can neither list nor recover withheld mail', () => {
  const box = new MailboxBench();
  discard(box, { isWithheld: true });
  assert.deepEqual(box.query({ kind: 'deletedEmails', after: null, areDrafts: false }).emails, []);
  assert.equal(box.ask({ kind: 'recoverEmail', id: kept(box)[0]!.id }).wasKept, false);
  undelete(box);
  assert.equal(box.folder('INBOX').messages, 1);
});

void test('what a script discards is kept, unless another recipient stores it', () => {
  const box = new MailboxBench();
  const recipient = { ...sampleRecipient({ fingerprint: null }), filter: { ...keeping, stores: [], keepMs } };
  box.ask({ kind: 'deliver', message: sampleMail(), recipient: { ...recipient, others: [sampleRecipient()] } });
  box.ask({ kind: 'deliver', message: sampleMail(), recipient });
  assert.deepEqual(
    kept(box).map(({ reason }) => reason),
    ['discarded by a Sieve script'],
  );
});

void test('a hold lists and preserves each discarded message once, also one from before it', () => {
  const box = new MailboxBench();
  const recipient = { ...sampleRecipient(), filter: { ...keeping, stores: [], keepMs } };
  const counts = () => [
    box.query({ kind: 'storedMessages', since: 0, keptAfter: [0, 0, 0], limit: 50 }).messages.length,
    box.query({ kind: 'preservedMessages', after: '', limit: 50 }).length,
  ];

  discard(box, {});
  box.ask({ kind: 'placeHold', address: 'ann@example.org', note: 'case', by: 'eve' });
  discard(box, {});
  box.ask({ kind: 'deliver', message: sampleMail(), recipient });
  assert.deepEqual([kept(box).length, counts()], [3, [1, 2]]);

  box.advance(keepMs + hourMs);
  assert.deepEqual([kept(box).length, counts()], [0, [0, 3]]);
});

void test('a flood of discarded mail stops at its own bound, and blocks no deletion', () => {
  const box = new MailboxBench({ quotaBytes: 1_000_000 });
  for (let i = 0; i < 3; i++) discard(box, {}, sampleMail({ sizeBytes: gibibyte }));
  assert.equal(kept(box).length, 1);

  discard(box, { minimumMs: dayMs });
  box.ask({ kind: 'expunge', folderId: inbox, uids: [box.deliver()], keepMs, keptQuotasMax: 1 });
  assert.equal(kept(box).length, 3);
});

void test('without a quota, the bound allows emptying a mailbox of any size, but no endless deletion', () => {
  const box = new MailboxBench();
  const add = (): number => box.deliver({ sizeBytes: gibibyte });
  const expunge = (uid: number) => box.ask({ kind: 'expunge', folderId: inbox, uids: [uid], keepMs, keptQuotasMax: 2 });
  for (const uid of Array.from({ length: 30 }, add)) expunge(uid);
  assert.throws(() => Array.from({ length: 31 }, () => expunge(add())), { code: 'tooMuchDeletedMail' });
});

void test('a recovered folder and its parent get back their denials, and nothing of them is remembered later', () => {
  const box = sharedBox();
  remove(box, 'Private/Doctor', 'Private');
  assert.deepEqual(undelete(box), []);
  assert.deepEqual([rightsOf(box, 'Private'), rightsOf(box, 'Private/Doctor'), rightsOf(box, 'INBOX')], ['', '', 'lr']);
  box.advance(keepMs);
  assert.deepEqual(box.rows('kf'), []);
});

void test('a share of a deleted folder is listed, and does not return', () => {
  const box = sharedBox();
  grant(box, box.folder('Private/Doctor').folderId, 'lrs', 'eve');
  remove(box, 'Private/Doctor');
  assert.deepEqual(undelete(box), [{ kind: 'notShared', folder: 'Private/Doctor', accountId: 'eve', rights: 'lrs' }]);
  assert.equal(rightsOf(box, 'Private/Doctor', 'eve'), '');
});

void test('hidden mail goes beside a folder that has further readers', () => {
  for (const into of [null, 'INBOX']) {
    const box = sharedBox();
    const { folderId } = box.folder('Private/Doctor');
    box.ask({ kind: 'expunge', folderId, uids: box.uids(folderId), keepMs });
    if (into === null) {
      remove(box, 'Private/Doctor', 'Private');
      create(box, 'Private/Doctor');
    }

    const wanted = into ?? 'Private/Doctor';
    const folder = `${wanted} (private)`;
    assert.deepEqual(undelete(box, into)[0], { kind: 'diverted', folder, wanted });
    assert.deepEqual([box.folder(folder).messages, rightsOf(box, folder), rightsOf(box, wanted)], [2, '', 'lr']);
  }
});

void test('a folder whose rights are not known is hidden from all', () => {
  const box = sharedBox();
  const protection = { rights: null, uses: [] };
  const { notes } = box.ask({ kind: 'restoreFolder', name: 'Old', specialUse: null, isSubscribed: true, protection });
  assert.deepEqual([notes, rightsOf(box, 'Old')], [[{ kind: 'hidden', folder: 'Old' }], '']);
});

void test('a recovered folder has the minimum of its former uses, and its parent has its special use', () => {
  const box = new MailboxBench();
  box.ask({ kind: 'renameFolder', folderId: create(box, 'Sent/2020'), name: 'Archive/2020' });
  box.deliver({ folder: 'Archive/2020' });
  remove(box, 'Archive/2020', 'Archive');
  undelete(box);
  assert.equal(box.folder('Archive').specialUse, '\\Archive');

  box.ask({ kind: 'setMinimums', minimumsMs: { '\\Sent': 36_500 * dayMs } });
  remove(box, 'Archive/2020');
  assert.equal(box.query({ kind: 'preservation' })?.messages, 1);
});

void test('a recovered folder stays closed to a deputy who could only list it', () => {
  const box = new MailboxBench();
  const deputy = { accountId: 'bob', getsCopies: false, mayRead: true };
  box.ask({ kind: 'setAway', away: { untilMs: Date.UTC(2100, 0), reply: null, deputy } });
  grant(box, create(box, 'Pay'), 'l');
  box.deliver({ folder: 'Pay' });
  remove(box, 'Pay');

  undelete(box);
  assert.deepEqual([box.folder('Pay').messages, rightsOf(box, 'Pay'), rightsOf(box, 'INBOX')], [1, '', 'lr']);
});
