/** What the clients of the HTTP API and of SMTP learn about suppressed recipients. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { openAsciiContent } from '../../../../actors/delivery/courier/mail-content.ts';
import type { Job } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import { type SmtpEdge, startSmtpEdge } from '../../../../actors/edge/smtp/server.ts';
import { kinds } from '../../../../app/kinds.ts';
import { formatAnswer } from '../../../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../../../drill/harness/smtp-client.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { type ApiWorld, apiWorld } from '../../edge/http/v1/api-world.ts';

const [trap, live] = ['trap@remote.test', 'live@remote.test'];
const bulk = 'X-Ringpost-Stream: bulk\r\n';
const ignore = (): void => undefined;

let world: ApiWorld;
let edge: SmtpEdge;

/** Returns the replies to each RCPT and to the final dot. */
async function overSmtp(to: readonly string[], header = ''): Promise<string> {
  const client = new SmtpClient({ port: edge.addresses[0]!.port });
  await client.hello();
  await client.ask('MAIL FROM:<ann@example.org>');
  const answers = [];
  for (const address of to) answers.push(await client.ask(`RCPT TO:<${address}>`));
  await client.ask('DATA');
  answers.push(await client.ask(`From: ann@example.org\r\n${header}\r\nhi\r\n.`));
  await client.quit();
  return answers.map(formatAnswer).join('\n');
}

void describe('suppression at the edges', () => {
  before(async () => {
    world = await apiWorld({ hasSes: true });
    await world.admin.json(['suppression', 'add', trap]);
    const { core, clock, random } = world.admin.context;
    edge = await startSmtpEdge({
      core,
      clock,
      random,
      tls: null,
      hostname: 'mx.example',
      listeners: [{ host: '127.0.0.1', port: 0, tls: 'none' }],
      trustedNetworks: ['127.0.0.1/32'],
      log: { debug: ignore, info: ignore, warn: ignore, error: ignore },
    });
  });
  after(async () => {
    await edge.stop(0);
    await world.stop();
  });

  void test('the API names suppressed recipients, also in a replay, and keeps no Sent copy of what was not sent', async () => {
    const body = { from: 'ann@example.org', to: [trap], subject: 's', text: 't', saveToSent: true };
    const asked = { auth: await world.token('ann@example.org', 'all'), headers: { 'idempotency-key': 'k' }, body };
    const first = await world.call('POST', '/v1/messages', asked);
    assert.deepEqual([first.status, first.json.suppressed], [202, [{ address: trap, reason: 'manual' }]]);
    assert.deepEqual((await world.call('POST', '/v1/messages', asked)).json, first.json);
    assert.deepEqual(await world.subjects('ann@example.org', 'Sent'), []);
  });

  void test('SMTP names the suppressed recipients of bulk mail, and refuses it if no other is left', async () => {
    assert.match(await overSmtp([trap, live], bulk), /\n250 .* suppressed=1: trap@remote\.test \(manual\)$/);
    assert.match(await overSmtp([trap, trap.toUpperCase()], bulk), /\n550 5\.7\.1 .*trap@remote\.test/);
  });

  void test('personal mail is checked only with suppression.appliesTo=all, at RCPT', async () => {
    assert.match(await overSmtp([trap]), /^250 .*\n250 .*copies=1\/1$/);
    edge.applySettings({ suppressesAll: true });
    assert.match(await overSmtp([trap, live]), /^550 5\.7\.1 .*\n250 .*\n250 /);
  });

  void test('removing an account ends its pause, and a full disk does not prevent that', async () => {
    await world.admin.json(['account', 'add', 'gone@example.org']);
    await world.admin.json(['sender', 'pause', 'gone@example.org']);
    await world.admin.json(['account', 'remove', 'gone@example.org', '--yes']);
    assert.doesNotMatch(JSON.stringify(await world.admin.json(['sender', 'list', '--paused'])), /gone@/);
    assert.ok(kinds.get('senders')!.runsOnFullDisk?.('resume'));
    assert.ok(kinds.get('suppression')!.runsOnFullDisk?.('dropList'));
  });

  void test('a header that is rewritten for a server without SMTPUTF8 keeps its unsubscribe link signed', async () => {
    const bytes = Buffer.from('From: ann@example.org\r\nSubject: Grüße\r\n\r\nhi\r\n');
    const { core: real, clock } = world.admin.context;
    const core = { query: real.query.bind(real), readBody: () => Promise.resolve(bytes) } as unknown as CoreApi;
    const prefix = Buffer.from(
      'DKIM-Signature: v=1; d=example.org; bh=x;\r\nList-Unsubscribe: <https://example.org/>\r\n',
    );
    const job = {
      prefix,
      body: { hash: '', sizeBytes: bytes.length },
      envelope: { submitter: 'ann' },
    } as unknown as Job;
    const content = await openAsciiContent(core, job, 1_024, clock.nowMs());
    const [header] = await Array.fromAsync(content?.pieces() ?? []);
    assert.match(
      Buffer.from(header ?? [])
        .toString()
        .replace(/\s/g, ''),
      /;h=[^;]*:list-unsubscribe;/,
    );
  });
});
