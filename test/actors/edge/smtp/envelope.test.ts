/** Malformed and long envelope addresses that Postfix 3.7 accepts, and the well-formed ones that are stored and sent on. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { parsePathArgument } from '../../../../actors/edge/smtp/parameters.ts';
import { routeLimits, RecipientRouter } from '../../../../actors/delivery/routing/recipient-router.ts';
import { expectReply } from '../../../../drill/harness/smtp-answers.ts';
import { submissionListener, SmtpWorld, type WorldOptions } from '../../../support/smtp-edge-world.ts';
import { FakeCore } from '../../../support/smtp-fake-core.ts';

const long = `Bounces+${'c0ffee12'.repeat(100)}-ann=example.org`;

async function start(t: TestContext, options: WorldOptions = {}): Promise<SmtpWorld> {
  const world = await SmtpWorld.start(options);
  t.after(() => world.stop());
  return world;
}

async function send(world: SmtpWorld, commands: readonly string[]): Promise<void> {
  const client = await world.client();
  for (const command of commands) expectReply(await client.ask(Buffer.from(command).toString('latin1')), 235, 250);
  expectReply(await client.ask('DATA'), 354);
  expectReply(await client.ask('Subject: hello\r\n\r\n.'), 250);
  client.hangUp();
}

void test('envelope: a sender is stored and forwarded well-formed', async (t) => {
  const world = await start(t);
  for (const [given, reversePath] of [
    [' raid@remote.example SIZE=5', 'raid@remote.example'],
    ['a@remote.example>', 'a@remote.example'],
    ['<<a@remote.example>>', 'a@remote.example'],
    ['< A@Remote.example >', 'A@Remote.example'],
    ['<"Ann <B>" <a@remote.example>>', 'a@remote.example'],
    ['<a@remote.example(Ann)>', 'a@remote.example'],
    ['<"a@remote.example">', 'a@remote.example'],
    ['<a@remote.example.>', 'a@remote.example'],
    ['<a@bücher.example>', 'a@xn--bcher-kva.example'],
    ['<root@nas.(none)>', 'root@nas'],
    ['<root>', 'root@mx.example'],
    ['<a..b@192.0.2.1>', '"a..b"@[192.0.2.1]'],
    ['<Taro..y.@remote.example>', '"Taro..y."@remote.example'],
    [`<${long}@remote.example>`, `${long}@remote.example`],
    ['<MAILER-DAEMON>', ''],
    ['< >', ''],
    ['<"">', ''],
  ]) {
    await send(world, [`MAIL FROM:${given}`, 'RCPT TO:<sent-on@example.org>']);
    assert.equal(world.core.left.at(-1)?.message.envelope.reversePath, reversePath, given);
    const prefix = Buffer.from(world.core.mails.at(-1)?.recipient.prefix ?? []).toString();
    assert.ok(prefix.startsWith(`Return-Path: <${reversePath}>\r\n`), prefix);
  }
});

void test('envelope: a recipient here is found, and no actor key is too long', async (t) => {
  const world = await start(t);
  const recipients = [
    ' ann@example.org',
    'postmaster',
    '<ann@example.org.>',
    '<ann@example.org>;',
    '<ann+a..b@example.org>',
    `<ann+${long}@example.org>`,
    `<ann-${long}@minus.example>`,
    `<${'x'.repeat(400)}+y@catch.example>`,
  ];
  for (const recipient of recipients) await send(world, ['MAIL FROM:<>', `RCPT TO:${recipient}`]);
  assert.equal(world.bodies.length, recipients.length);
  assert.deepEqual(
    world.core.calls.filter((call) => call.length > 320),
    [],
  );
});

void test('envelope: an account and a forward reach long and oddly dotted addresses', async (t) => {
  const world = await start(t, { listener: submissionListener });
  world.core.alias('far@example.org', `${long}@other.example`);
  const login = `AUTH PLAIN ${Buffer.from('\0ann@example.org\0secret').toString('base64')}`;
  const recipients = ['Taro..y.@remote.example', `${long}@remote.example`, `far+${long}@example.org`, 'bob'];
  await send(world, [login, 'MAIL FROM:ann', ...recipients.map((each) => `RCPT TO:<${each}>`)]);
  assert.deepEqual(
    world.core.left.flatMap((share) => share.recipients.map(({ address, orcpt }) => [address, orcpt])),
    [
      ['"Taro..y."@remote.example', null],
      [`${long}@remote.example`, null],
      [`${long}@other.example`, `rfc822;${`far+${long}`.slice(0, 64)}...@example.org`],
    ],
  );
  assert.equal(world.core.left[0]?.message.envelope.reversePath, 'ann@example.org');
  assert.equal(world.core.bodiesOf('m-bob').length, 1);
});

void test('envelope: a non-ASCII sender is forwarded with SMTPUTF8, also if the client did not ask for it', async (t) => {
  const world = await start(t);
  await send(world, ['MAIL FROM:<jürgen@remote.example>', 'RCPT TO:<sent-on@example.org>']);
  assert.equal(world.core.left[0]?.message.smtpUtf8, true);
});

void test('envelope: a recipient without a domain belongs to the only domain', async () => {
  const core = new FakeCore().domain('example.org').address('ann@example.org', 'm-ann');
  const router = new RecipientRouter(core, routeLimits, { principal: { kind: 'anonymous', id: 'smtp' } }, null);
  assert.deepEqual(await router.routeLocalPart('Ann'), { kind: 'taken', mailboxIds: ['m-ann'], remote: [] });
  core.domain('other.example');
  assert.deepEqual(await router.routeLocalPart('Ann'), { kind: 'refused', why: 'unknownUser' });
});

void test('envelope: an unclosed path of the longest command is refused', () => {
  for (const piece of ['"', '\\', '<', '""a', '"\\', ' ', '(']) {
    assert.equal(parsePathArgument('TO:', `TO:<${piece.repeat(2_000)}`), null, piece);
  }
});
