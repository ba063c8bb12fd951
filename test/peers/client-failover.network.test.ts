/** Three nodes share one name and a certificate from pebble. mbsync is set up from autoconfig, and its node is killed. */
// Tier: long
import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { until } from '../../drill/harness/wait.ts';
import {
  addresses,
  autoconfig,
  findingsAt,
  name,
  password,
  requiresClient,
  startWorld,
  user,
} from './one-name-cluster.ts';
import { enterOwnNetwork } from './own-network.ts';

enterOwnNetwork();

async function deliver(node: ClusterNode): Promise<void> {
  const client = new SmtpClient({ port: node.smtpPort });
  await client.hello();
  for (const line of ['MAIL FROM:<bea@example.net>', `RCPT TO:<${user}>`, 'DATA']) await client.ask(line);
  match((await client.ask(`From: <bea@example.net>\r\nSubject: through ${node.id}\r\n\r\nHello.\r\n.`)).text, /^250/);
  await client.quit();
}

const options = requiresClient('curl', 'mbsync', 'python3');

void test('a client that was set up from autoconfig continues after its node is killed', options, async (t) => {
  const { directory, cluster, root, file, run, get } = await startWorld(t);
  const n1 = cluster.node('n1');

  const xml = await get(`https://${autoconfig}/mail/config-v1.1.xml?emailaddress=${user}`);
  const [, host, port] =
    /type="imap">\s*<hostname>(.*?)<\/hostname>\s*<port>(\d+)<\/port>\s*<socketType>SSL/.exec(xml) ?? [];
  const maildir = join(directory, 'maildir');
  mkdirSync(maildir);
  const rules = file('mbsyncrc', [
    ...['IMAPStore far', `Host ${host}`, `Port ${port}`, `User ${user}`, `Pass "${password}"`],
    ...['SSLType IMAPS', 'SystemCertificates no', `CertificateFile ${root}`, ''],
    ...['MaildirStore near', `Inbox ${maildir}/INBOX`, ''],
    ...['Channel inbox', 'Far :far:', 'Near :near:', 'Create Near', 'SyncState *'],
  ]);
  /** Returns the node that served the client. */
  const sync = async (messages: number): Promise<ClusterNode> => {
    const output = await run('mbsync', '--verbose', '--config', rules, 'inbox');
    equal(readdirSync(join(maildir, 'INBOX/new')).length, messages, output);
    return cluster.nodes[addresses.indexOf(output.match(/127\.0\.0\.\d+/g)!.at(-1)!)]!;
  };
  await deliver(n1);
  const first = await sync(1);
  await first.kill();
  const survivors = cluster.nodes.filter(({ isRunning }) => isRunning);
  const hasFailedOver = async (): Promise<boolean> => {
    const { nodes, shards } = await cluster.status(survivors[1]);
    return nodes.some(({ alive }) => !alive) && shards.served === shards.total;
  };
  await until('the shards have failed over', () => hasFailedOver().catch(() => false), 60_000, 250);
  await deliver(survivors[1]!);
  const second = await sync(2);
  notEqual(second.id, first.id);
  t.diagnostic(`mbsync moved from ${first.id} to ${second.id} under ${host}:${port}`);

  deepEqual(await findingsAt(second), ['clientCertificateUnverified']);
  match((await second.ask<{ url: string }>(['sign-in-link'])).url, /^https:\/\/mail\.example\.org\/console#/);
  const profile = file('profile', [await get(`https://${name}/mail/profile.mobileconfig?emailaddress=${user}`)]);
  const read =
    'import plistlib, sys; print(plistlib.load(open(sys.argv[1], "rb"))["PayloadContent"][0]["IncomingMailServerHostName"])';
  equal(await run('python3', '-c', read, profile), `${name}\n`);
});
