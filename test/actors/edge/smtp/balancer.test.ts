/** SMTP behind a load balancer that uses version 2 of the PROXY protocol. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatAnswer } from '../../../../drill/harness/smtp-answers.ts';
import { localHeader, proxyHeader } from '../../../support/proxy-headers.ts';
import { SmtpWorld } from '../../../support/smtp-edge-world.ts';

void test('balancer: a drained node admits its clients for the delay, and refuses its checks at once', async (t) => {
  const world = await SmtpWorld.start({ drainDelayMs: 5_000, listener: { proxiesTrusted: ['127.0.1.0/24'] } });
  t.after(() => world.stop());
  const greeting = async (localAddress: string, header: Buffer): Promise<string> => {
    const client = world.connect({ localAddress });
    client.write(header);
    return formatAnswer(await client.read()).slice(0, 3);
  };
  const greetings = async () => ({
    client: await greeting('127.0.1.5', proxyHeader('192.0.2.7')),
    check: await greeting('127.0.1.5', localHeader),
    direct: await greeting('127.0.2.5', Buffer.alloc(0)),
  });
  const open = { client: '220', check: '220', direct: '220' };
  assert.deepEqual(await greetings(), open);
  world.core.publish('closed', true);
  world.clock.advance(4_999);
  assert.deepEqual(await greetings(), { client: '220', check: '421', direct: '421' });
  assert.deepEqual(Object.values(world.edge.stats().connectionsRefused), [1], 'a check is not a refused client');
  // SIGTERM after a drain must not start the delay again.
  world.core.publish('closed', true);
  world.clock.advance(1);
  assert.deepEqual(await greetings(), { client: '421', check: '421', direct: '421' });

  for (const isDrained of [false, true, false]) world.core.publish('closed', isDrained);
  world.clock.advance(5_000);
  assert.deepEqual(await greetings(), open);
});
