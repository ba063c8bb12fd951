import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withLessons } from '../../../../actors/user-data/mailbox/lessons-target.ts';
import type { Lesson } from '../../../../actors/inbound/spam-lessons/protocol.ts';
import type { CommandRequest } from '../../../../runtime/actor/request.ts';
import type { CoreTarget } from '../../../../runtime/threads/core-target.ts';
import { MailboxBench } from '../../../support/mailbox-bench.ts';

const lessonsOf = (box: MailboxBench): Lesson[] =>
  box.takeTold().flatMap(({ kind, notice }) => (kind === 'spam-lessons' ? (notice.lessons as Lesson[]) : []));
const describe = ({ label, isImplied }: Lesson): string => `${isImplied ? 'implied ' : ''}${label}`;

function transferAll(box: MailboxBench, kind: 'copy' | 'move', from: string, to: string, teaches = true): Lesson[] {
  const { folderId } = box.folder(from);
  box.ask({ kind, folderId, uids: box.uids(folderId), toFolderId: box.folder(to).folderId, teaches });
  return lessonsOf(box);
}

void test('a move or copy teaches according to its two folders', () => {
  const cases = [
    ['INBOX', 'Junk', ['spam']],
    ['Trash', 'Junk', ['spam']],
    ['INBOX', 'Spam', ['spam']],
    ['Junk', 'INBOX', ['ham']],
    ['Junk', 'Archive', ['ham']],
    ['INBOX', 'Archive/2026', ['implied ham']],
    ['Junk', 'Trash', []],
    ['Junk', 'Deleted Items', []],
    ['Junk', 'Junk/old', []],
    ['INBOX', 'Trash', []],
    ['Sent', 'Archive', []],
  ] as const;
  for (const kind of ['copy', 'move'] as const) {
    for (const [from, to, expected] of cases) {
      const box = new MailboxBench();
      if (!box.folders().some(({ name }) => name === to)) box.ask({ kind: 'createFolder', name: to, specialUse: null });
      box.deliver({ folder: from });
      assert.deepEqual(transferAll(box, kind, from, to).map(describe), expected, `${kind} from ${from} to ${to}`);
    }
  }
});

void test('a bulk move teaches 200 messages, and moving all of Junk back teaches the same ones', () => {
  const box = new MailboxBench();
  box.deliver({ folder: 'Junk' });
  box.deliverMany(230);
  const hashes = (lessons: readonly Lesson[]): string[] => lessons.map(({ body }) => body.hash);
  const spam = hashes(transferAll(box, 'move', 'INBOX', 'Junk'));
  assert.equal(spam.length, 200);
  assert.deepEqual(hashes(transferAll(box, 'move', 'Junk', 'INBOX')), spam);
});

void test('answering a message implies ham once, but not in Junk', () => {
  const box = new MailboxBench();
  const mark = (folder: string, flag: string): string[] => {
    const { folderId } = box.folder(folder);
    const change = { mode: 'add', flags: [flag], unchangedSince: null, teaches: true } as const;
    box.ask({ kind: 'setFlags', folderId, uids: [1], ...change });
    return lessonsOf(box).map(describe);
  };
  box.deliver();
  box.deliver({ folder: 'Junk' });
  assert.deepEqual(mark('INBOX', '\\Answered'), ['implied ham']);
  assert.deepEqual(mark('INBOX', '\\Seen'), []);
  assert.deepEqual(mark('Junk', '\\Answered'), []);
});

void test('nothing is taught until all nodes know the queue', () => {
  const box = new MailboxBench();
  box.deliver();
  assert.deepEqual(transferAll(box, 'move', 'INBOX', 'Junk', false), []);
  const sent: unknown[] = [];
  const target = { ask: ({ command }: CommandRequest) => void sent.push(command) } as unknown as CoreTarget;
  const request = { kind: 'mailbox', command: { kind: 'move' } } as CommandRequest;
  for (const isSupported of [false, true]) withLessons(target, () => isSupported).ask(request, () => undefined);
  assert.deepEqual(sent, [{ kind: 'move' }, { kind: 'move', teaches: true }]);
});
