/** Three real nodes export their traces to an OTLP receiver from Elastic. */
// Tier: long
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test, type TestContext } from 'node:test';
import { deliveryDomains } from '../../actors/delivery/delivery-domain/protocol.ts';
import { ProcessCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { until } from '../../drill/harness/wait.ts';
import { Sink } from '../../drill/sink/sink.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import { shardCountOfNewCluster } from '../../runtime/node/core.ts';
import { startFakeDns } from '../../drill/harness/fake-dns.ts';
import { ann, atEnd, tempDir } from '../support/process-place.ts';
import { type ReceivedSpan, startOtlpReceiver } from './otlp-receiver.ts';
import { enterOwnNetwork } from './own-network.ts';

enterOwnNetwork();

type Trace = readonly ReceivedSpan[];

const stranger = '198.18.0.1';
const content = 'From: sue@sender.example\r\nSubject: confidential subject\r\n\r\nconfidential body\r\n.';
const apiKey = 'confidential-key';

const nodeOf = (span: ReceivedSpan | undefined): unknown => span?.resource['service.instance.id'];
const named = (trace: Trace, name: string): Trace => trace.filter((span) => span.name === name);
const idOf = (reply: string): string => /id=(\w+)/.exec(reply)?.[1] ?? assert.fail(reply);

function orphansOf(trace: Trace): Trace {
  return trace.filter(({ parentSpanId }) => !trace.some(({ spanId }) => spanId === parentSpanId));
}

/** Returns the first reply that is not positive, or that to the end of data. */
async function send(node: ClusterNode, to: string): Promise<string> {
  const client = new SmtpClient({ port: node.smtpPort, localAddress: stranger });
  await client.hello();
  let text = '';
  for (const line of ['MAIL FROM:<sue@sender.example>', `RCPT TO:<${to}>`, 'DATA', content]) {
    ({ text } = await client.ask(line));
    if (/^[45]/.test(text)) break;
  }
  await client.quit();
  return text;
}

async function post(node: ClusterNode, to: string, traceparent: string, password = testPassword): Promise<Response> {
  const authorization = `Basic ${Buffer.from(`${ann}:${password}`).toString('base64')}`;
  return await fetch(`http://127.0.0.1:${node.httpPort}/v1/messages`, {
    method: 'POST',
    headers: { authorization, traceparent, 'content-type': 'application/json' },
    body: JSON.stringify({ from: ann, to: [to], subject: 'confidential subject', text: 'confidential body' }),
  });
}

async function startWorld(t: TestContext) {
  execFileSync('ip', ['address', 'add', `${stranger}/32`, 'dev', 'lo']);
  const rules = [{ at: 'rcpt', match: '^later@', times: 1, reply: '451 4.3.0 confidential reply' }] as const;
  const [dns, receiver, sink] = await Promise.all([
    startFakeDns(),
    startOtlpReceiver(),
    Sink.start({ rules, onMail: () => undefined }),
  ]);
  atEnd(t, () => Promise.all([dns.stop(), receiver.close(), sink.close()]));
  dns.zone.set('TXT sender.example', [`v=spf1 ip4:${stranger} -all`]);
  const environment = {
    OTEL_EXPORTER_OTLP_ENDPOINT: receiver.url,
    OTEL_SERVICE_NAME: 'mail',
    OTEL_RESOURCE_ATTRIBUTES: 'deployment.environment.name=test',
    OTEL_TRACES_SAMPLER_ARG: '0',
    OTEL_EXPORTER_OTLP_TIMEOUT: '3000',
  };
  const cluster = await ProcessCluster.lay({
    nodes: 3,
    directory: tempDir(t),
    proxies: false,
    sets: [
      `dns.servers=${dns.address}`,
      'log.level=info',
      'log.mailEventsToStderr=true',
      `telemetry.otlp.headers=x-api-key=${apiKey}`,
    ],
    // Only n1 samples, so the other nodes must follow its decision.
    setsOf: { n1: ['telemetry.traces.sampleRatio=1'] },
    spec: { environment },
  });
  atEnd(t, () => cluster.close());
  await cluster.form();
  const [n1, n2, n3] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const run = async (line: string) => expectDone(await n1.cli(line.split(' ')), line).toString();
  await Promise.all([
    run('domain add example.org'),
    run(`set relay 127.0.0.1:${sink.port}`),
    run('set queue.retry 1h'),
  ]);
  await addAccount(n1.life, ann);
  const leaders = await cluster.leaders();
  const remote = Array.from({ length: 100 }, (_, i) => `remote${i}.example`).find((domain) => {
    const shard = shardOf(deliveryDomains.kind, domain, shardCountOfNewCluster);
    return leaders.some((row) => row.shard === shard && row.leader === n3.id);
  })!;

  /** Waits until the trace of a span that `isPart` selects has all the named spans. */
  async function traceWith(isPart: (span: ReceivedSpan) => boolean, names: readonly string[]): Promise<Trace> {
    const find = (): Trace => receiver.spans.filter(({ traceId }) => traceId === receiver.spans.find(isPart)?.traceId);
    const isComplete = (trace: Trace): boolean =>
      names.every((name) => named(trace, name).length >= names.filter((each) => each === name).length);
    await until(`a trace with ${names.join(', ')}`, () => isComplete(find()), 60_000, 100);
    return find();
  }
  return { n1, n2, n3, receiver, remote, run, traceWith };
}

type World = Awaited<ReturnType<typeof startWorld>>;

const ofMessage = (id: string) => (span: ReceivedSpan) => span.attributes?.['messaging.message.id'] === id;

async function acrossThreeNodes({ n1, n3, remote, run, traceWith }: World): Promise<void> {
  await run(`address add all@example.org --to ${ann} bob@${remote}`);
  // The spool of each message is on a random shard, so about every third one is committed on n2.
  const ids = [];
  for (let i = 0; i < 40; i++) ids.push(idOf(await send(n1, 'all@example.org')));
  const names = [
    ...['SMTP receive', 'check authentication', 'route recipient', 'receive data', 'dispatch', 'commit spool accept'],
    ...['commit mailbox deliver', 'commit delivery-domain enqueue', 'queue wait', 'SMTP deliver'],
  ];
  const traces = await Promise.all(ids.map((id) => traceWith(ofMessage(id), names)));
  for (const each of traces) {
    const roots = orphansOf(each).map(({ name, parentSpanId }) => [name, parentSpanId || null]);
    assert.deepEqual(roots, [['SMTP receive', null]]);
  }
  const placeOf = (trace: Trace): string =>
    ['SMTP receive', 'commit spool accept', 'SMTP deliver'].map((name) => nodeOf(named(trace, name)[0])).join(' ');
  const at = traces.findIndex((each) => placeOf(each) === 'n1 n2 n3');
  const trace = traces[at] ?? assert.fail(traces.map(placeOf).join(', '));
  const root = named(trace, 'SMTP receive')[0]!;
  assert.equal(root.kind, 'SPAN_KIND_SERVER');
  assert.equal(root.attributes?.['client.address'], stranger);
  assert.deepEqual([root.resource['service.name'], root.resource['deployment.environment.name']], ['mail', 'test']);
  assert.equal(named(trace, 'commit spool accept')[0]?.parentSpanId, named(trace, 'dispatch')[0]?.spanId);
  assert.equal(named(trace, 'SMTP deliver')[0]?.attributes?.['ringpost.outcome'], 'delivered');
  assert.ok((await run(`trace ${ids[at]}`)).includes(root.traceId));
  const line = new RegExp(`^(?=.*"delivered")(?=.*bob@).*"traceId":"${root.traceId}"`, 'm');
  await until('the trace id in the log of the delivery', () => line.test(n3.life.log), 30_000);
}

async function retriedElsewhere({ n2, n3, remote, run, traceWith }: World): Promise<void> {
  const [traceId, parentId] = ['4bf92f3577b34da6a3ce929d0e0e4736', '00f067aa0ba902b7'];
  const response = await post(n2, `later@${remote}`, `00-${traceId}-${parentId}-01`);
  const { id } = (await response.json()) as { id: string };
  await until('the deferral', async () => (await run(`trace ${id}`)).includes('will retry'), 30_000);
  // The node must also export its last spans before it exits.
  assert.equal((await n3.terminate()).code, 0);
  await run(`queue retry --domain ${remote} --yes`);
  const names = ['POST /v1/messages', 'route recipients', 'DKIM sign', 'dispatch', 'SMTP deliver', 'SMTP deliver'];
  const trace = await traceWith((span) => span.traceId === traceId, names);
  const roots = orphansOf(trace).map(({ name, parentSpanId }) => [name, parentSpanId]);
  assert.deepEqual(roots, [['POST /v1/messages', parentId]]);
  const [first, second] = named(trace, 'SMTP deliver');
  assert.deepEqual([nodeOf(first), first?.status], ['n3', { code: 'STATUS_CODE_ERROR', message: 'deferred' }]);
  assert.notEqual(nodeOf(second), 'n3');
  assert.equal(Number(second?.attributes?.['ringpost.attempt']), 2);
}

void test('tracing in a cluster', requiresTool('ip'), async (t) => {
  assert.equal(process.env['RINGPOST_TEST_OWN_NETWORK'], '1', 'this test needs root, for a network namespace');
  const world = await startWorld(t);
  const { n1, n2, receiver, traceWith } = world;
  const unsampledId = idOf(await send(n2, ann));
  const [forced, declined] = ['a'.repeat(32), 'b'.repeat(32)];
  assert.equal((await post(n2, ann, `00-${forced}-${'1'.repeat(16)}-01`, 'wrong')).status, 401);
  assert.equal((await post(n1, ann, `00-${declined}-${'1'.repeat(16)}-00`)).status, 202);
  assert.match(await send(n1, 'nobody@example.org'), /^550/);

  await t.test('a message that enters at n1, commits on n2 and leaves from n3 is one trace', () =>
    acrossThreeNodes(world),
  );

  await t.test('refused mail has a trace with an error', async () => {
    const trace = await traceWith(({ status }) => status?.message === '550', ['SMTP receive', 'route recipient']);
    assert.equal(named(trace, 'SMTP receive')[0]?.status?.code, 'STATUS_CODE_ERROR');
  });

  await t.test('the trace of an HTTP client continues to a retry on another node', () => retriedElsewhere(world));

  await t.test('unsampled messages and unauthenticated requests leave no span, and no span has content', () => {
    const all = JSON.stringify(receiver.spans);
    for (const text of [unsampledId, forced, declined, 'confidential', testPassword, ann])
      assert.ok(!all.includes(text), text);
    const requests = new Set(receiver.requests.map(({ path, headers }) => `${path} ${headers['x-api-key']}`));
    assert.deepEqual([...requests], [`/v1/traces ${apiKey}`]);
  });

  await t.test('without the receiver, mail is accepted, the loss is counted and the node stops', async () => {
    await receiver.close();
    assert.match(await send(n1, ann), /^250/);
    const metrics = async () => (await fetch(`http://127.0.0.1:${n1.httpPort}/metrics`)).text();
    const failed = /^ringpost_trace_spans_total\{.*"failed".*\} [1-9]/m;
    await until('failed spans', async () => failed.test(await metrics()), 60_000, 250);
    assert.match(await send(n1, ann), /^250/);
    assert.equal((await n1.terminate()).code, 0);
    assert.match(n1.life.log, /"reason":"ECONNREFUSED".*cannot export traces/);
    assert.ok(!n1.life.log.includes(apiKey));
  });
});
