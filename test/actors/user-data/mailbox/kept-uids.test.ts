import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leaps } from '../../../../actors/user-data/mailbox/messages.ts';
import type { SourceUids } from '../../../../actors/user-data/mailbox/protocol.ts';
import type { FolderRow } from '../../../../actors/user-data/mailbox/rows.ts';
import { sampleMail } from '../../../support/mail-samples.ts';
import { inbox, MailboxBench } from '../../../support/mailbox-bench.ts';

const source = (facts: Partial<SourceUids> = {}): SourceUids => ({
  source: 'old.77',
  uidValidity: 77,
  uidNext: 10,
  highestModSeq: 0,
  ...facts,
});

const adopt = (box: MailboxBench, uids = source(), folderId = inbox) =>
  box.ask({ kind: 'adoptUids', folderId, sourceUids: uids });

function copy(box: MailboxBench, sourceUids: readonly number[], folderId = inbox, from = 'old.77'): number {
  const messages = sourceUids.map((sourceUid) => ({ sourceUid, message: sampleMail(), flags: [], internalDateMs: 0 }));
  return box.ask({ kind: 'syncAppend', link: `l${folderId}`, source: from, folderId, messages, again: false }).added;
}

const create = (box: MailboxBench, name: string): number =>
  box.ask({ kind: 'createFolder', name, specialUse: null }).folderId;

void test('an empty folder keeps UIDVALIDITY, UIDs and UIDNEXT, and stores a repeated message once', () => {
  const box = new MailboxBench();
  adopt(box);
  assert.deepEqual([copy(box, [2, 7]), copy(box, [2, 7])], [2, 0]);
  box.ask({ kind: 'adoptUidNext', folderId: inbox, sourceUids: source() });
  const folder = box.folder('INBOX');
  assert.deepEqual([folder.uidValidity, folder.uidNext, box.uids(), box.disagreements()], [77, 10, [2, 7], []]);
  assert.equal('keptUids' in folder, false);
});

void test('mail that arrives here never gets a UID that the source has issued or issues later', () => {
  const box = new MailboxBench();
  adopt(box);
  copy(box, [2]);
  const own = box.deliver();
  assert.equal(own, 1_000_010);
  assert.deepEqual(adopt(box, source({ uidNext: 12 })), { hasUidValidity: true, keepsUidsFrom: null });
  copy(box, [7, 10, 11]);
  assert.deepEqual(box.uids(), [2, own, own + 1, own + 2, own + 3]);
});

void test('the reserve follows the source, and a source that overtakes it costs the UIDVALIDITY', () => {
  const box = new MailboxBench();
  adopt(box);
  adopt(box, source({ uidNext: 2_000_000 }));
  copy(box, [1_999_999]);
  assert.equal(box.deliver(), 3_000_000);
  assert.equal(adopt(box, source({ uidNext: 3_000_000 })).hasUidValidity, true);
  assert.equal(adopt(box, source({ uidNext: 3_000_001 })).hasUidValidity, false);
  assert.deepEqual(box.uids(), [1_999_999, 3_000_000]);
});

void test('a second source with the same UIDVALIDITY does not get the UIDs of the first', () => {
  const box = new MailboxBench();
  adopt(box);
  copy(box, [2]);
  assert.equal(adopt(box, source({ source: 'other.77' })).keepsUidsFrom, null);
  copy(box, [3], inbox, 'other.77');
  assert.deepEqual(box.uids(), [2, 1_000_010]);
});

void test('a folder with mail keeps its own UIDVALIDITY, unless that equals the one of the source', () => {
  const box = new MailboxBench();
  box.deliver();
  const { uidValidity } = box.folder('INBOX');
  adopt(box);
  copy(box, [7]);
  assert.deepEqual([box.folder('INBOX').uidValidity, box.uids()], [uidValidity, [1, 2]]);
  adopt(box, source({ uidValidity }));
  assert.ok(box.folder('INBOX').uidValidity > uidValidity);
});

void test('an emptied folder does not reuse a UID that sessions and caches may still hold', () => {
  const box = new MailboxBench();
  box.ask({ kind: 'expunge', folderId: inbox, uids: box.deliverMany(2) });
  assert.equal(adopt(box).keepsUidsFrom, 3);
  copy(box, [3, 7, 1]);
  assert.deepEqual(box.uids(), [3, 7, 1_000_010]);
});

void test('a name takes over a UIDVALIDITY only once', () => {
  const box = new MailboxBench();
  const first = create(box, 'Work');
  adopt(box, source(), first);
  box.ask({ kind: 'deleteFolder', folderId: first });
  assert.equal(adopt(box, source(), create(box, 'work')).hasUidValidity, false);
});

void test('a rename keeps a UIDVALIDITY, except one that another folder had too', () => {
  const box = new MailboxBench();
  const [a, b, c] = ['A/x', 'B/x', 'C'].map((name) => create(box, name)) as [number, number, number];
  adopt(box, source(), a);
  adopt(box, source(), b);
  adopt(box, source({ uidValidity: 78 }), c);
  assert.equal(box.folder('B/x').uidValidity, 77);
  for (const folderId of [a, box.folder('A').folderId]) box.ask({ kind: 'deleteFolder', folderId });
  box.ask({ kind: 'renameFolder', folderId: box.folder('B').folderId, name: 'A' });
  box.ask({ kind: 'renameFolder', folderId: c, name: 'D' });
  assert.deepEqual([box.folder('A/x').uidValidity === 77, box.folder('D').uidValidity], [false, 78]);
});

void test('later folders get a fresh UIDVALIDITY within 32 bits', () => {
  const box = new MailboxBench();
  const ahead = box.folder('Archive').uidValidity + 1;
  adopt(box, source({ uidValidity: ahead }));
  adopt(box, source({ uidValidity: 0xffff_ffff }), box.folder('Sent').folderId);
  create(box, 'New');
  assert.equal(box.folder('New').uidValidity, ahead + 1);
});

void test('a client that resynchronizes from a MODSEQ of the source sees all changes and all absent UIDs', () => {
  const box = new MailboxBench();
  adopt(box, source({ highestModSeq: 5_000 }));
  copy(box, [2]);
  assert.ok(box.messages()[0]!.modSeq > 5_000);
  assert.equal(box.query({ kind: 'vanished', folderId: inbox, since: 5_000 }), null);
  adopt(box, source({ highestModSeq: 5_000 }));
  assert.equal(box.rowsWritten, 0);
});

void test('quorum recovery skips the UIDs that lost deliveries may have had', () => {
  const box = new MailboxBench();
  adopt(box);
  const survivor = box.rows<FolderRow>('f')[0]!.value;
  assert.ok(leaps.f(survivor, () => undefined).uidNext > box.deliverMany(5).at(-1)!);
});
