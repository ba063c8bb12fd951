/** The logs of a real node arrive at rsyslog, at Elastic's OTLP receiver, and at fakes of Elasticsearch and Splunk. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Child, nodeProgram } from '../../drill/harness/child.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import type { RingpostNode } from '../../drill/harness/process-node.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { until } from '../../drill/harness/wait.ts';
import type { DestinationReport, DestinationTest } from '../../runtime/observe/shipping/report.ts';
import { FakeElasticsearch, FakeSplunk, httpReceiver, listen } from '../support/log-receivers.ts';
import { ann, atEnd, nodeFor, ownedBy, tempDir } from '../support/process-place.ts';
import { enterOwnNetwork } from './own-network.ts';
import { startRsyslog } from './rsyslog.ts';

// The OTLP receiver has fixed ports.
enterOwnNetwork();

const waitMsMax = 60_000;
const hostname = 'hostname=mx.example.org';

/** The Message-ID has each character that syslog must escape. */
const messageIdOf = (name: string): string => `${name}"a]b\\c@example.net`;

async function send(node: RingpostNode, names: readonly string[]): Promise<void> {
  const client = new SmtpClient({ port: node.smtpPort });
  await client.hello('client.example.net');
  for (const name of names) {
    const mail = `From: bob@example.net\r\nMessage-ID: <${messageIdOf(name)}>\r\nSubject: hi\r\n\r\nprivate words\r\n`;
    assert.equal(
      (await deliver(client, { from: 'bob@example.net', to: [ann] }, Buffer.from(mail))).outcome,
      'accepted',
    );
  }
  client.hangUp();
}

void test(
  'rsyslog parses the logs of a node as RFC 5424, over UDP, TCP and TLS',
  requiresTool('rsyslogd'),
  async (t) => {
    const rsyslog = await startRsyslog(t);
    let node: RingpostNode | undefined;
    for (const [input, keys] of Object.entries(rsyslog.sets)) {
      const sets = [hostname, 'log.level=info', ...keys];
      node = node === undefined ? await nodeFor(t, { sets }) : ownedBy(t, await node.restart({ sets }));
      expectDone(await node.cli(['log-shipping', 'test']), 'log-shipping test');
      await send(node, [input]);
      // The event is still in the buffer, so the stop has to flush it.
      assert.equal((await node.stop()).code, 0);
      const find = () => rsyslog.messages().find((each) => each.input === input && each.msgid === 'accepted');
      await until(`rsyslog has the event over ${input}`, () => find() !== undefined, waitMsMax);
      const { version, priority, hostname: host, app, fields } = find()!;
      assert.deepEqual([version, priority, host, app], ['1', 'mail.info', 'mx.example.org', 'ringpost']);
      assert.deepEqual([fields['node'], fields['from']], ['n1', 'bob@example.net']);
      assert.ok(fields['messageid']?.includes(messageIdOf(input)), JSON.stringify(fields));
      assert.ok(rsyslog.messages().some((each) => each.input === input && each.text === 'log shipping test'));
    }
  },
);

interface OtlpRecord {
  readonly severityNumber: number | string;
  readonly severityText: string;
  readonly traceId?: string;
  readonly attributes: Readonly<Record<string, unknown>>;
}

interface OtlpRequest {
  readonly resourceLogs: { resource: Pick<OtlpRecord, 'attributes'>; scopeLogs: { logRecords: OtlpRecord[] }[] }[];
}

/** Returns a function that lists the records which the receiver has decoded, each with its resource. */
async function startOtlpReceiver(
  t: TestContext,
): Promise<() => (OtlpRecord & { resource: OtlpRecord['attributes'] })[]> {
  const output = join(tempDir(t), 'output');
  const program = fileURLToPath(new URL('cli.js', import.meta.resolve('@elastic/mockotlpserver')));
  const child = new Child(nodeProgram(), [program, '--hostname', '127.0.0.1', '-o', 'logs-json'], output);
  atEnd(t, () => child.kill());
  await child.ready('the OTLP receiver listens', () => child.lastLines.includes('OTLP/gRPC listening'), waitMsMax);
  return () =>
    readFileSync(output, 'utf8')
      .split('\n')
      .slice(0, -1)
      .filter((line) => line.startsWith('{"resourceLogs"'))
      .flatMap((line) => (JSON.parse(line) as OtlpRequest).resourceLogs)
      .flatMap(({ resource, scopeLogs }) =>
        scopeLogs[0]!.logRecords.map((record) => ({ ...record, resource: resource.attributes })),
      );
}

