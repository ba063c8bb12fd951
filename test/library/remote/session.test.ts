/** The guards and limits of a client's session, over a router that only records its calls. */
import assert from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { ClientSession } from '../../../library/remote/session.ts';
import { noLimits } from '../../../library/remote/token-limits.ts';
import { idleMsMax, lineOf } from '../../../library/remote/wire.ts';
import type { Settle } from '../../../runtime/actor/request.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { notebook } from '../fixtures/notebook.ts';

function openSession(isReading = true, limits = noLimits) {
  const clock = new FakeClock();
  const codes: string[] = [];
  const started: Settle[] = [];
  const socket = new Duplex({
    read: () => undefined,
    write(line: Buffer, _encoding, done) {
      codes.push(JSON.parse(line.toString())[2]?.code);
      if (isReading) done();
    },
  });
  const start = (_request: unknown, settle: Settle) => void started.push(settle);
  const load = { calls: 0, bytes: 0, watches: 0 };
  const session = new ClientSession(
    socket,
    {
      cluster: { router: { ask: start, query: start }, watches: { expectChange: () => () => undefined } },
      kinds: new Map([['notebook', notebook]]),
      log: { warn: () => undefined },
      isStopping: false,
      clock,
      load,
    },
    limits,
  );

  async function send(frames: unknown[][]) {
    socket.push(frames.map(lineOf).join(''));
    await new Promise((resolve) => setImmediate(resolve));
    clock.runSoon();
  }
  return { session, socket, clock, codes, started, load, send };
}

const queries = (length: number) => Array.from({ length }, (_, at) => ['query', at, 'notebook', 'a', 'read', '']);

void test('client session: only the handlers of the application reach the router', async () => {
  const { send, codes, started } = openSession();
  const refusals = [
    ['kindNotListed', 'query', 1, 'cluster', 'cluster', 'map', ''],
    ['kindNotListed', 'watch', 1, 'cluster', 'cluster'],
    ['kindNotListed', 'list', 1, 'cluster', null],
    ['badActorKey', 'list', 1, 'notebook', 7],
    ['handlerMissing', 'query', 1, 'notebook', 'a', 'constructor', ''],
    ['handlerMissing', 'command', 1, 'notebook', 'a', '', ''],
    ['badArgument', 'notice', 1, 'notebook', 'a', 'write', ''],
    ['badActorKey', 'query', 1, 'notebook', '\0', 'read', ''],
    ['badArgument', 'command', 1, 'notebook', 'a', 'write', '', 7, 'caller', 1, 1, 100],
    ['badArgument', 'command', 1, 'notebook', 'a', 'write', '', null, '\0', 1, 1, 100],
    ['frameRefused', 'command', 1, 'notebook', 'a', 'write', '', null, 'caller', 1, 2, 100],
  ];
  await send(refusals.map((row) => row.slice(1)));
  assert.deepEqual(
    codes,
    refusals.map(([code]) => code),
  );
  assert.equal(started.length, 0);
});

void test('client session: a token without the kind reaches it by no request', async () => {
  const { send, codes, load } = openSession(true, { kinds: ['other'], readOnly: false });
  await send([
    ['command', 1, 'notebook', 'a', 'write', '', null, 'caller', 1, 1, 100],
    ['query', 2, 'notebook', 'a', 'read', ''],
    ['watch', 3, 'notebook', 'a'],
    ['list', 4, 'notebook', null],
  ]);
  assert.deepEqual(codes, Array(4).fill('clientNotAllowed'));
  assert.deepEqual(load, { calls: 0, bytes: 0, watches: 0 });
});

void test('client session: calls and watches are limited, and a disconnect releases them', async () => {
  const { session, send, codes, started, load } = openSession();
  await send(queries(1_001));
  await send(Array.from({ length: 10_001 }, (_, at) => ['watch', at, 'notebook', 'a']));
  assert.deepEqual(codes, ['busy']);
  assert.deepEqual(load, { calls: 1_000, bytes: 0, watches: 10_000 });

  session.close();
  for (const settle of started) settle({ ok: true, answer: '' });
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(load, { calls: 0, bytes: 0, watches: 0 });
});

void test('client session: no further call starts while answers are unread', async () => {
  const { send, started, clock, socket } = openSession(false);
  await send(queries(500));
  for (const settle of started) settle({ ok: true, answer: '1'.repeat(10_000) });
  clock.runSoon();
  assert.equal(started.length, 64);
  assert.ok(socket.isPaused());
});

void test('client session: a node that was suspended drops what it then reads', async () => {
  const { send, started, clock, socket } = openSession();
  clock.advance(idleMsMax + 1);
  await send(queries(1));
  assert.equal(started.length, 0);
  assert.ok(socket.destroyed);
});
