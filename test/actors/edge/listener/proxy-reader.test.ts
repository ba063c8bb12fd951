/** Reading the PROXY header from a socket. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { ProxyReader } from '../../../../actors/edge/listener/proxy-reader.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { proxyHeader } from '../../../support/proxy-headers.ts';

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function world() {
  const clock = new FakeClock();
  const problems: unknown[] = [];
  const reader = new ProxyReader([], clock, { warn: ({ problem }) => void problems.push(problem) });
  const open = () => {
    const stream = new PassThrough();
    return { stream, read: reader.read(stream as unknown as Socket) };
  };
  return { clock, problems, open };
}

void test('PROXY reader: a header may arrive in pieces, and the bytes after it stay in the socket', async () => {
  const { clock, open } = world();
  const { stream, read } = open();
  const header = proxyHeader('192.0.2.7');
  for (const byte of header.subarray(0, -1)) {
    stream.write(Buffer.from([byte]));
    await nextTurn();
  }
  stream.end(Buffer.concat([header.subarray(-1), Buffer.from('EHLO')]));
  assert.deepEqual(await read, { client: '192.0.2.7' });
  assert.equal(await text(stream), 'EHLO');
  assert.equal(clock.alarms, 0);
});

void test('PROXY reader: a missing header closes the socket and warns once a minute, but not for a TCP check', async () => {
  const { clock, problems, open } = world();
  const [check, first, second, silent] = [open(), open(), open(), open()];
  check.stream.end();
  assert.equal(await check.read, null);
  assert.equal(problems.length, 0);
  for (const { stream, read } of [first, second]) {
    stream.write('EHLO');
    assert.equal(await read, null);
    assert.ok(stream.destroyed);
  }
  clock.advance(60_000);
  assert.equal(await silent.read, null);
  open();
  clock.advance(10_000);
  assert.deepEqual(problems, [
    'the connection does not start with a PROXY header',
    'no complete PROXY header arrived in time',
  ]);
});
