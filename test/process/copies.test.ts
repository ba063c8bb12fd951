/** Copies of a node that run beside it: a rehearsal, a plain restore, and a copied data directory. All peers are mocks. */
// Tier: long
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { untilListed } from '../../drill/harness/process-mailboxes.ts';
import { RingpostNode } from '../../drill/harness/process-node.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { until } from '../../drill/harness/wait.ts';
import { runInProcess } from '../compatibility/surface/command-line.ts';
import { FakeS3 } from '../support/fake-s3.ts';
import { onlyInLongRun } from '../support/long-run.ts';
import { ann, atEnd, nodeFor, ownedBy, tempDir } from '../support/process-place.ts';
import { sendByHttp } from '../compatibility/site.ts';

const waitMsMax = 120_000;
/** Mail from loopback would skip the content filters. */
const remoteClient = 'PROXY TCP4 192.0.2.7 127.0.0.1 40000 25\r\n';
const peers = 'relay callout webhook alert heartbeat acme rspamd clamav registry syslog traces'.split(' ');
const mailOf = (subject: string): string =>
  `From: ${ann}\r\nSubject: ${subject}\r\n\r\n${'Some text.\r\n'.repeat(200)}`;
const attempt = (dataDir: string, line: string) => runInProcess([...line.split(' '), '--data', dataDir]);

async function run(dataDir: string, line: string): Promise<string> {
  const { status, stdout, stderr } = await attempt(dataDir, line);
  equal(status, 0, `${line}: ${stderr}`);
  return stdout.toString();
}

const untilShown = ({ spec }: RingpostNode, line: string, text: string) =>
  until(`"${line}" shows ${text}`, async () => (await run(spec.dataDir, line)).includes(text), waitMsMax, 250);

async function set(node: RingpostNode, settings: Readonly<Record<string, string | null>>): Promise<void> {
  for (const [key, value] of Object.entries(settings)) await node.admin('settings-set', { key, value });
}

async function receive(node: RingpostNode, to: string, subject: string, proxyHeader = ''): Promise<void> {
  const client = new SmtpClient({ port: node.smtpPort });
  client.write(proxyHeader);
  await client.hello();
  await deliver(client, { from: 'bob@example.net', to: [to] }, Buffer.from(mailOf(subject)));
  client.hangUp();
}

/** Starts a node with one message in a bucket. */
async function startOriginal(t: TestContext) {
  const s3 = await FakeS3.start(t);
  const original = await nodeFor(t, { sets: [`dns.servers=127.0.0.1:${await steadyPort()}`] });
  await set(original, {
    'inbound.authentication': 'false',
    'objects.endpoint': s3.endpoint,
    'objects.accessKeyId': 'restored',
    'objects.secretAccessKey': 'secret',
    'objects.minBytes': '1K',
    'objects.after': 'none',
    'objects.grace': '1s',
    'objects.url': 's3://bucket/objects',
  });
  await receive(original, ann, 'first');
  await untilShown(original, 'objects status', '1 object');
  return { s3, original };
}

/** Each mock records that it was contacted, and hangs up. */
async function startMocks(t: TestContext, contacted: Set<string>): Promise<Record<string, string>> {
  const addresses: Record<string, string> = {};
  for (const peer of peers) {
    const server = createServer((socket) => (contacted.add(peer), socket.destroy()));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    atEnd(t, () => void server.close());
    addresses[peer] = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }
  return addresses;
}

