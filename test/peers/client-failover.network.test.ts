/** Three nodes share one name and a certificate from pebble. mbsync is set up from autoconfig, and its node is killed. */
// Tier: long
import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { CheckReport } from '../../actors/admin/doctor/checks.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { until } from '../../drill/harness/wait.ts';
import type { CertificateRow } from '../../runtime/node/certificates-port.ts';
import { startFakeDns } from '../../drill/harness/fake-dns.ts';
import { writeCertificate } from '../support/process-certificate.ts';
import { atEnd, fewShards, tempDir } from '../support/process-place.ts';
import { enterOwnNetwork } from './own-network.ts';
import { startPebble } from './pebble.ts';

enterOwnNetwork();

const [name, autoconfig, user] = ['mail.example.org', 'autoconfig.example.org', 'ann@example.org'];
const addresses = ['127.0.0.11', '127.0.0.12', '127.0.0.13'];
const ports = { acme: 80, https: 443, submissions: 465, imaps: 993 };

async function startWorld(t: TestContext) {
  const directory = tempDir(t);
  const dns = await startFakeDns(new Map([name, autoconfig].map((host) => [`A ${host}`, addresses])));
  atEnd(t, () => dns.stop());
  const setsOf: Record<string, string[]> = {};
  for (const [at, address] of addresses.entries()) {
    dns.zone.set(`A mx${at + 1}.example.org`, [address]);
    const listeners = Object.entries(ports).map(([key, port]) => `${key}.listen=${address}:${port}`);
    setsOf[`n${at + 1}`] = [`hostname=mx${at + 1}.example.org`, ...listeners];
  }
  const tlsFiles = await writeCertificate(join(directory, 'pebble'), 'localhost');
  const sets = [`dns.servers=${dns.address}`, `acme.caFile=${tlsFiles[0]}`];
  const cluster = await startCluster({ nodes: 3, shards: fewShards, directory, proxies: false, sets, setsOf });
  atEnd(t, () => cluster.close());
  const pebble = await startPebble(t, {
    directory,
    tlsFiles,
    dnsServer: dns.address,
    httpPort: ports.acme,
    tlsPort: ports.https,
  });
  const file = (base: string, lines: readonly string[]): string => {
    writeFileSync(join(directory, base), `${lines.join('\n')}\n`);
    return join(directory, base);
  };
  const root = file('root.pem', [pebble.rootPem]);
  const hosts = file(
    'hosts',
    addresses.map((address) => `${address} ${name} ${autoconfig}`),
  );
  /** Runs a client in a mount namespace of its own, in which the names resolve to all nodes. */
  const run = async (...words: string[]): Promise<string> => {
    const script = 'mount --bind "$0" /etc/hosts && RESOLV_MULTI=on exec "$@"';
    return expectDone(
      await runCommand('unshare', ['--mount', 'sh', '-c', script, hosts, ...words]),
      words.join(' '),
    ).toString();
  };
  const get = (url: string): Promise<string> => run('curl', '-sSf', '--noproxy', '*', '--cacert', root, url);
  return { directory, cluster, pebble, root, file, run, get };
}

async function findingsAt(node: ClusterNode): Promise<string[]> {
  const { stdout } = await node.cli(['doctor', '--only', 'clients', '--json']);
  const { checks } = JSON.parse(stdout.toString()) as { checks: CheckReport[] };
  return checks.flatMap(({ findings }) => findings.map(({ code }) => code));
}

async function deliver(node: ClusterNode): Promise<void> {
  const client = new SmtpClient({ port: node.smtpPort });
  await client.hello();
  for (const line of ['MAIL FROM:<bea@example.net>', `RCPT TO:<${user}>`, 'DATA']) await client.ask(line);
  match((await client.ask(`From: <bea@example.net>\r\nSubject: through ${node.id}\r\n\r\nHello.\r\n.`)).text, /^250/);
  await client.quit();
}

const options =
  spawnSync('unshare', ['--net', '--mount', 'true']).status === 0
    ? requiresTool('pebble', 'curl', 'ip', 'mbsync', 'python3')
    : { skip: 'needs the right to create namespaces' };

void test('a client that was set up from autoconfig continues after its node is killed', options, async (t) => {
  const { directory, cluster, pebble, root, file, run, get } = await startWorld(t);
  const n1 = cluster.node('n1');
  await n1.ask(['domain', 'add', 'example.org']);
  const password = 'the password of ann';
  expectDone(await n1.cli(['account', 'add', user, '--password-stdin'], password), 'account add');
  deepEqual(await findingsAt(n1), ['noClientHostname']);
  await n1.ask(['set', 'clients.hostname', name]);
  deepEqual(await findingsAt(n1), Array(3).fill('clientCertificateMissing'));
  await n1.ask(['set', 'acme.directory', pebble.directoryUrl]);
  await n1.ask(['set', 'acme.enabled', 'true']);
  const areIssued = async (): Promise<boolean> => {
    const rows = (await n1.life.admin<CertificateRow[]>('certificate-list', {}, 30_000).catch(() => [])) ?? [];
    return rows.filter(({ state }) => state === 'valid').length === 5 && (await findingsAt(n1)).length === 0;
  };
  await until('all nodes have the certificates', areIssued, 120_000, 250);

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
