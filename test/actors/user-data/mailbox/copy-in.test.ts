/** A MOVE between two mailboxes whose edge fails after the target has committed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MailboxNotice } from '../../../../actors/user-data/mailbox/protocol.ts';
import { inbox, MailboxBench } from '../../../support/mailbox-bench.ts';

function startMove() {
  const [source, target] = [new MailboxBench({ key: 'source' }), new MailboxBench()];
  source.deliverMany(3);
  const movedFrom = { mailboxId: 'source', folderId: inbox, uids: [1, 2] };
  const command = {
    kind: 'copyIn',
    folderId: inbox,
    messages: source.messages().slice(0, 2),
    movedFrom,
    keepMs: 1_000,
  } as const;
  const notifySource = (): void => target.takeTold().forEach(({ notice }) => source.notify(notice as MailboxNotice));
  target.ask(command);
  return { source, target, command, notifySource };
}

void test('a repeated MOVE finds its copies, and the notice removes the originals and keeps them as deleted', () => {
  const { source, target, command, notifySource } = startMove();
  assert.deepEqual(target.ask(command).uids, [1, 2]);
  notifySource();
  assert.deepEqual([source.uids(), target.uids()], [[3], [1, 2]]);
  assert.equal(source.query({ kind: 'keptMessages', after: [0, 0, 0], limit: 10 }).messages.length, 2);
});

void test('a repeated MOVE replaces a copy that was deleted, and a removed source ignores the notice', () => {
  const { source, target, command, notifySource } = startMove();
  target.ask({ kind: 'expunge', folderId: inbox, uids: [1] });
  assert.deepEqual(target.ask(command).uids, [3, 2]);
  source.ask({ kind: 'purge' });
  notifySource();
  assert.deepEqual(source.rows(), []);
});
