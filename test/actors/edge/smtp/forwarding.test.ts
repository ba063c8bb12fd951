/** Mail from strangers to an address here that leads elsewhere: it leaves in the same commit, as it came. */
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { expectReply } from '../../../../drill/harness/smtp-answers.ts';
import { SmtpWorld } from '../../../support/smtp-edge-world.ts';

let world: SmtpWorld;
const signed: string[] = [];
before(async () => {
  world = await SmtpWorld.start({
    sign: (_core, domain) => {
      signed.push(domain);
      return Promise.resolve('DKIM-Signature: x\r\n');
    },
  });
  world.core.address('away@example.org', { type: 'forward', targets: ['me@remote.example'], keepIn: null });
});
after(() => world.stop());
beforeEach(() => {
  world.core.mails.length = 0;
  world.core.left.length = 0;
  world.core.calls.length = 0;
});

const mail = 'From: list@lists.example\r\nBcc: kept@x\r\nMessage-ID: <1@lists.example>\r\n\r\nhi\r\n';

async function send(...to: string[]): Promise<void> {
  await sendAs('', mail, to);
}

async function sendAs(parameters: string, text: string, to: readonly string[], code = 250): Promise<void> {
  const client = await world.client();
  expectReply(await client.ask(`MAIL FROM:<sender@lists.example>${parameters}`), 250);
  for (const each of to) expectReply(await client.ask(`RCPT TO:<${each}>`), 250);
  expectReply(await client.ask('DATA'), 354);
  client.write(`${text}.\r\n`);
  expectReply(await client.read(), code);
  client.hangUp();
}

/** What left last, as the server of `friend@remote.example` sends it on. */
function sentBack(): string {
  const left = world.core.left.at(-1);
  const text = Buffer.concat([left?.message.prefix ?? new Uint8Array(), left?.body ?? new Uint8Array()]).toString();
  return `Received: from mx.example by remote.example; Tue, 03 Nov 2026 14:03:07 +0000\r\n${text}`;
}

const withId = (id: string): string => mail.replace('1@lists', `${id}@lists`);
const mailboxIds = (): string[] => world.core.mails.map(({ recipient }) => recipient.mailboxId);

const commits = (): string[] => world.core.calls.filter((call) => /^(?:mailbox|spool|delivery-domain):/.test(call));

void test('forward: to elsewhere alone asks the queue of that domain, and nothing else', async () => {
  await send('away@example.org');
  assert.deepEqual(commits(), ['delivery-domain:remote.example']);
  const [left] = world.core.left;
  assert.equal(Buffer.from(left?.body ?? []).toString(), mail);
  assert.equal(left?.message.envelope.reversePath, 'sender@lists.example');
  const prefix = Buffer.from(left?.message.prefix ?? []).toString();
  assert.match(
    prefix,
    /^Received: from client\.example .*by mx\.example with ESMTP id \w{26}\r\n\tfor <away@example\.org>/s,
  );
  assert.deepEqual(
    [left?.recipients[0]?.orcpt, left?.message.dsn, signed],
    ['rfc822;away@example.org', { ret: null, envelopeId: null }, []],
  );
});

void test('forward: what stays and what leaves is one commit', async () => {
  await send('sent-on@example.org', 'bob@example.org');
  assert.equal(commits().length, 1);
  assert.match(commits()[0] ?? '', /^spool:/);
  assert.deepEqual(mailboxIds(), ['m-ann', 'm-bob']);
  assert.doesNotMatch(Buffer.from(world.core.left[0]?.message.prefix ?? []).toString(), /for </);
});

void test('forward: SMTPUTF8 is asked of the next server only by a mail that needs it', async () => {
  const texts = ['Subject: x\r\n\r\n\u00fc\r\n', 'Subject: \u00fc\r\n\r\nx\r\n'];
  for (const text of texts) await sendAs(' SMTPUTF8', text, ['away@example.org']);
  assert.deepEqual(
    world.core.left.map(({ message }) => message.smtpUtf8),
    [false, true],
  );
});

void test('forward: a resend meets its own record', async () => {
  await send('outside@example.org');
  await send('outside@example.org');
  assert.deepEqual([world.core.mails.length, world.core.left.length], [1, 1]);
});

void test('forward: a mail that comes back to a mailbox that has it is taken, and neither doubled nor sent on again', async () => {
  await sendAs('', withId('back'), ['sent-on@example.org', 'bob@example.org']);
  assert.doesNotMatch(sentBack(), /m-ann|sent-on|example\.org/);
  const { returned } = world.edge.stats();
  for (const to of ['sent-on@example.org', 'sent-on+shop@example.org', 'ann@example.org'])
    await sendAs('', sentBack(), [to]);
  assert.deepEqual([mailboxIds(), world.core.left.length], [['m-ann', 'm-bob'], 1]);
  assert.equal(world.edge.stats().returned - returned, 3);
});

void test('forward: a mail that comes back by a list is delivered to whoever lacks it', async () => {
  await sendAs('', withId('list'), ['sent-on@example.org']);
  const [kept, stripped] = [sentBack(), sentBack().replace(/^x-ringpost.*\r\n(?: .*\r\n)*/m, '')];
  assert.notEqual(kept, stripped);
  await sendAs('', kept, ['sent-on@example.org', 'bob@example.org']);
  await sendAs('', stripped, ['bob+news@example.org']);
  assert.deepEqual([mailboxIds(), world.core.left.length], [['m-ann', 'm-bob', 'm-news'], 1]);
});

void test('forward: marks of one mail keep no other out', async () => {
  await sendAs('', withId('seen'), ['sent-on@example.org']);
  await sendAs('', sentBack().replace('<seen@', '<unseen@'), ['ann@example.org']);
  assert.deepEqual(mailboxIds(), ['m-ann', 'm-ann']);
});

void test('forward: a mail that only goes round, and has no mailbox here, is refused and not dropped', async () => {
  await sendAs('', withId('round'), ['away@example.org']);
  await sendAs('', sentBack(), ['away@example.org'], 554);
  await sendAs('', sentBack(), ['away@example.org', 'bob@example.org']);
  assert.deepEqual([mailboxIds(), world.core.left.length], [['m-bob'], 2]);
});
