/** What a node finds at its former address, over real sockets and on a fake clock. `test/process/clones.test.ts` has real nodes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, mkdirSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { connect, createServer } from 'node:net';
import os from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { readCopyMarker, readWhereabouts, writeWhereabouts } from '../../../cluster/identity/whereabouts.ts';
import { TwinGuard } from '../../../cluster/mesh/twin-guard.ts';
import { TwinWatch } from '../../../cluster/node/twin-watch.ts';
import { until as untilTrue } from '../../../drill/harness/wait.ts';
import { dayMs, hourMs } from '../../../runtime/base/durations.ts';
import { LoopClock } from '../../support/fake-clock.ts';
import { atEnd, tempDir } from '../../support/process-place.ts';
import { MeshWorld, n1, n2 } from '../mesh/mesh-world.ts';
import { until } from '../mesh/until.ts';

const marksOf = (nonces) => nonces.map((nonce, at) => ({ number: nonces.length - at, nonce }));
const noncesOfOriginal = ['a'];
const noncesOfCopy = ['x', 'a'];

/** Counts the questions that are under way, by their deadline of ten seconds. */
class QuestionClock extends LoopClock {
  questions = 0;

  override after(delayMs, wake) {
    const cancel = super.after(delayMs, wake);
    if (delayMs !== 10_000) return cancel;
    this.questions++;
    return () => {
      this.questions--;
      cancel();
    };
  }
}

/** All processes of a world share the clock and the identity of n1. */
async function worldOf(t) {
  const mesh = new MeshWorld(t);
  const authority = await mesh.authority();
  const world = { mesh, authority, clock: new QuestionClock(), identity: await authority.identityOf(n1) };

  const processOf = async (nonces, { path = tempDir(t), askListener, isEarlier = false, ...options } = {}) => {
    const { clock, identity } = world;
    const marks = marksOf(nonces);
    const seen = { fatal: [], bootRecords: 0 };
    const twins = new TwinGuard({
      clock,
      transport: { listen() {} },
      marks: () => marks,
      peers: () => [],
      met: (...meeting) => watch.met(...meeting),
    });
    const node = await mesh.node(n1, { identity, marks, ...(isEarlier ? {} : { twins: () => twins }), ...options });
    const watch = new TwinWatch({
      parts: { self: n1, clock, directory: { path }, fatal: ({ code }) => seen.fatal.push(code) },
      log: { debug() {}, warn() {}, error() {} },
      marks: { incarnation: marks.length, current: () => marks[0] },
      identity: () => ({ key: identity.keyPem, nodes: [] }),
      address: () => options.advertise ?? node.address,
      listeners: options.listeners ?? [],
      askListener,
      mesh: () => ({ transport: node.transport, twins }),
      markAgain: async () => void seen.bootRecords++,
    });
    atEnd(t, () => watch.stop());
    const problems = () => watch.problems().map(({ code }) => code);
    return Object.assign(seen, { ...node, path, watch, problems, marker: () => readCopyMarker(path, marks) });
  };

  /** A directory that ran last on another machine. */
  const movedFrom = async (site, options = {}) => {
    const path = tempDir(t);
    await writeWhereabouts(path, {
      site: { address: '', listener: '', machine: 'old', ...site },
      moved: null,
      former: [],
    });
    return await processOf(noncesOfCopy, { path, ...options });
  };

  /** Lets the next check begin, and waits until it has ended. */
  const askAgain = async ({ watch, fatal }) => {
    const { mock } = t.mock.method(watch, 'isCopy');
    world.clock.advance(2_000);
    assert.equal(world.clock.questions, 1);
    await until(() => world.clock.questions === 0 && fatal.length === mock.callCount(), 'the check has ended');
  };
  return Object.assign(world, { processOf, movedFrom, askAgain });
}

async function serverOf(t, onConnection) {
  const sockets = new Set();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined).on('close', () => sockets.delete(socket));
    onConnection(socket.resume());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  atEnd(t, () => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const { port } = server.address();
  return { port, address: `127.0.0.1:${port}`, sockets, close: () => once(server.close(), 'close') };
}

async function closedPort(t) {
  const server = await serverOf(t, () => undefined);
  await server.close();
  return server;
}

