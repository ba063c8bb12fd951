/** What is done to very many messages at once is done in pieces. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '../../../../actors/edge/listener/connection.ts';
import type { ImapEdge } from '../../../../actors/edge/imap/dialogue.ts';
import { FlagResponses } from '../../../../actors/edge/imap/flag-responses.ts';
import type { SelectedFolder } from '../../../../actors/edge/imap/mirror/selected-folder.ts';
import { ImapSession } from '../../../../actors/edge/imap/session.ts';
import { type MailboxAnswers, mailboxes } from '../../../../actors/user-data/mailbox/protocol.ts';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { tryLater } from '../../../../runtime/base/errors.ts';
import { LocalCore } from '../../../../runtime/threads/local-core.ts';
import { ImapClient } from '../../../support/imap-client.ts';
import { ImapWorld } from '../../../support/imap-world.ts';

for (const name of ['EXPUNGE', 'CLOSE']) {
  void test(`${name} of many messages asks for as many at a time as one answer in time allows`, async (t) => {
    const world = await ImapWorld.start({ limits: { uidsAskedMax: 10 } });
    t.after(() => world.stop());
    const { address, mailboxId } = await world.newAccount();
    for (let i = 0; i < 40; i++) await world.deliver(mailboxId, `mail ${i}`);
    const removed: number[] = [];
    const { ask } = LocalCore.prototype;
    t.mock.method(LocalCore.prototype, 'ask', async function (this: LocalCore, ...args: Parameters<typeof ask>) {
      const answer: unknown = await ask.apply(this, args);
      const [, { kind }] = args;
      if (kind === 'expunge') removed.push((answer as MailboxAnswers['expunge']).removed.length);
      return answer;
    });
    const client = new ImapClient(world.port);
    await client.ask(`LOGIN ${address} secret`);
    await client.ask('SELECT INBOX');
    await client.ask('STORE 3:37 +FLAGS.SILENT (\\Deleted)');
    assert.match(await client.ask(name), /^t OK/m);
    assert.deepEqual(removed, [10, 10, 10, 5]);
    assert.match(await client.ask('SELECT INBOX'), /^\* 5 EXISTS/m);
    client.hangUp();
  });
}

void test('COPY of more than fits copies nothing, however many turns it would take, and fits when there is room', async (t) => {
  const world = await ImapWorld.start();
  t.after(() => world.stop());
  const { address, mailboxId } = await world.newAccount();
  for (let i = 0; i < 60; i++) await world.deliver(mailboxId, 'mail');
  const ref = mailboxes.ref(mailboxId);
  const operator = { principal: { kind: 'operator', id: 'test' } } as const;
  const { usedBytes } = await world.core.query(ref, { kind: 'summary' }, operator);
  const client = new ImapClient(world.port);
  await client.ask(`LOGIN ${address} secret`);
  await client.ask('SELECT INBOX');
  for (const [quotaBytes, answer, copies] of [
    [2 * usedBytes - 1, /^t NO \[OVERQUOTA\]/m, 0],
    [2 * usedBytes, /^t OK \[COPYUID/m, 60],
  ] as const) {
    await world.core.ask(ref, { kind: 'setQuota', quotaBytes }, operator);
    assert.match(await client.ask('COPY 1:* Archive'), answer);
    assert.match(await client.ask('STATUS Archive (MESSAGES)'), new RegExp(`MESSAGES ${copies}\\)`));
  }
  client.hangUp();
});

void test('what adds mails is waited for longer than any takeover lasts: who gives up sends it again, and has it twice', async (t) => {
  const world = await ImapWorld.start();
  t.after(() => world.stop());
  const { address } = await world.newAccount();
  const asked: unknown[] = [];
  const { ask } = LocalCore.prototype;
  t.mock.method(LocalCore.prototype, 'ask', function (this: LocalCore, ...args: Parameters<typeof ask>) {
    const [{ kind: actor }, { kind }, { timeoutMs }] = args;
    if (actor === 'mailbox' && kind !== 'claimRecent') asked.push([kind, timeoutMs]);
    return ask.apply(this, args);
  });
  const client = new ImapClient(world.port);
  await client.ask(`LOGIN ${address} secret`);
  assert.match(await client.ask('APPEND INBOX {4+}\r\nmail'), /^t OK/m);
  // Other servers have such flags, and whoever copies a mailbox here sends them along.
  assert.match(await client.ask('APPEND INBOX (\\Seen \\Forwarded) {4+}\r\nmail'), /^t OK/m);
  await client.ask('SELECT INBOX');
  assert.match(await client.ask('FETCH 2 FLAGS'), /FLAGS \(\\Seen \\Recent\)/);
  for (const line of ['STORE 1 +FLAGS (\\Seen)', 'COPY 1 Archive', 'MOVE 1 Archive']) {
    assert.match(await client.ask(line), /^t OK/m);
  }
  assert.deepEqual(asked, [
    ['append', 120_000],
    ['append', 120_000],
    ['setFlags', 30_000],
    ['copy', 120_000],
    ['move', 120_000],
  ]);
  client.hangUp();
});

void test('mails that were added are not refused because the news of them cannot be had: they come with a later command', async (t) => {
  const world = await ImapWorld.start();
  t.after(() => world.stop());
  const { address, mailboxId } = await world.newAccount();
  await world.deliver(mailboxId, 'mail');
  const client = new ImapClient(world.port);
  await client.ask(`LOGIN ${address} secret`);
  await client.ask('SELECT INBOX');
  let hasDied = false;
  const { ask, query } = LocalCore.prototype;
  t.mock.method(LocalCore.prototype, 'ask', async function (this: LocalCore, ...args: Parameters<typeof ask>) {
    const answer: unknown = await ask.apply(this, args);
    hasDied = true;
    return answer;
  });
  t.mock.method(LocalCore.prototype, 'query', async function (this: LocalCore, ...args: Parameters<typeof query>) {
    if (hasDied) throw tryLater('noLeader', 'its node has died');
    return await query.apply(this, args);
  });
  assert.match(await client.ask('COPY 1 INBOX'), /^t OK \[COPYUID/m);
  hasDied = false;
  assert.match(await client.ask('APPEND INBOX {4+}\r\nmail'), /^t OK \[APPENDUID/m);
  hasDied = false;
  assert.match(await client.ask('NOOP'), /^\* 3 EXISTS/m);
  client.hangUp();
});

void test('news of very many messages wait for a client that reads slowly', async () => {
  const count = 20_000;
  let [waiting, most, said] = [0, 0, 0];
  const connection = {
    write(text: string): void {
      said++;
      waiting += text.length;
      most = Math.max(most, waiting);
    },
    get isFull(): boolean {
      return waiting > 64 * 1024;
    },
    drained: async (): Promise<boolean> => {
      await Promise.resolve();
      waiting = 0;
      return true;
    },
  } as unknown as Connection;
  const edge = { clock: systemClock } as ImapEdge;
  const session = new ImapSession(connection, {
    edge,
    offersTls: false,
    allowsClearAuth: true,
    forget: () => undefined,
  });
  const flags = Array.from({ length: count }, (_, i) => i + 1);
  const folder = {
    refresh: () => ({ expunged: [], vanished: [], exists: null, flags }),
    flagsAt: () => ['\\Seen'],
    flagLists: () => [],
    isRecent: () => false,
    undecidedRecentUid: null,
    recentCount: 0,
    close: () => undefined,
  } as unknown as SelectedFolder;
  const responses = new FlagResponses(folder, 'lrswt');
  session.selection = {
    folder,
    flags: responses,
    name: 'INBOX',
    isReadOnly: false,
    saved: [],
    reportedRecent: 0,
    rights: 'lrswt',
    rightsReadMs: null,
  };
  await session.sendUpdates({ mayExpunge: true });
  assert.equal(said, count);
  assert.ok(most < 128 * 1024, `${most} characters waited`);
});