void test('one mail event arrives at OTLP, Elasticsearch and Splunk, with one trace id', async (t) => {
  const otlpRecords = await startOtlpReceiver(t);
  const [search, splunk] = [new FakeElasticsearch('ApiKey secret-key'), new FakeSplunk('secret-token')];
  const sets = [
    ...[hostname, 'log.level=info', 'log.otlp.enabled=true', 'telemetry.otlp.endpoint=http://127.0.0.1:4318'],
    'telemetry.otlp.headers=authorization=secret-header',
    `log.elasticsearch.url=${await httpReceiver(t, search.answer)}`,
    `log.splunk.url=${await httpReceiver(t, splunk.answer)}`,
  ];
  const node = await nodeFor(t, {
    sets,
    environment: { ELASTICSEARCH_API_KEY: 'secret-key', SPLUNK_HEC_TOKEN: 'secret-token' },
  });
  await send(node, ['one']);
  const copies = () => [
    otlpRecords().find(({ attributes }) => attributes['event'] === 'accepted')?.attributes,
    [...search.documents.values()].find(({ ringpost }) => ringpost['event'] === 'accepted')?.ringpost,
    splunk.events.find(({ event }) => event['event'] === 'accepted')?.event,
  ];
  await until('all receivers have the event', () => !copies().includes(undefined), waitMsMax);
  assert.deepEqual(
    copies().map((fields) => fields!['from']),
    Array(3).fill('bob@example.net'),
  );
  const { severityText, traceId, resource } = otlpRecords().find(
    ({ attributes }) => attributes['event'] === 'accepted',
  )!;
  assert.deepEqual(
    [severityText, resource['service.name'], resource['service.instance.id']],
    ['info', 'ringpost', 'n1'],
  );
  assert.match(traceId ?? '', /^[\da-f]{32}$/);
  assert.deepEqual(
    copies()
      .slice(1)
      .map((fields) => fields!['traceId']),
    [traceId, traceId],
  );

  splunk.token = 'rotated';
  const { status, stdout } = await node.cli(['log-shipping', 'test', '--json']);
  const { destinations } = JSON.parse(stdout.toString()) as { destinations: DestinationTest[] };
  assert.deepEqual(
    [status, ...destinations.map(({ error }) => error?.code)],
    [1, undefined, undefined, 'logReceiverDenied'],
  );
  const screen = (await node.cli(['status'])).stdout.toString();
  assert.doesNotMatch(JSON.stringify([node.log, screen, otlpRecords(), splunk.events]), /secret-|private words/);
});

void test('mail keeps flowing past a hung receiver, and the drops are counted', async (t) => {
  const sets = [
    `log.elasticsearch.url=http://127.0.0.1:${await listen(t, createServer())}`,
    'log.shipping.bufferBytesMax=16KB',
    'log.shipping.timeoutMs=120s',
    'log.level=info',
  ];
  const node = await nodeFor(t, { sets });
  await send(
    node,
    Array.from({ length: 200 }, (_, i) => `mail-${i}`),
  );
  const status = async () => (await node.admin<{ logShipping: DestinationReport[]; problems: unknown[] }>('status'))!;
  await until(
    'the drops are counted',
    async () => (await status()).logShipping[0]!.dropped.bufferFull >= 150,
    waitMsMax,
  );
  assert.ok((await status()).logShipping[0]!.queuedBytes <= 16 * 1024);
  assert.match((await node.cli(['status'])).stdout.toString(), /warning: log shipping to elasticsearch dropped/);
  const metrics = await (await fetch(`http://127.0.0.1:${node.httpPort}/metrics`)).text();
  assert.match(metrics, /^ringpost_log_shipping_dropped_total\{destination="elasticsearch".*\} \d{3}/m);
  assert.equal((await node.stop()).code, 0);
  assert.match(node.log, /log records were not shipped before the stop/);
});