void test('a copy that reaches its original is marked, and the original reports it for ten minutes', async (t) => {
  const { processOf, clock } = await worldOf(t);
  const original = await processOf(noncesOfOriginal);
  await original.watch.check();
  const path = tempDir(t);
  cpSync(original.path, path, { recursive: true });
  const copy = await processOf(noncesOfCopy, { path });

  await assert.rejects(copy.watch.check(), { code: 'nodeIsCopy' });
  assert.equal(await copy.marker(), `it answered at ${original.address}`);
  assert.deepEqual([original.problems(), original.bootRecords], [['nodeCopied'], 1]);
  clock.advance(600_000);
  assert.deepEqual(original.problems(), []);
});

void test('an original that gives no verdict still stops a copy at its start', async (t) => {
  const { processOf, movedFrom, authority } = await worldOf(t);
  const earlier = await processOf(noncesOfOriginal, { isEarlier: true });
  const promoted = await movedFrom({ address: earlier.address }, { generation: 2 ** 33 });
  await assert.rejects(promoted.watch.check(), { code: 'nodeIsCopy' });
  assert.deepEqual(
    earlier.transport.refusals().map(({ code }) => code),
    ['selfLink'],
    'a newer generation would stop it',
  );

  const identity = await authority.identityOf(n1, Date.now() - 30 * dayMs, 10);
  const expired = await movedFrom({ address: earlier.address }, { identity });
  await assert.rejects(expired.watch.check(), { code: 'nodeIsCopy' });
});

void test('a node that has moved starts, whatever else holds its former address', async (t) => {
  const { mesh, movedFrom, processOf, authority, askAgain } = await worldOf(t);
  const foreignAuthority = await new MeshWorld(t).authority();
  const notYetValid = await authority.identityOf(n1, Date.now() + 30 * dayMs);
  const cases = [
    ['nothing', await closedPort(t), 'asked again'],
    ['a program that hangs up', await serverOf(t, (socket) => socket.destroy()), 'asked again'],
    ['a certificate that the clock rules out', await mesh.node(n1, { identity: notYetValid }), 'asked again'],
    ['another program', await serverOf(t, (socket) => socket.end('SSH-2.0-other\r\n'))],
    ['another node', await mesh.node(n2), 'forgotten'],
    ['n1 of another cluster', await mesh.node(n1, { authority: foreignAuthority }), 'forgotten'],
    ['the same key in another cluster', await processOf(noncesOfOriginal, { clusterId: 'c2' }), 'forgotten'],
  ];
  for (const [what, { address }, expected] of cases) {
    const moved = await movedFrom({ address });
    await moved.watch.check();
    await askAgain(moved);
    assert.deepEqual([moved.fatal, moved.problems(), await moved.marker()], [[], [], null], what);
    const isForgotten = async () => (await readWhereabouts(moved.path)).former.length === 0;
    if (expected === 'forgotten') await untilTrue(what, isForgotten, 60_000);
    if (expected === 'asked again') assert.equal(await isForgotten(), false, what);
    moved.watch.stop();
  }
});

void test('a copy that starts cut off stops once it reaches its original', async (t) => {
  const { processOf, movedFrom, askAgain, clock } = await worldOf(t);
  const original = await processOf(noncesOfOriginal);
  let isOpen = false;
  const firewall = await serverOf(t, (socket) =>
    isOpen ? socket.pipe(connect(original.place).on('error', () => undefined)).pipe(socket) : socket.destroy(),
  );
  clock.advance(1);
  const copy = await movedFrom({ address: firewall.address });
  await copy.watch.check();
  isOpen = true;
  await askAgain(copy);
  assert.deepEqual(copy.fatal, ['nodeIsCopy']);
  assert.notEqual(await copy.marker(), null);
});

