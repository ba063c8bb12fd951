/** `httpClient.proxy` is read on the core thread, and must reach the clients in the worker threads. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { atEnd, nodeFor } from '../support/process-place.ts';

void test('a worker sends its requests through the proxy, and reports a refusal without the password', async (t) => {
  const asked: string[] = [];
  const proxy = createServer().on('connect', ({ url, headers }, socket) => {
    asked.push(`${url} ${headers['proxy-authorization']}`);
    socket.on('error', () => socket.destroy()).end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  atEnd(t, async () => void proxy.close());
  const { port } = proxy.address() as AddressInfo;
  const node = await nodeFor(t, { sets: [`httpClient.proxy=http://ann:s3cret@127.0.0.1:${port}`] });
  assert.equal((await node.cli(['set', 'alerts.webhook', 'https://alerts.invalid/hook'])).status, 0);

  const { stdout, stderr } = await node.cli(['alerts', 'test']);
  assert.deepEqual(new Set(asked), new Set([`alerts.invalid:443 Basic ${btoa('ann:s3cret')}`]));
  assert.match(stdout.toString() + stderr, /STATUS_403/);
  assert.doesNotMatch(stdout.toString() + stderr, /s3cret/);
});
