import { equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { steadyOffset, steadyPort } from '../../drill/harness/process-ports.ts';

void test('ports: one that was given is free for a node, and held against other processes that look for one', async () => {
  const port = await steadyPort();
  const node = createServer().listen(port, '127.0.0.1');
  await once(node, 'listening');
  node.close();
  const other = createServer().unref();
  const told = new Promise((resolve) => {
    other.once('listening', resolve);
    other.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code));
  });
  other.listen(port, '127.0.0.2');
  equal(await told, 'EADDRINUSE');
});

void test('ports: many at fixed distances are all out of the way of outgoing connections, and none is given twice', async () => {
  const ports = [1_143, 2_525, 8_025];
  const offsets = [await steadyOffset(ports), await steadyOffset(ports)];
  const given = offsets.flatMap((offset) => ports.map((port) => port + offset));
  equal(new Set(given).size, 6);
  ok(
    given.every((port) => port > 1_024 && port < 32_768),
    given.join(),
  );
});
