import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rowsRemovedPerTurnMax } from '../../../../actors/user-data/mailbox/bulk.ts';
import { mailboxRestore } from '../../../../actors/user-data/mailbox/restore.ts';
import { withRetention } from '../../../../actors/user-data/mailbox/retention-target.ts';
import type { CommandRequest, Outcome } from '../../../../runtime/actor/request.ts';
import { dayMs, hourMs } from '../../../../runtime/base/durations.ts';
import type { CoreTarget } from '../../../../runtime/threads/core-target.ts';
import { inbox, MailboxBench } from '../../../support/mailbox-bench.ts';

const kept = (box: MailboxBench) => box.query({ kind: 'keptMessages', after: [0, 0, 0], limit: 1000 }).messages;

function boxWithKept(count: number, keepMs = dayMs): MailboxBench {
  const box = new MailboxBench();
  box.ask({ kind: 'expunge', folderId: inbox, uids: box.deliverMany(count), keepMs });
  return box;
}

void test('without retention, a deletion keeps no row, body or timer', () => {
  const box = new MailboxBench();
  box.ask({ kind: 'expunge', folderId: inbox, uids: box.deliverMany(2) });
  box.ask({ kind: 'setRetention', keepMs: dayMs });
  assert.deepEqual([box.rowsWritten, kept(box), box.holds.size, box.timers.has('retention')], [0, [], 0, false]);
});

void test('expunged mail is kept outside the quota, and each message expires at its own time', () => {
  const box = boxWithKept(250);
  box.advance(hourMs);
  box.ask({ kind: 'expunge', folderId: inbox, uids: [box.deliver()], keepMs: dayMs });
  assert.deepEqual([box.query({ kind: 'summary' }).usedBytes, box.holds.size], [0, 251]);
  box.advance(dayMs - hourMs - 1);
  assert.equal(kept(box).length, 251);
  assert.equal(box.advance(1), Math.ceil(250 / rowsRemovedPerTurnMax));
  assert.equal(kept(box).length, 1);
  box.advance(hourMs);
  assert.deepEqual([kept(box), box.disagreements(), box.timers.has('retention')], [[], [], false]);
});

void test('a moved message is not kept', () => {
  const box = boxWithKept(1);
  box.ask({ kind: 'move', folderId: inbox, uids: [box.deliver()], toFolderId: box.folder('Trash').folderId });
  assert.equal(kept(box).length, 1);
});

void test('a changed retention time applies to the mail that is already kept', () => {
  const box = boxWithKept(3);
  box.ask({ kind: 'setRetention', keepMs: 3 * dayMs });
  box.advance(2 * dayMs);
  assert.equal(kept(box).length, 3);
  box.ask({ kind: 'setRetention', keepMs: dayMs });
  box.advance(0);
  assert.deepEqual([kept(box), box.disagreements()], [[], []]);
});

void test('purging the kept mail, or the whole mailbox, releases every body', () => {
  const box = boxWithKept(250);
  assert.deepEqual(box.ask({ kind: 'purgeKept' }), { messages: 250, sizeBytes: 250_000 });
  assert.deepEqual([box.turns, box.disagreements()], [3, []]);
  const removed = boxWithKept(250);
  removed.ask({ kind: 'purge' });
  assert.deepEqual([removed.holds.size, removed.rows().length, removed.timers.size], [0, 0, 0]);
});

void test('undelete recreates a deleted folder under its deleted parent, and works once', () => {
  const box = new MailboxBench();
  const { folderId } = box.ask({ kind: 'createFolder', name: 'Work/Old', specialUse: '\\Archive' });
  box.setFlags([box.deliver({ folder: 'Work/Old' })], 'add', ['\\Deleted', '\\Seen', 'todo'], folderId);
  const [before] = box.messages(folderId);
  box.ask({ kind: 'deleteFolder', folderId, keepMs: dayMs });
  box.ask({ kind: 'deleteFolder', folderId: box.folder('Work').folderId, keepMs: dayMs });
  box.advance(hourMs);
  const undelete = { kind: 'undelete', id: kept(box)[0]!.id, into: null } as const;
  assert.deepEqual([box.ask(undelete), box.ask(undelete)], [{ isAdded: true }, { isAdded: false }]);
  const folder = box.folder('Work/Old');
  const [after] = box.messages(folder.folderId);
  const renewed = { modSeq: after?.modSeq, createdModSeq: after?.modSeq, savedMs: before!.savedMs! + hourMs };
  assert.deepEqual(after, { ...before, folderId: folder.folderId, ...renewed, flags: ['\\Seen', 'todo'] });
  assert.deepEqual([folder.specialUse, box.disagreements()], ['\\Archive', []]);
});

