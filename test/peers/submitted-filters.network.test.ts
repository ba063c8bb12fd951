/** A real clamd and a real rspamd check the mail that is submitted to a real node, in each way of sending. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requiresTool } from '../../drill/harness/tools.ts';
import { until } from '../../drill/harness/wait.ts';
import { ann } from '../support/process-place.ts';
import { nodeWithWays, type Way } from '../support/ways-of-sending.ts';
import { ports, startClamd, startRspamd, virusMarker } from './content-filters.ts';
import { enterOwnNetwork } from './own-network.ts';

enterOwnNetwork();

const waitMsMax = 30_000;
const gtube = 'XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X';

void test('content filters for submitted mail', requiresTool('ip', 'clamd', 'rspamd'), async (t) => {
  assert.equal(process.env['RINGPOST_TEST_OWN_NETWORK'], '1', 'this test needs root, for a network namespace');
  const [{ node, admin, sink, ways }, clamd] = await Promise.all([nodeWithWays(t), startClamd(t), startRspamd(t)]);
  let serial = 0;
  const set = async (settings: Readonly<Record<string, string>>): Promise<void> => {
    // Worker threads learn of a change a moment later. One more commit orders the next message after that.
    for (const [key, value] of Object.entries({ ...settings, 'spam.junkScore': String(100 + ++serial) }))
      await admin('settings-set', { key, value });
  };
  const command: Way = async ({ to, subject, text }) => {
    const { stderr } = await node.cli(['send', '--from', ann, '--to', to, '--subject', subject], text);
    if (stderr.length > 0) throw new Error(stderr);
  };
  const send = (way: Way, text: string) => way({ to: 'bob@far.example', subject: `number ${++serial}`, text });
  let passed = 0;
  const delivered = async (way: Way, text: string): Promise<string> => {
    await send(way, text);
    const at = passed++;
    await until('the message is sent', () => sink.mails.length > at, waitMsMax);
    return sink.mails[at]!.wire.toString();
  };
  const { submission, http, jmap } = ways as Record<'submission' | 'http' | 'jmap', Way>;

  await t.test('a filter for inbound mail does not see it', async () => {
    await set({ 'clamav.address': `127.0.0.1:${ports.clamd}` });
    await delivered(submission, virusMarker);
  });

  await set({ 'clamav.scanSubmitted': 'true', 'inbound.enforce': 'false' });
  for (const [name, way] of Object.entries({ ...ways, 'ringpost send': command })) {
    await t.test(`clamd stops a virus in ${name}, and lets clean mail pass`, async () => {
      await assert.rejects(send(way, virusMarker), /contains a virus: Ringpost\.Test/);
      const text = await delivered(way, 'Hello');
      const trace = await admin('trace', { subject: /\bid (\w+)/.exec(text)?.[1] ?? 'bob@far.example', limit: 1 });
      assert.match(JSON.stringify(trace), /clamav clean/);
    });
  }

  for (const [name, key, address] of [
    ['rspamd', 'rspamd.url', `http://127.0.0.1:${ports.rspamd}`],
    ['milter', 'milter.addresses', `inet:${ports.proxy}@127.0.0.1`],
  ] as const) {
    await t.test(`${name} rejects a message, or edits it before it is signed`, async () => {
      await set({ [key]: address, [`${name}.scanSubmitted`]: 'true' });
      await assert.rejects(send(submission, gtube), /550 5\.7\.1/);
      assert.match(await delivered(http, 'Hello'), /^DKIM-Signature:[^]*^X-Facts: 127\.0\.0\.1 localhost ann@/m);
      await set({ [key]: 'none' });
    });
  }

  await t.test('a filter that is down defers or accepts, as configured', async () => {
    clamd.signal('SIGKILL');
    await assert.rejects(send(submission, 'Hello'), /451 4\.7\.1 A content filter is unavailable/);
    await assert.rejects(send(http, 'Hello'), /503 .*deferredByContentFilter/);
    await assert.rejects(send(jmap, 'Hello'), /forbiddenToSend.*A content filter is unavailable/);
    await set({ 'clamav.onFailure': 'accept' });
    await delivered(submission, 'Hello');
    assert.equal(sink.mails.length, passed);
  });
});