void test('the old machine of a move cannot stop the node, even if the clock is set back', async (t) => {
  const { processOf, movedFrom, askAgain, clock } = await worldOf(t);
  const { address, port } = await closedPort(t);
  const moved = await movedFrom({ address });
  await moved.watch.check();
  moved.watch.stop();
  clock.advance(hourMs);
  await processOf(noncesOfOriginal, { port });
  clock.advance(60_000);

  const restart = async (nonces) => {
    const restarted = await processOf(nonces, { path: moved.path, advertise: moved.address });
    await restarted.watch.check();
    return restarted;
  };
  await moved.transport.close();
  const second = await restart(['y', ...noncesOfCopy]);
  clock.jump(-2 * hourMs);
  clock.advance(35_000);
  await askAgain(second);
  assert.deepEqual([second.fatal, second.problems()], [[], ['nodeCopied']]);
  second.watch.stop();
  assert.equal(await (await restart(['z', 'y', ...noncesOfCopy])).marker(), null);
});

void test('a copy that took the loopback port while the node was down does not mark the node', async (t) => {
  const { processOf } = await worldOf(t);
  const { address, port } = await closedPort(t);
  const first = await processOf(noncesOfOriginal, { advertise: address });
  await first.watch.check();
  await processOf(noncesOfCopy, { port });

  const second = await processOf(['b', 'a'], { path: first.path, advertise: address });
  await second.watch.check();
  assert.equal(await second.marker(), null);
});

void test('a silent program delays a move by ten seconds, and a stop leaves no timer or socket', async (t) => {
  const { movedFrom, clock } = await worldOf(t);
  let greetings = 0;
  const silent = await serverOf(t, (socket) => socket.once('data', () => greetings++));
  const moved = await movedFrom({ address: silent.address });
  const checked = moved.watch.check();
  await until(() => greetings === 1, 'it is asked');
  clock.advance(10_000);
  await checked;

  clock.advance(2_000);
  await until(() => greetings === 2, 'it is asked again');
  moved.watch.stop();
  await until(() => silent.sockets.size === 0, 'the sockets are closed');
  assert.equal(clock.alarms, 0);
});

void test('only a signed answer of a listener counts, and a failed question is none', async (t) => {
  const { processOf, movedFrom, askAgain } = await worldOf(t);
  const original = await processOf(noncesOfOriginal);
  const { address: listener } = await serverOf(t, () => undefined);
  const exchanges = [];
  const askOriginal = async (_place, question) => {
    exchanges.push([question, original.watch.answer(question)]);
    return exchanges[0][1];
  };
  await assert.rejects((await movedFrom({ listener }, { askListener: askOriginal })).watch.check(), {
    code: 'nodeIsCopy',
  });

  const [[question, answer]] = exchanges;
  const [text, signature] = question.split('.');
  for (const forged of ['', '.', text, `${text}.`, `e30.${signature}`, `${text} copy.${answer}`, `${question}x`])
    assert.equal(original.watch.answer(forged), null, forged);

  const echo = async (_place, asked) => asked.split('.')[1];
  for (const askListener of [async () => 'Ok', echo, () => Promise.reject(new Error('no module'))]) {
    const moved = await movedFrom({ listener }, { askListener });
    await moved.watch.check();
    await askAgain(moved);
    assert.deepEqual(moved.fatal, []);
    moved.watch.stop();
  }
});

function mockInterfaces(t, list) {
  const { mock } = t.mock.method(os, 'networkInterfaces', list);
  syncBuiltinESMExports();
  atEnd(t, () => {
    mock.restore();
    syncBuiltinESMExports();
  });
  return mock;
}

void test('a node starts if it can neither read nor write its whereabouts, nor list its interfaces', async (t) => {
  const { processOf } = await worldOf(t);
  const node = await processOf(noncesOfCopy);
  mkdirSync(join(node.path, 'whereabouts.json'));
  const mock = mockInterfaces(t, () => assert.fail('not permitted'));
  await node.watch.check();
  assert.deepEqual([node.watch.move, mock.callCount()], [{ movedMs: null }, 1]);
});

void test('an address that the machine gets after the start is recorded, and is no move', async (t) => {
  const { processOf } = await worldOf(t);
  const node = await processOf(noncesOfOriginal, { listeners: [{ host: '0.0.0.0', port: 25 }] });
  const eth0 = [];
  mockInterfaces(t, () => ({ eth0 }));
  await node.watch.check();
  eth0.push({ address: '192.0.2.1', family: 'IPv4', internal: false });
  await node.watch.noteAddress();
  const { site, moved } = await readWhereabouts(node.path);
  assert.deepEqual([site.listener, moved], ['192.0.2.1:25', null]);
});
