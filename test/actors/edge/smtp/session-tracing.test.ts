/** The spans of SMTP transactions that are accepted, refused or abandoned. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Hooks } from '../../../../actors/inbound/inspect/inspector.ts';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import type { SpanRecord } from '../../../../runtime/observe/tracing/span.ts';
import { tracer } from '../../../../runtime/observe/tracing/tracer.ts';
import { SmtpWorld } from '../../../support/smtp-edge-world.ts';

const mail = 'MAIL FROM:<sue@remote.example>';
const toAnn = 'RCPT TO:<ann@example.org>';
const data = ['DATA', 'Subject: confidential\r\n\r\nconfidential\r\n.'];

/** Runs one session, and returns its spans in the order of their end. */
async function spansOf(t: TestContext, lines: readonly string[], hooks: Hooks = {}, ratio = 1) {
  const spans: SpanRecord[] = [];
  const send = async ({ json }: { json: string }) => spans.push(...(JSON.parse(json) as SpanRecord[]));
  tracer.start({ sampling: { ratio, followsParent: true }, clock: systemClock, random: systemRandom, send });
  t.after(() => tracer.stop());
  const closed = Promise.withResolvers<void>();
  const inspector = { name: 'test', open: () => ({ ...hooks, close: closed.resolve }) };
  const world = await SmtpWorld.start({ inspectors: [{ isOn: () => true, load: async () => inspector }] });
  world.core.settings['inbound.enforce'] = { value: 'true', isDefault: false };
  t.after(() => world.stop());
  const client = await world.client();
  for (const line of lines) await client.ask(line);
  await client.quit();
  await closed.promise;
  await tracer.stop();
  assert.doesNotMatch(JSON.stringify(spans), /confidential|ann@|sue@/);
  const roots = spans.filter(({ parentId }) => parentId === null);
  return { spans, roots, summary: spans.map(({ name, error }) => (error === null ? name : `${name}: ${error}`)) };
}

void test('SMTP tracing: each transaction is a trace, and the first one has the checks of the connection', async (t) => {
  const transaction = [mail, toAnn, ...data];
  const hooks: Hooks = { connect: () => null, data: async () => ({ kind: 'junk' }) };
  const { spans, roots, summary } = await spansOf(t, [...transaction, ...transaction], hooks);
  const each = ['route recipient', 'receive data', 'check test', 'dispatch', 'SMTP receive'];
  assert.deepEqual(summary, ['check test', ...each, ...each]);
  assert.notEqual(roots[0]?.traceId, roots[1]?.traceId);
  for (const { traceId, spanId, parentId } of spans) {
    assert.equal(parentId ?? spanId, roots.find((root) => root.traceId === traceId)?.spanId);
  }
  assert.equal(spans[3]?.attributes['ringpost.check.verdict'], 'junk');
  assert.match(String(roots[0]?.attributes['messaging.message.id']), /^\w{26}$/);
});

void test('SMTP tracing: a refusal at any step is the error of the trace, without its text', async (t) => {
  const refuse = () => ({ kind: 'refuse', enhanced: '5.7.1', text: 'confidential' }) as const;
  const atMail = await spansOf(t, [mail], { mail: refuse });
  assert.deepEqual(atMail.summary, ['check test', 'SMTP receive: 550']);
  assert.match(String(atMail.roots[0]?.attributes['ringpost.refusal.id']), /^\w{26}$/);
  const atRcpt = await spansOf(t, [mail, 'RCPT TO:<nobody@example.org>', 'DATA']);
  assert.deepEqual(atRcpt.summary, ['route recipient: 550', 'SMTP receive: 550']);
  const broken = await spansOf(t, [mail, toAnn, ...data], { data: () => Promise.reject(new Error('confidential')) });
  assert.deepEqual(broken.summary.slice(2), ['check test: checkFailed', 'SMTP receive: 451']);
});

void test('SMTP tracing: a transaction without a message is abandoned, and an unsampled one leaves nothing', async (t) => {
  const { roots } = await spansOf(t, [mail, toAnn, 'RSET', mail, mail]);
  assert.deepEqual(
    roots.map(({ error }) => error),
    ['abandoned', 'abandoned'],
  );
  assert.deepEqual((await spansOf(t, [mail, toAnn, ...data], { connect: () => null }, 0)).spans, []);
});