/** Backs up a node that uses every mock. The node then keeps running, but its requests can be told from those of a copy. */
async function backUpOriginal(t: TestContext) {
  const contacted = new Set<string>();
  const at = await startMocks(t, contacted);
  const { s3, original } = await startOriginal(t);
  const { dataDir } = original.spec;
  await run(dataDir, `domain add relay.example --relay-to ${at.callout}`);
  await run(dataDir, `webhook add http://${at.webhook}/`);
  await set(original, {
    relay: at.relay!,
    'rspamd.url': `http://${at.rspamd}`,
    'clamav.address': at.clamav!,
    'rspamd.onFailure': 'accept',
    'clamav.onFailure': 'accept',
    'alerts.webhook': `http://${at.alert}/`,
    'alerts.heartbeat': `http://${at.heartbeat}/`,
    'alerts.checkEvery': '200ms',
    'acme.directory': `https://${at.acme}/`,
    'acme.names': 'mail.example.org',
    'acme.enabled': 'true',
    'backup.s3.endpoint': s3.endpoint,
    'backup.s3.accessKey': 'restored',
    'backup.s3.secretKey': 'secret',
    'backup.every': 'none',
    'backup.target': 's3://bucket/backups',
  });
  await run(dataDir, 'backup create');
  await set(original, { 'objects.accessKeyId': 'original', 'alerts.heartbeat': null, 'acme.enabled': null });
  const isBy = (key: string) => (request: FakeS3['requests'][number]) =>
    request.headers.authorization?.includes(`=${key}/`);
  await until('the original uses its new key', () => s3.requests.slice(-8).every(isBy('original')), waitMsMax);
  s3.requests.length = 0;
  contacted.clear();
  const reached = (): string[] => {
    const writes = s3.requests.filter(isBy('restored')).filter(({ method }) => method !== 'GET');
    return [...new Set([...contacted, ...writes.map(({ url = '' }) => url.split('/')[2]!)])].sort();
  };
  return { s3, original, at, reached };
}

/** Restores the backup with the configuration of a production node, and gives the copy work for every peer. */
async function startRestored(t: TestContext, restore: string) {
  const { s3, original, at, reached } = await backUpOriginal(t);
  const directory = tempDir(t);
  const [dataDir, config, credentials] = [join(directory, 'copy'), join(directory, 'config'), join(directory, 's3')];
  const keys = {
    data: original.spec.dataDir,
    'acme.listen': `127.0.0.1:${await steadyPort()}`,
    'mesh.listen': `127.0.0.1:${await steadyPort()}`,
    'sendmail.socket': join(directory, 'sendmail.sock'),
    'sendmail.spool': join(directory, 'spool'),
    'discovery.url': `consul://${at.registry}/ringpost`,
    'log.syslog.url': `tcp://${at.syslog}`,
    'telemetry.otlp.endpoint': `http://${at.traces}`,
  };
  writeFileSync(
    config,
    Object.entries(keys)
      .map(([key, value]) => `${key} = "${value}"\n`)
      .join(''),
  );
  writeFileSync(credentials, 'aws_access_key_id = restored\naws_secret_access_key = secret\n');
  const from = `--from s3://bucket/backups --s3-endpoint ${s3.endpoint} --s3-credentials-file ${credentials}`;
  const printed = await run(dataDir, `${restore} ${from} --config ${config}`);
  ok(printed.includes(`start --config ${config} --data ${dataDir}`), printed);
  const smtpPort = await steadyPort();
  const listener = { address: `127.0.0.1:${smtpPort}`, proxyProtocol: true, trusted: ['127.0.0.1'] };
  const sets = [...original.spec.sets!, `smtp.listen=${JSON.stringify([listener])}`];
  const copy = ownedBy(t, await RingpostNode.start({ dataDir, smtpPort, sets, words: ['start', '--config', config] }));
  await set(copy, { 'backup.every': '1d', 'alerts.queueAge': '1s', 'alerts.fireAfter': '0' });
  await receive(copy, ann, 'second', remoteClient);
  await receive(copy, 'cy@relay.example', 'relayed', remoteClient);
  await sendByHttp(
    { id: 'copy', httpPort: copy.httpPort },
    JSON.parse(await run(dataDir, `token create ${ann} --scope api --json`)).token,
    'outbound',
  );
  await untilShown(copy, 'status', 'QueueOld');
  return { original, copy, dataDir, from, keys, reached };
}

