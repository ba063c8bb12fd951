/** The inspection pipeline in SMTP sessions: its stages, enforcement, spam scores, changed messages and broken inspectors. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test, type TestContext } from 'node:test';
import type { Hooks, Verdict } from '../../../../actors/inbound/inspect/inspector.ts';
import { SmtpWorld, type WorldOptions } from '../../../support/smtp-edge-world.ts';

const message = 'Subject: checked\r\n\r\nbody\r\n';
const refusal: Verdict = { kind: 'refuse', enhanced: '5.7.1', text: 'not wanted' };
const scoring = (score: number): Verdict => ({ kind: 'accept', reasons: [{ check: 'test', result: 'hit', score }] });

async function start(t: TestContext, all: readonly Hooks[], settings = {}, options: WorldOptions = {}) {
  const inspectors = all.map((hooks, i) => ({
    isOn: () => true,
    load: async () => ({ name: `test${i}`, timeoutMs: 50, open: () => hooks }),
  }));
  const world = await SmtpWorld.start({ inspectors, ...options });
  for (const [key, value] of Object.entries({ 'inbound.enforce': 'true', ...settings })) {
    world.core.settings[key] = { value, isDefault: false };
  }
  t.after(() => world.stop());
  return world;
}

const send = async (world: SmtpWorld) => (await world.send(`${message}.\r\n`)).text;
const prefixOf = (world: SmtpWorld) => Buffer.from(world.core.mails[0]?.recipient.prefix ?? []).toString();

void test('inspect: hooks run in the order of the commands, and see earlier findings', async (t) => {
  const seen: unknown[] = [];
  const closed = Promise.withResolvers<void>();
  const hooks: Hooks = {
    connect: async () => ({ kind: 'accept', findings: { clientName: 'mx.remote.example' } }),
    mail: ({ reversePath }, { findings }) => (seen.push(reversePath, findings.clientName), null),
    rcpt: ({ normalised, mailboxIds }) => (seen.push(normalised, mailboxIds), null),
    data: ({ bytes, header }) => (seen.push(Buffer.from(bytes).toString(), header.subject), null),
    finished: ({ disposition }) => void seen.push(disposition),
    close: closed.resolve,
  };
  const world = await start(t, [hooks]);
  const client = await world.inData();
  client.write(`${message}.\r\n`);
  await client.read();
  await client.quit();
  await closed.promise;
  const expected = ['sender@remote.example', 'mx.remote.example', 'ann@example.org', ['m-ann'], message, 'checked'];
  assert.deepEqual(seen, [...expected, 'accepted']);
});

void test('inspect: an objection at connect is the reply to MAIL, and 421 closes the connection', async (t) => {
  const refused = await (await start(t, [{ connect: () => refusal }])).client();
  assert.match((await refused.ask('MAIL FROM:<a@remote.example>')).text, /^550 5\.7\.1 not wanted id=\w+$/);
  assert.match((await refused.ask('RCPT TO:<ann@example.org>')).text, /^503/);
  const busy: Verdict = { kind: 'tryLater', enhanced: '4.7.0', text: 'slow down', closes: true };
  const closed = await (await start(t, [{ connect: () => busy }])).client();
  assert.match((await closed.ask('MAIL FROM:<a@remote.example>')).text, /^421 4\.7\.0 slow down id=/);
  await closed.over();
});

void test('inspect: an objection at RCPT applies to that recipient only, also when pipelined', async (t) => {
  const rcpt: Hooks['rcpt'] = async ({ normalised }) => (normalised === 'bob@example.org' ? refusal : null);
  const world = await start(t, [{ rcpt }]);
  const client = await world.client();
  client.write('MAIL FROM:<a@remote.example>\r\nRCPT TO:<bob@example.org>\r\nRCPT TO:<ann@example.org>\r\nDATA\r\n');
  const codes = [];
  for (let i = 0; i < 4; i++) codes.push((await client.read()).text.slice(0, 3));
  assert.deepEqual(codes, ['250', '550', '250', '354']);
  assert.match((await client.ask(`${message}.`)).text, /^250/);
  assert.deepEqual(
    world.core.mails.map(({ recipient }) => recipient.mailboxId),
    ['m-ann'],
  );
});

void test('inspect: the first objection decides, and nothing is stored', async (t) => {
  const world = await start(t, [{ data: () => refusal }, { data: () => assert.fail('must not run') }]);
  assert.match(await send(world), /^550 5\.7\.1 not wanted id=/);
  assert.deepEqual([world.core.mails, world.complaints], [[], []]);
});

void test('inspect: header fields go above the Received field', async (t) => {
  const world = await start(t, [{ data: () => ({ kind: 'accept', headerLines: ['X-One: 1;\r\n\tfolded'] }) }]);
  await send(world);
  assert.match(
    prefixOf(world),
    /^Return-Path: .*\r\nDelivered-To: .*\r\nX-One: 1;\r\n\tfolded\r\nX-Spam-Status: No, .*\r\nReceived: /,
  );
});

void test('inspect: scores of all stages add up to Junk, and then to a refusal', async (t) => {
  const hooks = [{ connect: () => scoring(2), data: () => scoring(3) }];
  const world = await start(t, hooks);
  await send(world);
  assert.equal(world.core.mails[0]?.recipient.folder, 'Junk');
  assert.match(prefixOf(world), /X-Spam-Status: Yes, score=5\.0 required=5\.0\r\n\ttests=TEST_HIT=2\.0,\r\n/);
  assert.match(await send(await start(t, hooks, { 'spam.rejectScore': '5' })), /^550 5\.7\.1/);
});

void test('inspect: a score does not affect a mailbox that wants the message, but a junk verdict does', async (t) => {
  const wanted: Hooks = { data: () => ({ kind: 'accept', wantedBy: ['m-ann'] }) };
  for (const [verdict, folder] of [
    [scoring(50), 'INBOX'],
    [{ kind: 'junk' }, 'Junk'],
  ] as const) {
    const world = await start(t, [wanted, { data: () => verdict }], { 'spam.rejectScore': '10' });
    await send(world);
    assert.equal(world.core.mails[0]?.recipient.folder, folder);
  }
});

void test('inspect: a personal score sends only the copy of its mailbox to Junk', async (t) => {
  for (const [mailboxId, folder] of [
    ['m-ann', 'Junk'],
    ['m-bob', 'INBOX'],
  ] as const) {
    const findings = { personalScores: [{ mailboxId, points: 3 }] };
    const world = await start(t, [{ data: () => ({ ...scoring(2), findings }) }]);
    await send(world);
    assert.equal(world.core.mails[0]?.recipient.folder, folder);
  }
});

void test('inspect: without enforcement a message is only annotated', async (t) => {
  const hooks = [{ connect: () => refusal, rcpt: () => refusal, data: () => scoring(9) }, { data: () => refusal }];
  const world = await start(t, hooks, { 'inbound.enforce': 'false' });
  assert.match(await send(world), /^250/);
  assert.equal(world.core.mails[0]?.recipient.folder, 'INBOX');
  assert.match(prefixOf(world), /X-Spam-Status: Yes/);
});

void test('inspect: a changed message is stored under its own hash, and its resend is recognised', async (t) => {
  let runs = 0;
  const change: Hooks = {
    data: ({ bytes }) => ({ kind: 'accept', bytes: Buffer.concat([bytes, Buffer.from(`${++runs}\r\n`)]) }),
  };
  const world = await start(t, [change]);
  for (let i = 0; i < 2; i++) await world.send(`Message-ID: <a@remote.example>\r\n${message}.\r\n`);
  assert.deepEqual(world.bodies, [`Message-ID: <a@remote.example>\r\n${message}1\r\n`]);
  assert.equal(world.core.mails[0]?.message.body.hash, hash('sha256', world.bodies[0]!, 'base64url'));
});

void test('inspect: an inspector that throws or misses its deadline lets nothing through', async (t) => {
  const broken = await start(t, [{ data: () => Promise.reject(new Error('no connection to the scanner')) }]);
  assert.match(await send(broken), /^451 4\.3\.0/);
  assert.match(broken.complaints.join(), /no connection to the scanner/);
  let signal: AbortSignal | undefined;
  const silent = await start(t, [{ data: (_mail, step) => ((signal = step.signal), new Promise(() => undefined)) }]);
  assert.match(await silent.passing(send(silent)), /^451 4\.3\.0/);
  assert.deepEqual([signal?.aborted, silent.core.mails, broken.core.mails], [true, [], []]);
});

void test('inspect: a malformed header field defers the message', async (t) => {
  for (const line of ['no colon', 'X: a\r\nY: b', 'X: a\r\n \r\n b', ' X: y', `X: ${'y'.repeat(1000)}`, 'Ü: x']) {
    const world = await start(t, [{ data: () => ({ kind: 'accept', headerLines: [line] }) }]);
    assert.match(await send(world), /^451/, line);
  }
});

void test('inspect: a trusted network is not inspected', async (t) => {
  const world = await start(t, [{ connect: () => refusal }], {}, { trustedNetworks: ['127.0.0.0/8'] });
  assert.match(await send(world), /^250/);
});
