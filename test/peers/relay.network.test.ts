/** Relay domains with a real Postfix as the old server. Both listen on free loopback ports, and neither uses DNS. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { answersTcp } from '../../bench/peers/bare.ts';
import { mailboxesMap, mailGid, mailUid, mainCf, masterCf } from '../../bench/peers/postfix-config.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { RingpostNode } from '../../drill/harness/process-node.ts';
import { expectReply, formatAnswer } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { findTool, requiresTool } from '../../drill/harness/tools.ts';
import { until } from '../../drill/harness/wait.ts';
import { atEnd, ownedBy, tempDir } from '../support/process-place.ts';

const waitMsMax = 60_000;
const users = ['ann@example.org', 'old@example.org', 'olga@example.org', 'large@example.org', 'vera@verify.example'];

/**
 * Postfix rejects the unknown users of example.org. Those of verify.example and return.example it sends back to Ringpost, the
 * former after asking Ringpost about them.
 */
async function startPostfix(t: TestContext, ringpostPort: number) {
  const root = tempDir(t);
  const port = await steadyPort();
  for (const name of ['etc', 'queue', 'data', 'mail']) mkdirSync(join(root, name));
  chmodSync(root, 0o755);
  chownSync(join(root, 'data'), Number(execFileSync('id', ['-u', 'postfix'], { encoding: 'utf8' })), 0);
  chownSync(join(root, 'mail'), mailUid, mailGid);
  const back = `smtp:[127.0.0.1]:${ringpostPort}`;
  const settings = [
    'virtual_mailbox_domains = example.org',
    'relay_domains = verify.example, return.example',
    `transport_maps = inline:{vera@verify.example=virtual:, verify.example=${back}, return.example=${back}}`,
    'default_transport = error',
    'smtpd_recipient_restrictions = check_recipient_access inline:{verify.example=reject_unverified_recipient}',
    'unverified_recipient_reject_code = 550',
    'address_verify_poll_delay = 1s',
    'address_verify_poll_count = 10',
    `maillog_file_prefixes = ${root}`,
    `maillog_file = ${root}/log`,
  ];
  writeFileSync(join(root, 'etc/main.cf'), mainCf(root, settings));
  writeFileSync(join(root, 'etc/master.cf'), masterCf(port));
  writeFileSync(join(root, 'etc/mailboxes'), mailboxesMap(users));
  let isRunning = false;
  const control = async (command: 'start' | 'stop'): Promise<void> => {
    if (isRunning === (command === 'start')) return;
    execFileSync(findTool('postfix') ?? 'postfix', ['-c', join(root, 'etc'), command], { stdio: 'ignore' });
    isRunning = !isRunning;
    await until(`Postfix obeys ${command}`, async () => (await answersTcp(port)) === isRunning, waitMsMax);
  };
  atEnd(t, () => control('stop'));
  await control('start');
  const messagesOf = (user: string): string[] => {
    const directory = join(root, 'mail', user, 'new');
    return existsSync(directory)
      ? readdirSync(directory).map((name) => readFileSync(join(directory, name), 'utf8'))
      : [];
  };
  return {
    host: `127.0.0.1:${port}`,
    control,
    messagesOf,
    log: (): string => readFileSync(join(root, 'log'), 'utf8'),
    has: (user: string, count: number) =>
      until(`${user} has ${count}`, () => messagesOf(user).length === count, waitMsMax),
  };
}

const messageOf = (id: string): string =>
  `From: a@remote.example\r\nDate: 1 Jan 2026 12:00 +0000\r\nMessage-ID: <${id}@remote.example>\r\nSubject: ${id}\r\n\r\nHello\r\n`;

/** Returns the codes of the reply to RCPT, or to the message if the recipient was accepted. */
async function send(port: number, to: string, id: string, more = ''): Promise<string> {
  const client = new SmtpClient({ port });
  expectReply(await client.hello(), 250);
  expectReply(await client.ask('MAIL FROM:<a@remote.example>'), 250);
  let reply = formatAnswer(await client.ask(`RCPT TO:<${to}>`));
  if (reply.startsWith('250')) {
    expectReply(await client.ask('DATA'), 354);
    reply = formatAnswer(await client.ask(`${messageOf(id)}${more}.`));
  }
  await client.quit();
  return reply.slice(0, 9);
}