void test('a rehearsal beside its original contacts no peer, also after a restart and on a node that joins it', async (t) => {
  const { original, copy, dataDir, from, keys, reached } = await startRestored(t, 'restore --rehearsal');
  deepEqual(reached(), []);
  await untilListed(copy, ann, 2, waitMsMax);
  const [{ id }] = JSON.parse(await run(dataDir, 'webhook list --json'));
  for (const line of [
    'backup create',
    'backup prune',
    'alerts test',
    `webhook test ${id}`,
    'certificate renew',
    'objects claim',
  ])
    match((await attempt(dataDir, line)).stderr, /\[offInRehearsal\]/, line);
  match(await run(dataDir, 'objects status'), /^Object storage is off in a rehearsal/);
  await run(dataDir, `mailbox restore ${ann}`);
  await copy.stop();
  match((await attempt(dataDir, `backup prune --keep daily=1 ${from}`)).stderr, /\[offInRehearsal\]/);

  ownedBy(t, await copy.restart(copy.spec));
  match(await run(dataDir, 'status'), /^REHEARSAL: /m);
  const { token } = JSON.parse(await run(dataDir, 'token create --json'));
  const joined = `${dataDir}2`;
  const sets = `--set mesh.listen=127.0.0.1:${await steadyPort()} --set discovery.url=${keys['discovery.url']}`;
  await run(joined, `join ${keys['mesh.listen']} --token ${token} --node n2 ${sets}`);
  ownedBy(t, await RingpostNode.start({ ...original.spec, dataDir: joined, words: ['start'] }));
  equal(JSON.parse(await run(joined, 'status --json')).isRehearsal, true);
  equal(JSON.parse(await run(original.spec.dataDir, 'status --json')).isRehearsal, false);
  deepEqual([reached(), existsSync(keys['sendmail.socket']), existsSync(keys['sendmail.spool'])], [[], false, false]);
});

void test('a plain restore contacts every peer, but keeps the objects of its original', onlyInLongRun, async (t) => {
  const { original, copy, dataDir, reached } = await startRestored(t, 'restore');
  for (const peer of [...peers, 'objects', 'backups'])
    await until(`${peer} is contacted`, () => reached().includes(peer), waitMsMax);
  await run(dataDir, 'objects recall');
  await untilShown(copy, 'objects status', ' 0 to be deleted');
  match(await run(original.spec.dataDir, 'objects verify'), /Verified 1 object/);
  match(await run(original.spec.dataDir, 'objects status'), /no problems/);
});

void test(
  'a copied data directory deletes no object, and its original resumes after a claim',
  onlyInLongRun,
  async (t) => {
    const { original: stopped, s3 } = await startOriginal(t);
    const { dataDir } = stopped.spec;
    await stopped.stop();
    cpSync(dataDir, `${dataDir}2`, { recursive: true, preserveTimestamps: true });
    const copy = ownedBy(t, await stopped.restart({ dataDir: `${dataDir}2` }));
    await run(copy.spec.dataDir, 'objects recall');
    await untilShown(copy, 'status --json', 'objectOwnerUnconfirmed');
    const original = ownedBy(t, await RingpostNode.start({ ...stopped.spec, words: ['start'] }));
    for (const node of [original, copy]) await untilShown(node, 'status --json', 'objectStoreShared');
    match((await attempt(copy.spec.dataDir, 'objects claim')).stderr, /\[objectCopyRunning\]/);
    await receive(original, ann, 'second');
    await untilShown(original, 'objects status', '2 objects');
    await copy.stop();

    await until(
      'the claim is accepted',
      async () => (await attempt(dataDir, 'objects claim')).status === 0,
      waitMsMax,
      500,
    );
    match(await run(dataDir, 'objects verify'), /Verified 2 objects/);
    await run(dataDir, 'objects recall');
    await until(
      'the objects are deleted',
      () => [...s3.objects.keys()].every((name) => name.includes('/probe/')),
      waitMsMax,
    );
    match(await run(dataDir, 'objects status'), /no problems/);
  },
);
