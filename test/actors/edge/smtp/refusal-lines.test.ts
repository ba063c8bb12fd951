/** The mail events of refused SMTP commands. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { MailEventFields } from '../../../../actors/operations/mail-log/fields.ts';
import { refused } from '../../../../runtime/base/errors.ts';
import { SmtpWorld, type WorldOptions } from '../../../support/smtp-edge-world.ts';

async function start(t: TestContext, options: WorldOptions = {}) {
  const lines: MailEventFields[] = [];
  const world = await SmtpWorld.start({ ...options, mailEvents: ({ fields }) => lines.push(fields) });
  t.after(() => world.stop());
  return { world, lines, summary: () => lines.map(({ phase, from, to, code }) => `${phase} ${from} ${to} ${code}`) };
}

void test('refusal lines: each refused recipient of a pipeline has one line, and accepted commands have none', async (t) => {
  const { world, lines, summary } = await start(t);
  const client = await world.client();
  const recipients = ['nobody@example.org', 'ann@example.org', 'x@else.example'];
  client.write(`MAIL FROM:<a@remote.example>\r\n${recipients.map((to) => `RCPT TO:<${to}>\r\n`).join('')}`);
  for (let i = 0; i < 4; i++) await client.read();
  await client.ask('NONSENSE');
  assert.deepEqual(summary().sort(), [
    'RCPT a@remote.example nobody@example.org 550',
    'RCPT a@remote.example x@else.example 550',
  ]);
  assert.equal(new Set(lines.map(({ mailId }) => mailId)).size, 2);
});

void test('refusal lines: a refused sender is logged once, whatever was pipelined behind it', async (t) => {
  const { world, summary } = await start(t);
  const client = await world.client();
  client.write('MAIL FROM:<a@remote.example> SIZE=99999999999\r\nRCPT TO:<ann@example.org>\r\nDATA\r\n');
  for (let i = 0; i < 3; i++) await client.read();
  assert.deepEqual(summary(), ['MAIL a@remote.example null 552']);
});

void test('refusal lines: no line has a misplaced password, the body, or the text of a Sieve rejection', async (t) => {
  const { world, lines } = await start(t);
  const client = await world.client();
  for (const line of ['hunter2', 'MAIL hunter2', 'MAIL FROM:<a@remote.example>', 'RCPT TO:<hunter2>', 'RSET']) {
    await client.ask(line);
  }
  world.core.failures.push(refused('rejectedByFilter', 'no hunter2'));
  assert.match((await world.send('Subject: hunter2\r\n\r\nhunter2\r\n.\r\n')).text, /no hunter2/);
  assert.deepEqual(
    lines.map(({ phase }) => phase),
    ['MAIL', 'RCPT', 'DATA'],
  );
  assert.deepEqual([lines[2]?.to, lines[2]?.reason], ['ann@example.org', 'rejectedByFilter']);
  assert.doesNotMatch(JSON.stringify(lines), /hunter2/);
});

void test('refusal lines: a refused connection is logged', async (t) => {
  const { world, lines } = await start(t, { limits: { connectionsMax: 1, connectionsPerClientMax: 1 } });
  await world.client();
  await world.connect().read();
  assert.deepEqual(
    lines.map(({ phase, client, isTemporary }) => [phase, client, isTemporary]),
    [['connect', '127.0.0.1', true]],
  );
});
