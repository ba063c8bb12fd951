/** The background work for JMAP, with a mailbox on a bench. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mailboxes } from '../../../../actors/user-data/mailbox/protocol.ts';
import { prepareMailbox } from '../../../../actors/user-data/search/indexer/prepare-mailbox.ts';
import { tryLater } from '../../../../runtime/base/errors.ts';
import { BenchCore } from '../../../support/bench-core.ts';
import { appendCommand } from '../../../support/indexed-mail.ts';

function filled(messages: number) {
  const core = new BenchCore();
  const box = core.bench(mailboxes.ref('box'));
  box.ask({ kind: 'create', accountId: 'ann', quotaBytes: 0 });
  let count = 0;
  const append = (): void => {
    const raw = Buffer.from(`Subject: x\r\n\r\ntext ${++count}`);
    const command = appendCommand(raw, 'INBOX', 5_000);
    core.bodies.set(command.message.body.hash, raw);
    box.ask(command);
  };
  for (let at = 0; at < messages; at++) append();
  const messageAt = (uid: number) => box.query({ kind: 'message', folderId: 1, uid })!;
  return {
    core,
    box,
    append,
    hashOf: (uid: number): string => messageAt(uid).body.hash,
    run: (stepsMax = 100, skipsUnavailable = false) => prepareMailbox(core, 'box', { stepsMax, skipsUnavailable }),
    backlog: () => box.query({ kind: 'indexState' }).emailBacklog,
    awaitsSummary: (uid: number) =>
      box.query({ kind: 'awaitsIndex', tag: `1:${uid}`, sizeBytes: 1, isForSummary: true }),
    haveSummaries: (...uids: number[]): boolean[] =>
      box
        .query({ kind: 'emails', viewer: null, ids: uids.map((uid) => messageAt(uid).emailId), withSummaries: true })
        .emails.map((email) => email!.summary !== null),
  };
}

void test('a mailbox is prepared from 2,000 messages on, in steps, and a lost body holds up no other', async () => {
  const { core, append, hashOf, run, backlog, awaitsSummary, haveSummaries } = filled(1_999);
  assert.deepEqual([await run(), backlog(), awaitsSummary(1)], [true, undefined, false]);
  append();
  core.bodies.delete(hashOf(2));
  assert.deepEqual([await run(5), backlog(), awaitsSummary(1)], [false, { unprepared: 1_500, checkpoint: 0 }, true]);
  assert.deepEqual([await run(), backlog(), awaitsSummary(1)], [true, undefined, false]);
  assert.deepEqual(haveSummaries(1, 2, 3, 2_000), [true, false, true, true]);
  append();
  assert.deepEqual([awaitsSummary(2_000), awaitsSummary(2_001)], [false, true]);
});

void test('a body that is unavailable for now is tried again, until the caller skips it', async () => {
  const { core, box, hashOf, run, backlog, haveSummaries } = filled(3);
  box.ask({ kind: 'prepareEmails' });
  const [readBody, unavailable] = [core.readBody.bind(core), new Set([hashOf(1), hashOf(2)])];
  core.readBody = (hash) =>
    unavailable.has(hash) ? Promise.reject(tryLater('objectStoreDown', 'Down.')) : readBody(hash);
  await assert.rejects(run(), { code: 'objectStoreDown' });
  assert.deepEqual(haveSummaries(1, 2, 3), [false, false, true]);
  unavailable.delete(hashOf(1));
  assert.deepEqual([await run(100, true), backlog(), haveSummaries(1, 2)], [true, undefined, [true, false]]);
});
