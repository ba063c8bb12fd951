/** Several sessions in one folder: mod-sequences (RFC 7162), keywords and \Recent. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { mailboxes } from '../../../../actors/user-data/mailbox/protocol.ts';
import { LocalCore } from '../../../../runtime/threads/local-core.ts';
import { refused } from '../../../../runtime/base/errors.ts';
import type { ImapClient } from '../../../support/imap-client.ts';
import { ImapWorld } from '../../../support/imap-world.ts';

const lastNumber = (said: string, pattern: RegExp): number => Number([...said.matchAll(pattern)].at(-1)?.[1]);
const highestModSeq = (said: string): number => lastNumber(said, /\[HIGHESTMODSEQ (\d+)\]/g);

async function remove(client: ImapClient, uid: number): Promise<string> {
  await client.ask(`UID STORE ${uid} +FLAGS.SILENT (\\Deleted)`);
  return await client.ask('EXPUNGE');
}

void suite('sessions that share a folder', () => {
  let world: ImapWorld;
  before(async () => {
    world = await ImapWorld.start();
  });
  after(() => world.stop());

  /** Two sessions with nothing selected, and three messages in INBOX. */
  async function twoSessions() {
    const { address, mailboxId } = await world.newAccount();
    for (const subject of ['one', 'two', 'three']) await world.deliver(mailboxId, subject);
    return { address, mailboxId, phone: await world.client(address), desk: await world.client(address) };
  }

  for (const command of ['FETCH 2 (FLAGS MODSEQ)', 'STORE 3 +FLAGS (\\Seen)', 'SEARCH MODSEQ 1']) {
    void test(`a QRESYNC client that disconnects after ${command} learns of the withheld expunge`, async () => {
      const { address, phone, desk } = await twoSessions();
      await phone.ask('ENABLE QRESYNC');
      const validity = lastNumber(await phone.ask('SELECT INBOX'), /UIDVALIDITY (\d+)/g);
      await desk.ask('SELECT INBOX');
      await remove(desk, 1);
      await desk.ask('UID STORE 2 +FLAGS (\\Flagged)');
      const said = await phone.ask(command);
      assert.match(said, /MODSEQ \(\d+\)\)\r\n\* OK \[HIGHESTMODSEQ \d+\].*\r\nt OK/);
      const again = await world.client(address);
      await again.ask('ENABLE QRESYNC');
      const resumed = await again.ask(`SELECT INBOX (QRESYNC (${validity} ${highestModSeq(said)}))`);
      assert.match(resumed, /^\* VANISHED \(EARLIER\) 1\r$/m);
    });
  }

  void test('a removed message keeps the flags and MODSEQ that were last reported', async () => {
    const { phone, desk } = await twoSessions();
    await phone.ask('SELECT INBOX (CONDSTORE)');
    await desk.ask('SELECT INBOX');
    await remove(desk, 1);
    await desk.ask('UID STORE 2 +FLAGS (\\Flagged)');
    const modSeq = lastNumber(await phone.ask('FETCH 2 (FLAGS MODSEQ)'), /MODSEQ \((\d+)/g);
    await remove(desk, 2);
    const said = await phone.ask('FETCH 2 (FLAGS MODSEQ)');
    assert.match(said, /\\Flagged/);
    assert.ok(lastNumber(said, /MODSEQ \((\d+)/g) >= modSeq, said);
  });

  void test('EXPUNGE, UID EXPUNGE and MOVE report the HIGHESTMODSEQ after their removals', async () => {
    const { phone, desk } = await twoSessions();
    await phone.ask('ENABLE QRESYNC');
    await phone.ask('SELECT INBOX');
    await phone.ask('STORE 1:2 +FLAGS (\\Deleted)');
    for (const command of ['UID EXPUNGE 1', 'EXPUNGE', 'MOVE 1 Trash']) {
      const said = await phone.ask(command);
      const stored = lastNumber(await desk.ask('STATUS INBOX (HIGHESTMODSEQ)'), /HIGHESTMODSEQ (\d+)/g);
      assert.match(said, new RegExp(`^t OK \\[HIGHESTMODSEQ ${stored}\\]`, 'm'));
    }
  });

  void test('a conditional silent STORE reports a message that it leaves unchanged; VANISHED needs QRESYNC', async () => {
    const { phone } = await twoSessions();
    await phone.ask('SELECT INBOX');
    assert.match(await phone.ask('STORE 1 (UNCHANGEDSINCE 999) -FLAGS.SILENT (\\Seen)'), /\* 1 FETCH \(UID 1 .*MODSEQ/);
    assert.match(await phone.ask('UID FETCH 1 FLAGS (CHANGEDSINCE 1 VANISHED)'), /^t BAD/m);
  });

  void test('CHANGEDSINCE includes a change that was made through another node', async () => {
    const { mailboxId, phone } = await twoSessions();
    const since = highestModSeq(await phone.ask('SELECT INBOX'));
    const change = { kind: 'setFlags', folderId: 1, uids: [2], mode: 'add', flags: ['\\Seen'] } as const;
    const principal = { kind: 'operator', id: 'test' } as const;
    await world.core.ask(mailboxes.ref(mailboxId), { ...change, unchangedSince: null }, { principal });
    assert.match(await phone.ask(`FETCH 1:* FLAGS (CHANGEDSINCE ${since})`), /\* 2 FETCH .*\\Seen/);
  });

  void test('a keyword is announced once, before the first message that shows it', async () => {
    const { address, phone, desk } = await twoSessions();
    await phone.ask('SELECT INBOX');
    await desk.ask('SELECT INBOX');
    for (const [index, command] of ['NOOP', 'FETCH 1 FLAGS', 'FETCH 1 FAST', 'FETCH 1 (FLAGS BODY[])'].entries()) {
      await desk.ask(`STORE 1 FLAGS (Tag${index})`);
      assert.match(await phone.ask(command), new RegExp(`^\\* FLAGS \\(.* Tag${index}\\)\r\n.*\r\n\\* 1 FETCH`));
      assert.doesNotMatch(await phone.ask('FETCH 1 FLAGS'), /\* FLAGS/);
    }
    assert.match(await (await world.client(address)).ask('EXAMINE INBOX'), /^\* FLAGS \(.*\\Draft Tag3\)/);
  });

  void test('a message is recent in the first read-write IMAP4rev1 session only', async () => {
    const { address, mailboxId, phone, desk } = await twoSessions();
    const modern = await world.client(address);
    await modern.ask('ENABLE IMAP4rev2');
    assert.doesNotMatch((await modern.ask('SELECT INBOX')) + (await modern.ask('FETCH 1 FLAGS')), /recent/i);
    assert.match(await desk.ask('EXAMINE INBOX'), /\* 3 RECENT/);
    assert.match(await phone.ask('STATUS INBOX (RECENT)'), /RECENT 3/);
    assert.match(await phone.ask('SELECT INBOX'), /\* 3 RECENT/);
    assert.match(await desk.ask('SELECT INBOX'), /\* 0 RECENT/);
    await world.deliver(mailboxId, 'four');
    assert.match(await modern.ask('STATUS INBOX (RECENT)'), /RECENT 1/);
    assert.match(await desk.ask('NOOP'), /\* 4 EXISTS\r\n\* 1 RECENT/);
    assert.doesNotMatch(await phone.ask('NOOP'), /RECENT/);
    assert.match(await phone.ask('FETCH 3:4 FLAGS'), /3 FETCH \(FLAGS \(\\Recent\)\)\r\n\* 4 FETCH \(FLAGS \(\)\)/);
  });

  void test('SELECT succeeds without \\Recent when an older node leads the mailbox', async (t) => {
    const { phone } = await twoSessions();
    t.mock.method(LocalCore.prototype, 'ask', () => Promise.reject(refused('unknownCommand', 'unknown')));
    assert.match(await phone.ask('SELECT INBOX'), /\* 3 EXISTS\r\n\* 0 RECENT\r\n[^]*t OK/);
  });
});
