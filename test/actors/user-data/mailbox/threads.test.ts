import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headerFacts } from '../../../../actors/mail/header-facts.ts';
import type { IncomingMessage } from '../../../../actors/mail/message.ts';
import { mailbox } from '../../../../actors/user-data/mailbox/mailbox.ts';
import type { MailboxProtocol } from '../../../../actors/user-data/mailbox/protocol.ts';
import { type HeadRow, headKey } from '../../../../actors/user-data/mailbox/rows.ts';
import { ActorBench } from '../../../support/actor-bench.ts';
import { sampleMail, sampleRecipient } from '../../../support/mail-samples.ts';
import { inbox, MailboxBench } from '../../../support/mailbox-bench.ts';

function mailWith(id: string, field = 'Subject: a'): IncomingMessage {
  const { facts } = headerFacts(Buffer.from(`Message-ID: <${id}>\r\n${field}\r\n\r\n`));
  return { ...sampleMail(), header: facts };
}

/** @returns the thread id */
function deliver(box: MailboxBench, id: string, field?: string): string {
  box.ask({ kind: 'deliver', message: mailWith(id, field), recipient: sampleRecipient() });
  return box.messages().at(-1)!.threadId;
}

void test('a reply joins the thread of its ancestors, also across folders', () => {
  const box = new MailboxBench();
  const options = { flags: [], internalDateMs: 0, fingerprint: null, createFolder: true };
  const { folderId } = box.ask({ kind: 'append', folder: 'Sent', message: mailWith('a@x'), ...options });
  const thread = box.messages(folderId)[0]!.threadId;
  assert.equal(deliver(box, 'b@x', 'In-Reply-To: Ann wrote <a@x>'), thread);
  assert.equal(deliver(box, 'd@x', 'References: <gone@x>\r\n <"b"@x> <c@x>'), thread);
  assert.equal(deliver(box, 'a@x'), thread);
  assert.notEqual(deliver(box, 'e@x'), thread);
});

void test('replies that arrive before their parent share its thread', () => {
  const box = new MailboxBench();
  const thread = deliver(box, 'c@x', 'References: <a@x> <b@x>');
  assert.equal(deliver(box, 'd@x', 'References: <a@x>'), thread);
  assert.equal(deliver(box, 'b@x'), thread);
  assert.equal(deliver(box, 'a@x'), thread);
});

void test('a message that connects two threads changes no id that was given out', () => {
  const box = new MailboxBench();
  const [first, second] = [deliver(box, 'a@x'), deliver(box, 'b@x')];
  deliver(box, 'c@x', 'References: <a@x> <b@x>');
  assert.deepEqual(
    box.messages().map(({ threadId }) => threadId),
    [first, second, second],
  );
});

void test('the index has three rows per message at most, follows copies, and is removed with the last one', () => {
  const box = new MailboxBench();
  const references = Array.from({ length: 5_000 }, (_, i) => `<${i}@x>`).join(' ');
  const thread = deliver(box, 'a@x', `References: ${references}`);
  assert.equal(box.rows('th').length, 3);
  assert.equal(box.messages()[0]?.header.referenceKeys?.length, 32);
  const { folderId } = box.ask({ kind: 'createFolder', name: 'Kept', specialUse: null });
  box.ask({ kind: 'copy', folderId: inbox, uids: [1], toFolderId: folderId });
  box.ask({ kind: 'expunge', folderId: inbox, uids: [1] });
  assert.equal(deliver(box, 'b@x', 'In-Reply-To: <4999@x>'), thread);
  box.ask({ kind: 'move', folderId: inbox, uids: [2], toFolderId: folderId });
  box.ask({ kind: 'expunge', folderId, uids: [1, 2] });
  assert.deepEqual(box.rows('th'), []);
});

void test('a reply to a recent message of an earlier release takes its thread id', () => {
  let isUpgraded = false;
  const box = new ActorBench<MailboxProtocol>({
    ...mailbox,
    command(...given) {
      const [turn] = given;
      const answer = mailbox.command(...given);
      if (isUpgraded) return answer;
      // The earlier release keeps no index.
      for (const { key } of turn.range({ prefix: ['th'], limit: 10 })) turn.delete(key);
      turn.put(headKey, { ...turn.get<HeadRow>(headKey), hasThreadIndex: undefined });
      return answer;
    },
  });
  box.ask({ kind: 'create', accountId: 'acc', quotaBytes: 0 });
  box.ask({ kind: 'deliver', message: mailWith('a@x'), recipient: sampleRecipient() });
  assert.deepEqual(box.rows('th'), []);
  isUpgraded = true;
  box.ask({ kind: 'deliver', message: mailWith('b@x', 'In-Reply-To: <a@x>'), recipient: sampleRecipient() });
  const [earlier, reply] = box.query({ kind: 'messages', folderId: inbox, afterUid: 0, limit: 2 });
  assert.equal(reply!.threadId, earlier!.threadId);
  box.ask({ kind: 'expunge', folderId: inbox, uids: [1, 2] });
  assert.deepEqual(box.rows('th'), []);
});
