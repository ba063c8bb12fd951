/** APPEND and MULTIAPPEND: what is stored, and how FETCH serves it. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { mailboxes } from '../../../../actors/user-data/mailbox/protocol.ts';
import { refused } from '../../../../runtime/base/errors.ts';
import { LocalCore } from '../../../../runtime/threads/local-core.ts';
import type { ImapClient } from '../../../support/imap-client.ts';
import { ImapWorld } from '../../../support/imap-world.ts';
import { smallNodeWithUpload } from '../../../support/small-node.ts';

const literal = (text: string): string => `{${text.length}+}\r\n${text}`;
const mail = (subject: string): string => literal(`Subject: ${subject}\r\n\r\nText.\r\n`);

async function assertEmpty(client: ImapClient): Promise<void> {
  assert.match(await client.ask('STATUS INBOX (MESSAGES UIDNEXT)'), /^\* STATUS "INBOX" \(MESSAGES 0 UIDNEXT 1\)/);
}

void suite('APPEND', () => {
  let world: ImapWorld;
  before(async () => {
    world = await ImapWorld.start({ limits: { messageBytesMax: 400_000, uploadBytesMax: 2_000_000 } });
  });
  after(() => world.stop());

  /** A session that has selected INBOX with this one message. */
  async function appended(message: string, mark = ''): Promise<ImapClient> {
    const client = await world.client();
    assert.match(await client.ask(`APPEND INBOX ${mark}${literal(message)}`), /^t OK/);
    await client.ask('SELECT INBOX');
    return client;
  }

  void test('bare LF is served as CRLF, with the matching size; a bare CR stays', async () => {
    const client = await appended('Subject: a\n\none\r\ntwo\rthree\n');
    const said = await client.ask('FETCH 1 (RFC822.SIZE BODY.PEEK[])');
    assert.ok(said.includes('RFC822.SIZE 30 BODY[] {30}\r\nSubject: a\r\n\r\none\r\ntwo\rthree\r\n)'), said);
  });

  void test('a binary part is stored as base64, and BINARY returns its bytes', async () => {
    const content = 'a\0b\nc\r';
    const part = `Content-Type: image/png\nContent-Transfer-Encoding: binary\n\n${content}x`;
    const client = await appended(
      `Content-Type: multipart/mixed; boundary=b\n\n--b\n\nText\n--b\n${part}\n--b--\n`,
      '~',
    );
    const said = await client.ask('FETCH 1 (BINARY.PEEK[2] BODY.PEEK[1] BODY)');
    assert.ok(said.includes(`BINARY[2] ~{7}\r\n${content}x BODY[1] {4}\r\nText`), said);
    assert.match(said, /"base64"/i);
  });

  for (const padding of [0, 300_000]) {
    void test(`NUL reaches the client only through BINARY, after ${padding} bytes`, async () => {
      const client = await appended(`Subject: a\0b\r\n\r\n${'x'.repeat(padding)}before\0after\r\n`);
      const said = await client.ask('FETCH 1 (BODY.PEEK[] BODY.PEEK[HEADER.FIELDS (Subject)] ENVELOPE)');
      assert.ok(said.includes('before\x80after') && !said.includes('\0'));
      assert.ok((await client.ask('FETCH 1 BINARY.PEEK[1]')).includes('before\0after'));
    });
  }

  void test('BINARY reads a long part again instead of holding it, and serves every range', async (t) => {
    const content = `${Array.from({ length: 48_000 }, (_, i) => i).join()}\0`;
    const encoded = btoa(content).replaceAll(/.{76}/g, '$&\r\n');
    const client = await appended(`Content-Transfer-Encoding: base64\r\n\r\n${encoded}\r\n`);
    const reads = t.mock.method(LocalCore.prototype, 'readBody');
    assert.ok((await client.ask('FETCH 1 BINARY.SIZE[1]')).includes(` ${content.length})`));
    const readsPerPass = reads.mock.callCount();
    assert.ok((await client.ask('FETCH 1 BINARY.PEEK[1]')).includes(` ~{${content.length}}\r\n${content})`));
    assert.deepEqual([readsPerPass, reads.mock.callCount()], [2, 6]);
    for (const offset of [0, 7, 191_000, 200_000, 300_000]) {
      for (const length of [1, 2_000, 270_000]) {
        const part = content.slice(offset, offset + length);
        const said = await client.ask(`FETCH 1 BINARY.PEEK[1]<${offset}.${length}>`);
        assert.ok(
          said.includes(` ${part.includes('\0') ? '~' : ''}{${part.length}}\r\n${part})`),
          `${offset}.${length}`,
        );
      }
    }
  });

  void test('several messages get their own flags and dates, and one APPENDUID', async () => {
    const client = await world.client();
    assert.match(await client.ask('CAPABILITY'), / MULTIAPPEND /);
    client.write(
      `t APPEND INBOX (\\Seen) ${mail('a')} UTF8 (~${mail('b')}) (Work) "3-Feb-2025 18:28:47 +0000" {4}\r\n`,
    );
    await client.until(/\+ /);
    client.write(`four ${mail('a')}\r\n`);
    assert.match(await client.until(/t /), /^t OK \[APPENDUID \d+ 1:4\]/);
    await client.ask('SELECT INBOX');
    const said = await client.ask('FETCH 1:* (FLAGS INTERNALDATE BODY.PEEK[])');
    assert.match(
      said,
      /1 FETCH \(FLAGS \(\\Seen [^]*Subject: b[^]*3 FETCH \(FLAGS \(Work .* 3-Feb-2025 18:28:47 .*\r\nfour\)/,
    );
  });

  const failures = {
    'is empty': [literal(''), /^t NO /],
    'is too large': [literal('x'.repeat(400_001)), /^t NO \[TOOBIG\]/],
    'is too large with CRLF': [literal('\n'.repeat(200_001)), /^t NO \[TOOBIG\]/],
    'has a bad date': [`"never" ${mail('b')}`, /^t BAD /],
    'has a flag that the mailbox refuses': [`(${'k'.repeat(101)}) ${mail('b')}`, /^t NO \[CANNOT\]/],
    'exceeds the number of messages': [Array.from({ length: 999 }, () => mail('b')).join(' '), /^t NO \[LIMIT\]/],
  } as const;
  for (const [problem, [second, answer]] of Object.entries(failures)) {
    void test(`nothing is stored and no content runs as a command if a later message ${problem}`, async () => {
      const client = await world.client();
      assert.match(await client.ask(`APPEND INBOX ${mail('a')} ${second} ${literal('x LOGOUT\r\n')}`), answer);
      await assertEmpty(client);
    });
  }

  void test('nothing is stored if the messages together exceed the quota', async () => {
    const { address, mailboxId } = await world.newAccount();
    const principal = { kind: 'operator', id: 'test' } as const;
    await world.core.ask(mailboxes.ref(mailboxId), { kind: 'setQuota', quotaBytes: 30 }, { principal });
    const client = await world.client(address);
    assert.match(await client.ask(`APPEND INBOX ${mail('a')} ${mail('b')}`), /^t NO \[OVERQUOTA\]/);
    await assertEmpty(client);
  });

  void test('an older leader takes single messages, and several are refused as unavailable', async (t) => {
    const client = await world.client();
    const { ask } = LocalCore.prototype;
    t.mock.method(LocalCore.prototype, 'ask', function (this: LocalCore, ...args: Parameters<typeof ask>) {
      return args[1].kind === 'appendMany' ? Promise.reject(refused('unknownCommand', '')) : ask.apply(this, args);
    });
    assert.match(await client.ask(`APPEND INBOX ${mail('a')} ${mail('b')}`), /^t NO \[UNAVAILABLE\]/);
    assert.match(await client.ask(`APPEND INBOX ${mail('a')}`), /^t OK \[APPENDUID \d+ 1\]/);
  });

  void test('sloppy commands with a clear meaning are accepted', async () => {
    const client = await appended('Subject: 50%\r\n\r\nText.\r\n');
    const commands = [
      ['SELECT  INBOX ()', /1 EXISTS/],
      ['FETCH  01,  ( UID  RFC822.SIZE ) ', /UID 1 RFC822.SIZE 23/],
      ['FETCH 1 (UID)(CHANGEDSINCE 1)', /MODSEQ/],
      ['FETCH 1 BODY.PEEK[HEADER.FIELDS (Subject  To: "" )]', /\(Subject To: ""\)\] \{16\}/],
      ['FETCH 1 BODY.PEEK[]<16> ()', /<16> \{7\}/],
      ['STORE 1 () +FLAGS( \\Seen )', /\\Seen/],
      ['SEARCH (SEEN)(SUBJECT 50%) ', /SEARCH 1/],
      ['STATUS "INBOX"( MESSAGES )', /MESSAGES 1/],
      ['LIST """I*" ', /"INBOX"/],
      ['ID (name client )', /Ringpost/],
      [`APPEND  INBOX (\\Seen ) ${mail('a')} `, /APPENDUID/],
    ] as const;
    for (const [command, answer] of commands) assert.match(await client.ask(command), answer, command);
  });
});

void test('near the memory limit, a large MULTIAPPEND is deferred until it is alone', async (t) => {
  const world = await ImapWorld.start({ limits: { messageBytesMax: 2_000_000, uploadBytesMax: 8_000_000 } });
  t.after(() => world.stop());
  const other = smallNodeWithUpload(t);
  const client = await world.client();
  const large = literal(`Subject: large\r\n\r\n${`${'x'.repeat(998)}\r\n`.repeat(1_100)}`);
  assert.match(await client.ask(`APPEND INBOX ${large} ${large}`), /NO \[INUSE\]/);
  await assertEmpty(client);
  assert.match(await client.ask(`APPEND INBOX ${mail('small')}`), /APPENDUID/);
  other.giveBack();
  assert.match(await client.ask(`APPEND INBOX ${large} ${large}`), /APPENDUID/);
  assert.ok(other.take(2 ** 20));
});