void test('a move in stages from Postfix, with an outage and with loops', requiresTool('postfix'), async (t) => {
  const closedPort = `127.0.0.1:${await steadyPort()}`;
  const sets = [`dns.servers=${closedPort}`];
  let node = ownedBy(
    t,
    await RingpostNode.quickstart('admin@example.net', { dataDir: join(tempDir(t), 'node'), sets }),
  );
  const port = node.smtpPort;
  const postfix = await startPostfix(t, port);
  const run = async (line: string): Promise<any> =>
    JSON.parse(expectDone(await node.cli([...line.split(' '), '--json']), line).toString());
  await run(`set relay ${closedPort}`);
  await run(`domain add example.org --relay-to ${postfix.host} --new-accounts relay`);
  await run('account add ann@example.org');

  await t.test('mail for its users reaches Postfix unchanged, and unknown users are rejected', async () => {
    assert.equal(await send(port, 'old@example.org', 'first'), '250 2.0.0');
    assert.equal(await send(port, 'nobody@example.org', 'unknown'), '550 5.1.1');
    assert.equal(await send(port, '"victim@remote.example"@example.org', 'route'), '550 5.1.1');
    await postfix.has('old', 1);
    const [message = ''] = postfix.messagesOf('old');
    assert.ok(message.startsWith('Return-Path: <a@remote.example>\n'), message);
    assert.ok(message.endsWith(messageOf('first').replaceAll('\r', '')), message);
    assert.doesNotMatch(message, /DKIM-Signature/);
  });

  await t.test('an account gets its mail at Postfix until it is switched', async () => {
    await send(port, 'ann@example.org', 'before');
    await postfix.has('ann', 1);
    await run('account switch ann@example.org --to local');
    await send(port, 'ann@example.org', 'after');
    assert.deepEqual(
      (await run('mailbox list ann@example.org')).map((row: { subject: string }) => row.subject),
      ['after'],
    );
  });

  await t.test('Postfix takes a small message in one chunk, and a large one in several', async () => {
    assert.equal(await send(port, 'large@example.org', 'large', '..\r\n..dot\r\n'.repeat(70_000)), '250 2.0.0');
    await postfix.has('large', 1);
    assert.ok(postfix.messagesOf('large')[0]?.endsWith(`Hello\n${'.\n.dot\n'.repeat(70_000)}`));
    await until('Postfix logs the chunks', () => / bdat=5 /.test(postfix.log()), waitMsMax);
    assert.match(postfix.log(), / bdat=1 /);
    assert.doesNotMatch(postfix.log(), / data=/);
  });

  await t.test('without Postfix and after a crash, known users are accepted and delivered later', async () => {
    await postfix.control('stop');
    await node.kill();
    node = ownedBy(t, await node.restart());
    assert.equal(await send(port, 'old@example.org', 'during'), '250 2.0.0');
    assert.equal(await send(port, 'olga@example.org', 'unverified'), '451 4.4.1');
    await postfix.control('start');
    const isDelivered = async (): Promise<boolean> => {
      await run('queue retry --domain example.org --yes');
      return postfix.messagesOf('old').length === 2;
    };
    await until('the queued message is delivered', isDelivered, waitMsMax);
  });

  await t.test('callouts end when Postfix asks back about its unknown users', async () => {
    await run(`domain add verify.example --relay-to ${postfix.host}`);
    assert.equal((await run('domain show verify.example')).relayStatus.host, 'rejectsUnknown');
    assert.equal(await send(port, 'nobody@verify.example', 'asked'), '550 5.1.1');
    const probes = (): string[] => postfix.log().match(/to=<nobody@verify\.example>.*status=undeliverable/g) ?? [];
    await until('Postfix logs its probe', () => probes().length > 0, waitMsMax);
    assert.equal(probes().length, 1, postfix.log());
    assert.equal(await send(port, 'vera@verify.example', 'verified'), '250 2.0.0');
    await postfix.has('vera', 1);
  });

  await t.test('a message that Postfix returns is rejected in its first round', async () => {
    await run(`domain add return.example --relay-to ${postfix.host}`);
    assert.equal((await run('domain show return.example')).relayStatus.host, 'acceptsAll');
    assert.equal(await send(port, 'nobody@return.example', 'returned'), '250 2.0.0');
    const attempts = (): string[] => postfix.log().match(/to=<nobody@return\.example>.* status=.*/g) ?? [];
    await until('Postfix gives up', () => attempts().some((line) => line.includes('status=bounced')), waitMsMax);
    assert.equal(attempts().length, 1);
    assert.match(attempts()[0] ?? '', /554 5\.4\.6/);
  });
});
