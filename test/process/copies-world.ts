/** A node that uses a mock of every outside system, for the tests of its copies. */
import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import type { TestContext } from 'node:test';
import type { RingpostNode } from '../../drill/harness/process-node.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { until } from '../../drill/harness/wait.ts';
import { runInProcess } from '../compatibility/surface/command-line.ts';
import { FakeS3 } from '../support/fake-s3.ts';
import { ann, atEnd, nodeFor } from '../support/process-place.ts';

export const waitMsMax = 120_000;
/** Mail from loopback would skip the content filters. */
export const remoteClient = 'PROXY TCP4 192.0.2.7 127.0.0.1 40000 25\r\n';
export const peers = 'relay callout webhook alert heartbeat acme rspamd clamav registry syslog traces'.split(' ');
const mailOf = (subject: string): string =>
  `From: ${ann}\r\nSubject: ${subject}\r\n\r\n${'Some text.\r\n'.repeat(200)}`;
export const attempt = (dataDir: string, line: string) => runInProcess([...line.split(' '), '--data', dataDir]);

export async function run(dataDir: string, line: string): Promise<string> {
  const { status, stdout, stderr } = await attempt(dataDir, line);
  equal(status, 0, `${line}: ${stderr}`);
  return stdout.toString();
}

export const untilShown = ({ spec }: RingpostNode, line: string, text: string) =>
  until(`"${line}" shows ${text}`, async () => (await run(spec.dataDir, line)).includes(text), waitMsMax, 250);

export async function set(node: RingpostNode, settings: Readonly<Record<string, string | null>>): Promise<void> {
  for (const [key, value] of Object.entries(settings)) await node.admin('settings-set', { key, value });
}

export async function receive(node: RingpostNode, to: string, subject: string, proxyHeader = ''): Promise<void> {
  const client = new SmtpClient({ port: node.smtpPort });
  client.write(proxyHeader);
  await client.hello();
  await deliver(client, { from: 'bob@example.net', to: [to] }, Buffer.from(mailOf(subject)));
  client.hangUp();
}

/** Starts a node with one message in a bucket. */
export async function startOriginal(t: TestContext, sets: readonly string[] = []) {
  const s3 = await FakeS3.start(t);
  const original = await nodeFor(t, { sets: [...sets, `dns.servers=127.0.0.1:${await steadyPort()}`] });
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
export async function startMocks(t: TestContext, contacted: Set<string>): Promise<Record<string, string>> {
  const addresses: Record<string, string> = {};
  for (const peer of peers) {
    const server = createServer((socket) => (contacted.add(peer), socket.destroy()));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    atEnd(t, () => void server.close());
    addresses[peer] = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }
  return addresses;
}

export async function useMocks(
  original: RingpostNode,
  at: Readonly<Record<string, string>>,
  s3: FakeS3,
): Promise<void> {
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
}
