/** `copies.durability = regions` on real nodes: what clients and the operator see while one of two regions is lost. */
// Tier: long
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeProgram } from '../../drill/harness/child.ts';
import { ImapClient } from '../../drill/harness/imap-client.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { addAccount, listMailbox, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { programPath } from '../../drill/harness/process-node.ts';
import { formatAnswer } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { until } from '../../drill/harness/wait.ts';
import { ann, atEnd, tempDir } from '../support/process-place.ts';

const waitMsMax = 60_000;

async function send({ smtpPort }: ClusterNode, subject: string): Promise<string> {
  const client = new SmtpClient({ port: smtpPort });
  await client.hello();
  const bytes = Buffer.from(`Subject: ${subject}\r\nMessage-ID: <${subject}@example.net>\r\n\r\nHello\r\n`);
  const { answer } = await deliver(client, { from: 'eve@example.net', to: [ann] }, bytes);
  await client.quit();
  return formatAnswer(answer);
}

async function closedShards({ httpPort }: ClusterNode): Promise<number> {
  const metrics = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  return Number(/^ringpost_shards_without_second_region\S* (\d+)/m.exec(metrics)?.[1]);
}

void test('without a second region, mail is deferred and readable, and a remote operator can lower the level', async (t) => {
  const shards = 256;
  const cluster = await startCluster({
    nodes: 3,
    witness: 'n3',
    directory: tempDir(t),
    proxies: false,
    listeners: ['imap'],
    sets: ['imap.allowClearAuth=true'],
    setsOf: { n1: ['node.region=east'], n2: ['node.region=west'], n3: ['node.region=north'] },
  });
  atEnd(t, () => cluster.close());
  const [east, west] = [cluster.node('n1'), cluster.node('n2')];
  expectDone(await east.cli(['domain', 'add', 'example.org']), 'domain add');
  await addAccount(east.life, ann);
  const api = await east.ask<{ token: string }>(['token', 'create', ann, '--scope', 'api']);
  await east.life.admin('operator-add', { name: 'eve', roles: ['admin'], withoutPassword: true });
  const operator = await east.life.admin<{ token: string }>('operator-token-create', { name: 'eve' });
  expectDone(await east.cli(['set', 'copies.durability', 'regions']), 'set');
  match(await send(east, 'before'), /^250 .*copies=2\/2/);

  await east.kill();
  const isClosed = async (): Promise<boolean> => (await closedShards(west)) === shards;
  await until('all shards refuse changes', isClosed, waitMsMax);
  await west.restart();
  await until('all shards refuse changes after a restart', isClosed, waitMsMax);

  for (const subject of ['deferred', 'before']) match(await send(west, subject), /^451 4\.3\.0 .*two regions/);
  const posted = await fetch(`http://127.0.0.1:${west.httpPort}/v1/messages`, {
    method: 'POST',
    headers: { authorization: `Bearer ${api.token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ from: ann, to: ann, subject: 'posted', text: 'Hello' }),
  });
  deepEqual([posted.status, ((await posted.json()) as { code: string }).code], [503, 'secondRegionMissing']);

  const imap = await ImapClient.logIn(west.portOf('imap'), ann, testPassword);
  atEnd(t, () => imap.close());
  await imap.run('SELECT INBOX');
  const fetched = (await imap.run('FETCH 1 (FLAGS BODY[])')).text();
  match(fetched, /Subject: before/);
  doesNotMatch(fetched, /\\Seen/);

  const { problems } = await west.ask<{ problems: { code: string }[] }>(['cluster', 'status']);
  ok(
    problems.some(({ code }) => code === 'secondRegionMissing'),
    JSON.stringify(problems),
  );

  const target = join(tempDir(t), 'backups');
  expectDone(await west.cli(['backup', 'create', '--to', target, '--key-file', 'none']), 'backup create');

  const environment = { RINGPOST_URL: `http://127.0.0.1:${west.httpPort}`, RINGPOST_TOKEN: operator!.token };
  const words = [programPath, 'set', 'copies.durability', 'majority'];
  expectDone(await runCommand(nodeProgram(), words, '', { environment }), 'remote set');
  match(await send(west, 'after'), /^250 .*copies=1\/2/);
  equal(await closedShards(west), 0);
  deepEqual((await listMailbox(west.life, ann)).map(({ subject }) => subject).sort(), ['after', 'before']);
});