void test('a message that does not fit into the quota stays kept', () => {
  const box = boxWithKept(1);
  box.ask({ kind: 'setQuota', quotaBytes: 500 });
  assert.throws(() => box.ask({ kind: 'undelete', id: kept(box)[0]!.id, into: null }), { code: 'overQuota' });
  assert.equal(kept(box).length, 1);
});

void test('a node adds the retention time to deletions only when all nodes support it, and never guesses it', () => {
  const on = { 'mailbox.keepDeleted': { value: '5000', isDefault: false } };
  const features = ['keepDeleted'];
  const sent = (kind: string, known: typeof on | null, isSupported: boolean, read?: Outcome): unknown => {
    let result: unknown;
    const target: Pick<CoreTarget, 'ask' | 'query'> = {
      ask: ({ command }) => void (result = command),
      query: (_, settle) => settle(read!),
    };
    const wrapped = withRetention(target as CoreTarget, {
      settings: () => known,
      isSupported: (feature) => isSupported && features.includes(feature),
    });
    wrapped.ask({ kind: 'mailbox', command: { kind } } as CommandRequest, (outcome) => void (result = outcome));
    return result;
  };
  assert.deepEqual(sent('deleteFolder', on, true), { kind: 'deleteFolder', keepMs: 5000 });
  const bounded = { ...on, 'mailbox.keepDeletedQuotas': { value: '3', isDefault: false } };
  assert.deepEqual(sent('expunge', bounded, true), { kind: 'expunge', keepMs: 5000, keptQuotasMax: 3 });
  assert.deepEqual(sent('replace', bounded, true), { kind: 'replace', keepMs: 5000, keptQuotasMax: 3 });
  assert.deepEqual(sent('move', on, true), { kind: 'move' });
  assert.deepEqual(sent('expunge', on, false), { kind: 'expunge' });
  assert.deepEqual(sent('expunge', null, true, { ok: true, answer: on }), { kind: 'expunge', keepMs: 5000 });
  const failure = { ok: false, error: { code: 'noLeader', text: '', transient: true } } as const;
  assert.equal(sent('expunge', null, true, failure), failure);

  features.push('0.3.0');
  assert.deepEqual(sent('expunge', on, true), { kind: 'expunge', keepMs: 5000, keepsTags: true });
});

void test('after the upgrade, a deletion needs no new body reference, and both kinds of reference end', () => {
  const endings: ((box: MailboxBench) => unknown)[] = [
    (box) => box.advance(dayMs),
    (box) => box.ask({ kind: 'purgeKept' }),
    (box) => box.ask({ kind: 'purge' }),
    (box) => kept(box).map(({ id }) => box.ask({ kind: 'undelete', id, into: null })),
  ];
  for (const end of endings) {
    const box = boxWithKept(1);
    box.deliver({ folder: 'Trash' });
    box.ask({ kind: 'deleteFolder', folderId: box.folder('Trash').folderId, keepMs: dayMs, keepsTags: true });
    box.ask({ kind: 'expunge', folderId: inbox, uids: [box.deliver()], keepMs: dayMs, keepsTags: true });
    box.advance(hourMs);

    const tags = ['1:2', '4:1', 'kept 1:1'];
    const restored = box
      .rows<never>('k')
      .map(({ key, value }) => mailboxRestore(() => undefined).bodyOf!(key, value)!.tag);
    assert.deepEqual([[...box.holds.keys()].sort(), restored.sort()], [tags, tags]);

    end(box);
    assert.equal(box.holds.size, box.rows('m').length);
  }
});

for (const byMs of [365 * dayMs, -365 * dayMs]) {
  void test(`a clock that is ${byMs > 0 ? 'ahead' : 'behind'} for a while neither purges mail nor keeps it permanently`, () => {
    const box = boxWithKept(1);
    const uid = box.deliver({ fingerprint: 'before' });
    box.jump(byMs);
    box.advance(2 * hourMs);
    box.ask({ kind: 'expunge', folderId: inbox, uids: box.deliverMany(150), keepMs: dayMs });
    const uids = [uid, box.deliver({ fingerprint: 'during' })];
    const resent = () => ['before', 'during'].map((fingerprint) => box.deliver({ fingerprint }));
    assert.deepEqual(resent(), uids);
    box.jump(-byMs);
    assert.deepEqual(resent(), uids);
    const left = [21, 2, 2].map((hours) => (box.advance(hours * hourMs), kept(box).length));
    assert.deepEqual([left, box.disagreements()], [[151, 150, 0], []]);
  });
}

void test('a clock that is accepted although it is behind does not shorten the time of mail that was deleted before', () => {
  const box = boxWithKept(1, 14 * dayMs);
  for (const byMs of [-365 * dayMs, 365 * dayMs]) {
    box.jump(byMs);
    box.confirmTime();
    box.ask({ kind: 'setRetention', keepMs: 14 * dayMs + Math.sign(byMs) });
    box.advance(6 * dayMs);
  }
  assert.equal(kept(box).length, 1);
});
