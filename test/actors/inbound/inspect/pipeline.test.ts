/** The pipeline around its hooks: disconnects, deadlines, proxies, changed messages and the trace. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withForeignSpamFieldsRenamed } from '../../../../actors/inbound/inspect/foreign-spam-fields.ts';
import type { Hooks, Verdict } from '../../../../actors/inbound/inspect/inspector.ts';
import { commandMsMax, InspectionPipeline } from '../../../../actors/inbound/inspect/pipeline.ts';
import { refusalLimits } from '../../../../actors/inbound/inspect/refusal-recorder.ts';
import { tryLater } from '../../../../runtime/base/errors.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { inboundWorld, rowOf } from './inbound-world.ts';

const reasons = [{ check: 'dmarc', result: 'fail', detail: 'remote.example' }];
const refusal: Verdict = { kind: 'refuse', enhanced: '5.7.1', text: 'not wanted', reasons };
const never = (): Promise<never> => new Promise(() => undefined);
const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const envelope = { reversePath: '', submitter: null, tenant: null, stream: null, tags: [] };
const header = { subject: '', from: '', messageId: null };
const mail = { mailId: 'm', bytes: new Uint8Array(), header, envelope, recipients: [] };

function pipelineOf(all: readonly Hooks[], isEnforced: boolean) {
  const clock = new FakeClock();
  const failures: string[] = [];
  const context = {
    clock,
    inspectors: async () => all.map((hooks) => ({ name: 'test', timeoutMs: 100_000, open: () => hooks })),
    policy: () => ({ isEnforced, junkScore: 5, rejectScore: null }),
    observed: () => undefined,
    failed: (_inspector: string, hook: string) => void failures.push(hook),
  };
  const pipeline = new InspectionPipeline(context, { trace: 't', address: '192.0.2.1', heloName: '', tls: null });
  return { clock, failures, pipeline };
}

void test('pipeline: a disconnect aborts the hook, skips the others, and closes after the outcome', async () => {
  const seen: string[] = [];
  const slow: Hooks = {
    data: (_mail, { signal }) => (signal.addEventListener('abort', () => seen.push('aborted')), never()),
    finished: ({ disposition }) => void seen.push(disposition),
    close: () => void seen.push('closed'),
  };
  const { pipeline, failures } = pipelineOf([slow, { data: () => (seen.push('next'), null) }], false);
  const result = pipeline.data(mail);
  await nextTurn();
  pipeline.close();
  const assessment = await result;
  await nextTurn();
  pipeline.finished(assessment, false);
  await nextTurn();
  assert.deepEqual([assessment.objection?.kind, seen, failures], ['tryLater', ['aborted', 'deferred', 'closed'], []]);
});

void test('pipeline: pipelined recipients do not add up their deadlines', async () => {
  const { pipeline, clock } = pipelineOf([{ rcpt: never }], true);
  const kinds: unknown[] = [];
  for (let i = 0; i < 10; i++) {
    void pipeline.rcpt({ normalised: `r${i}`, mailboxIds: [] }).then(({ objection }) => kinds.push(objection?.kind));
  }
  for (const stepMs of [100_000, commandMsMax - 100_000, 0]) {
    await nextTurn();
    clock.advance(stepMs);
  }
  assert.deepEqual(kinds, Array(10).fill('tryLater'));
});

void test('pipeline: a failed commit is reported as deferred, and a throwing hook does not change a 250', async (t) => {
  const seen: string[] = [];
  const broken = rowOf({ finished: () => assert.fail('broken') });
  const inspectors = [broken, rowOf({ finished: ({ disposition }) => void seen.push(disposition) })];
  const { world, send } = await inboundWorld(t, { inspectors });
  world.core.failures.push(tryLater('noLeader', 'The shard has no leader.'));
  assert.match(await send('192.0.2.1'), /^451/);
  assert.match(await send('192.0.2.1'), /^250/);
  assert.deepEqual(seen, ['deferred', 'accepted']);
});

void test('pipeline: loopback is exempt in every spelling, but a client that its proxy does not name is not', async (t) => {
  const { send, last } = await inboundWorld(t, {}, { 'inbound.authentication': 'false' });
  const clients = [];
  const exempt = ['127.0.0.9', '::1', '::ffff:127.0.0.1', '::ffff:7f00:1', '0:0:0:0:0:0:0:1'];
  for (const address of [...exempt, null, '::ffff:c000:201', '2001:DB8:0::1']) {
    assert.match(await send(address), /^250/);
    clients.push(last().message.inspection?.client);
  }
  assert.deepEqual(clients, [...exempt.map(() => undefined), '0.0.0.0', '192.0.2.1', '2001:db8::1']);
});

void test('pipeline: a changed message counts against the size limit and the memory budget', async (t) => {
  let sizeBytes = 200_000;
  const inspectors = [rowOf({ data: () => ({ kind: 'accept', bytes: new Uint8Array(sizeBytes) }) })];
  const { world, send } = await inboundWorld(t, {
    inspectors,
    limits: { messageBytesMax: 9_000, dataBytesMax: 9_000 },
  });
  assert.match(await send('192.0.2.1'), /^552/);
  sizeBytes = 8_000;
  const commit = Promise.withResolvers<void>();
  world.core.gate = commit.promise;
  const first = send('192.0.2.1');
  while (!world.core.calls.includes('mailbox:m-ann')) await nextTurn();
  const second = send('192.0.2.2');
  assert.ok(world.edge.stats().dataBytes > sizeBytes);
  assert.match(await second, /^452/);
  commit.resolve();
  assert.match(await first, /^250/);
  assert.equal(world.edge.stats().dataBytes, 0);
});

void test('pipeline: foreign spam fields are renamed after the inspectors have seen them', async (t) => {
  let seen = '';
  const inspectors = [rowOf({ data: ({ bytes }) => ((seen = Buffer.from(bytes).toString()), null) })];
  const { world, send } = await inboundWorld(t, { inspectors });
  const padding = 'X-Pad: 0123456789012345678901234567890123456789\r\n'.repeat(6_000);
  await send('192.0.2.1', { header: `x-spam-status : No,\r\n score=-9\r\n${padding}X-Spam-Flag: NO\r\n` });
  assert.match(seen, /^x-spam-status/);
  const expected =
    'X-Original-spam-status : No,\r\n score=-9\r\nX-Original-Spam-Flag: NO\r\nSubject: s\r\n\r\nbody\r\n';
  assert.equal(world.bodies[0]?.replace(padding, ''), expected);
});

void test('pipeline: spam fields in the body, and those of a content filter, keep their names', () => {
  const received = Buffer.from('X-Spam-Flag:NO\r\n\r\nX-Spam-Flag: é\r\n');
  const filtered = Buffer.from('X-Spam-Flag: YES\r\nX-Spam-Flag: NO\r\n\r\nX-Spam-Flag: é\r\n');
  const expected = 'X-Spam-Flag: YES\r\nX-Original-Spam-Flag: NO\r\n\r\nX-Spam-Flag: é\r\n';
  assert.equal(String(withForeignSpamFieldsRenamed(filtered, received)), expected);
  const headless = Buffer.from('\r\nX-Spam-Flag: NO\r\n');
  assert.equal(withForeignSpamFieldsRenamed(headless, headless), null);
});

void test('trace: without enforcement, the commit says what would have happened', async (t) => {
  const inspectors = [rowOf({ rcpt: () => refusal })];
  const { send, last, state } = await inboundWorld(t, { inspectors }, { 'inbound.enforce': 'false' });
  await send('192.0.2.1');
  assert.deepEqual(last().message.inspection, {
    verdict: 'refuse',
    enforced: false,
    by: 'test',
    score: 0,
    client: '192.0.2.1',
    helo: 'client.example',
    reasons: 'dmarc fail (remote.example)',
  });
  assert.deepEqual(Object.fromEntries(state.counted), { 'checks dmarc fail': 1, 'verdicts would refuse': 1 });
});

void test('trace: a refusal at any stage is recorded under the id in its reply', async (t) => {
  const stages = { connect: 'MAIL', mail: 'MAIL', rcpt: 'RCPT', data: 'DATA' };
  for (const [hook, command] of Object.entries(stages)) {
    const { world, send, actors } = await inboundWorld(t, { inspectors: [rowOf({ [hook]: () => refusal })] });
    const id = /id=(\w+)$/.exec(await send('192.0.2.1'))?.[1];
    world.clock.advance(refusalLimits.batchMs);
    await nextTurn();
    const events = actors['refusal-log'].events.map(({ subject, kind, detail }) => [
      subject,
      kind,
      detail['reasons'] ?? detail['command'],
    ]);
    assert.deepEqual(events, [
      [id, 'checked', 'dmarc fail (remote.example)'],
      [id, 'refused', command],
    ]);
  }
});

void test('trace: a flood of refusals costs one commit of bounded size, and none during an upgrade', async (t) => {
  const { world, connect, actors, state } = await inboundWorld(t, { inspectors: [rowOf({ mail: () => refusal })] });
  const flood = async (address: string): Promise<void> => {
    const client = await connect(address);
    client.write('MAIL FROM:<a@remote.example>\r\n'.repeat(30));
    for (let i = 0; i < 30; i++) await client.read();
  };
  const flush = (): Promise<void> => (world.clock.advance(5_000), nextTurn());
  world.core.features.clear();
  await flood('198.51.100.1');
  await flush();
  assert.deepEqual([state.commits, state.counted.get('refusals_untraced featureOff')], [0, refusalLimits.perClientMax]);
  world.core.features.add('inboundChecks');
  world.clock.advance(refusalLimits.windowMs);
  await Promise.all(Array.from({ length: 20 }, (_, i) => flood(`192.0.2.${i}`)));
  await flush();
  assert.deepEqual([state.commits, actors['refusal-log'].events.length], [1, 2 * refusalLimits.totalMax]);
  assert.equal(state.counted.get('verdicts refuse'), 630);
});
