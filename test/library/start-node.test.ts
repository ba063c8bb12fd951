/** `startNode` with single nodes in this process. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { joinThroughSeeds } from '../../cluster/admin/cli/join-through-seeds.ts';
import { memberOrder } from '../../cluster/admin/endpoints.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { configSchema } from '../../library/config.ts';
import { configSourcesOf } from '../../library/node-options.ts';
import { defineActor, type NodeOptions, readinessOf, startNode } from '../../library/runtime.ts';
import { adminSocketPath } from '../../runtime/admin/admin-socket.ts';
import { stoppableClock } from '../../runtime/base/clock.ts';
import { tryLater } from '../../runtime/base/errors.ts';
import { systemRandom } from '../../runtime/base/random.ts';
import { AdminClient } from '../../runtime/cli/admin-client.ts';
import { formatStoreKey, generateStoreKey } from '../../runtime/store/sealing/store-key.ts';
import { digestsOf, filesWith } from '../support/directory-content.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { atEnd, tempDir } from '../support/process-place.ts';
import { passing } from '../support/smtp-until.ts';
import { notebook } from './fixtures/notebook.ts';

async function start(t: TestContext, options: Omit<NodeOptions, 'kinds'>) {
  const node = await startNode({ kinds: [notebook], log: () => undefined, ...options });
  atEnd(t, () => node.close());
  return { ...node, book: node.actor(notebook, 'book') };
}

void test('bad options are refused before the directory is created', async (t) => {
  const data = join(tempDir(t), 'data');
  const [listen, seed] = [`127.0.0.1:${await steadyPort()}`, `127.0.0.1:${await steadyPort()}`];
  const group = { peers: [listen, seed], secret: 's'.repeat(32) };
  const cases: readonly (readonly [options: object, code: string, message: RegExp])[] = [
    [{ seed }, 'badNodeOption', /unknown option seed.*use seeds/],
    [{ data: undefined }, 'badNodeOption', /data is missing/],
    [{ data: '' }, 'badNodeOption', /data is invalid/],
    [{ kinds: notebook }, 'badNodeOption', /kinds is invalid/],
    [{ log: console }, 'badNodeOption', /log is invalid/],
    [{ listen: 2580 }, 'badNodeOption', /listen is invalid/],
    [{ listen: 'here' }, 'badConfigValue', /option listen/],
    [{ listen: '127.0.0.1:0' }, 'badNodeOption', /fixed port/],
    [{ nodeId: 'First Node' }, 'badConfigValue', /option nodeId/],
    [{ seeds: [undefined] }, 'badConfigValue', /option seeds/],
    [{ listen, seeds: [seed] }, 'badNodeOption', /without token/],
    [{ token: 'x' }, 'badNodeOption', /without listen and seeds/],
    [{ listen, seeds: [seed], token: 'x' }, 'badToken', /token/],
    [{ join: { ...group, peers: [] } }, 'badNodeOption', /join\.peers is \[]/],
    [{ join: { ...group, peers: ['app1'] } }, 'badNodeOption', /join\.peers is .*app1/],
    [{ join: { ...group, peers: [listen, listen], self: listen } }, 'badConfigValue', /twice/],
    [{ join: { ...group, secret: undefined } }, 'badNodeOption', /join\.secret is missing/],
    [{ join: { ...group, secret: 'short' } }, 'badNodeOption', /32 characters/],
    [{ join: { ...group, self: 'app1:2580' } }, 'badNodeOption', /not in join\.peers/],
    [{ join: { ...group, token: 'x' } }, 'badNodeOption', /unknown option join\.token/],
    [{ join: group, token: 'x' }, 'badNodeOption', /both join and token/],
    [{ join: group }, 'badNodeOption', /more than one entry.*set join\.self/],
    [{ join: { ...group, peers: ['app1.invalid:2580'] } }, 'badNodeOption', /no entry.*set join\.self/],
    [{ config: { 'join.peers': [listen] } }, 'badNodeOption', /use the option join/],
    [{ config: { 'join.role': 'witness' } }, 'badNodeOption', /cannot join/],
    [{ config: { 'node.zones': 'a' } }, 'unknownConfigKey', /node\.zone\?/],
    [{ config: { 'copies.count': 5 } }, 'unknownConfigKey', /ringpost set copies\.count/],
    [{ config: { 'smtp.banner': 'a' } }, 'unknownConfigKey', /keys of .*store, .*backup/],
    [{ config: { node: { zone: 'a' } } }, 'badNodeOption', /each key in full/],
    [{ config: { 'mesh.listen': listen } }, 'badNodeOption', /use the option listen/],
    [{ config: { 'store.freeBytesMin': 1n } }, 'badNodeOption', /store\.freeBytesMin/],
    [{ config: { 'store.freeBytesMin': 'much' } }, 'badConfigValue', /store\.freeBytesMin/],
    [{ config: { 'store.keyFile': `${data}.key` } }, 'storeKeyUnreadable', /data\.key/],
  ];
  for (const [options, code, message] of cases) {
    await assert.rejects(start(t, { data, ...options }), { name: 'ActorError', code, message, transient: false });
    assert.equal(existsSync(data), false, String(message));
  }
  await assert.rejects(startNode(undefined as never), { code: 'badNodeOption' });
});

void test('a peer finds its own entry by the name or an address of its machine', (t) => {
  const data = tempDir(t);
  const peers = ['app1.example.org:2581', 'app10.example.org:2582', 'app2:2583'];
  const placeOf = (hostname: string, more: readonly string[] = []): unknown[] => {
    const group = { peers: [...peers, ...more], secret: 's'.repeat(32) };
    const { config } = configSchema.load(configSourcesOf({ kinds: [], data, join: group, config: { hostname } }));
    return [config.node.id, config.mesh.advertise, config.mesh.listen[0]?.port];
  };

  assert.deepEqual(placeOf('app1'), ['app1', 'app1.example.org:2581', 2581]);
  assert.deepEqual(placeOf('app10.example.org'), ['app10', 'app10.example.org:2582', 2582]);
  assert.deepEqual(placeOf('app2.example.org'), ['app2', 'app2:2583', 2583]);
  assert.deepEqual(placeOf('other', ['127.0.0.1:2584']), ['n4', '127.0.0.1:2584', 2584]);
});

void test('close finishes the accepted calls, and the next start has the name and the rows', async (t) => {
  const data = tempDir(t);
  const first = await start(t, { data, nodeId: 'alpha' });
  await assert.rejects(start(t, { data }), { code: 'dataDirectoryInUse' });
  const accepted = first.book.ask('write', 'last');
  const closing = first.close();
  await assert.rejects(first.book.ask('write', 'late'), { code: 'nodeClosed' });
  await Promise.all([accepted, closing, first.close(), first.closed]);

  const before = digestsOf(data);
  await assert.rejects(start(t, { data, nodeId: 'beta' }), { code: 'badNodeOption' });
  assert.deepEqual(digestsOf(data), before);
  const second = await start(t, { data });
  assert.deepEqual([second.nodeId, await second.book.query('read')], ['alpha', ['last']]);
});

void test('a node reports its readiness to the program and to probes, until it is closed', async (t) => {
  const at = `127.0.0.1:${await steadyPort()}`;
  const options = { kinds: [notebook], data: tempDir(t), log: () => undefined, config: { 'metrics.listen': at } };
  const probe = async (path: string): Promise<[number, any]> => {
    const response = await fetch(`http://${at}${path}`);
    return [response.status, await response.json()];
  };
  // A failed start releases the port.
  await assert.rejects(startNode({ ...options, token: 'x' }), { code: 'badNodeOption' });
  const node = await startNode(options);
  atEnd(t, () => node.close());
  const codes = (): string[] => readinessOf(node).reasons.map(({ code }) => code);

  assert.deepEqual(readinessOf(node), { isReady: true, reasons: [] });
  assert.deepEqual(await probe('/readyz'), [200, { status: 'ready' }]);
  assert.throws(() => readinessOf({ ...node }), { name: 'ActorError', code: 'badArgument' });

  await new AdminClient(options.data).call(memberOrder, { order: { kind: 'drain' }, isPlan: false });
  assert.deepEqual(codes(), ['draining']);
  const [status, { reasons }] = await probe('/readyz');
  assert.equal(status, 503);
  assert.match(reasons[0], /^draining: /);
  assert.deepEqual(await probe('/healthz'), [200, { status: 'alive' }]);

  const closing = node.close();
  assert.deepEqual(codes(), ['closing']);
  await closing;
  assert.deepEqual(codes(), ['closed']);
  await assert.rejects(probe('/healthz'));
});

void test('an effect that its closing node refuses runs again, and the default log explains a real failure', async (t) => {
  const printed = t.mock.method(console, 'error', () => undefined);
  const closed = Promise.withResolvers<void>();
  async function run(_input: unknown, { attempt }: { attempt: number }): Promise<void> {
    if (attempt > 1) throw new Error('service down');

    const book = node.actor(notebook, 'book');
    const accepted = book.ask('write', 'prolongs the drain');
    closed.resolve(node.close().then(() => accepted));
    await book.query('read');
  }
  const shop = defineActor({
    name: 'shop',
    effects: { receipt: { run, attemptsMax: 1 } },
    commands: { buy: (turn) => turn.effect('receipt', null) },
    failures: { receipt: (turn, { code }) => turn.put('failure', code) },
    queries: { failure: (view) => view.get<string>('failure') },
  });

  const options = { kinds: [notebook, shop], data: tempDir(t), config: { 'backup.every': '1h' } };
  let node = await startNode(options);
  atEnd(t, () => node.close());
  await node.actor(shop, 'a').ask('buy');
  await closed.promise;

  node = await startNode(options);
  for await (const code of node.actor(shop, 'a').watch('failure')) {
    if (code === undefined) continue;
    assert.equal(code, 'effectFailed');
    break;
  }
  const output = printed.mock.calls.map((call) => String(call.arguments[0])).join('\n');
  assert.match(output, /effect receipt of shop a: .*service down/);
  assert.match(output, /backup\.every is set, but .* without backup\.target/);
});

void test('a start that fails releases the directory and the port', async (t) => {
  const port = await steadyPort();
  const options = { data: join(tempDir(t), 'data'), listen: `127.0.0.1:${port}` };
  const whileTaken = async (code: string): Promise<void> => {
    const other = createServer().listen(port, '127.0.0.1').unref();
    await once(other, 'listening');
    await assert.rejects(start(t, options), { code });
    await once(other.close(), 'close');
  };
  await whileTaken('meshListenFailed');
  assert.equal(existsSync(options.data), false);
  // The socket is the last step of a start.
  mkdirSync(adminSocketPath(options.data), { recursive: true });
  await assert.rejects(start(t, options), /EISDIR/);
  rmSync(adminSocketPath(options.data), { recursive: true });
  await whileTaken('meshListenFailed');
  await (await start(t, options)).book.ask('write', 'served');
});

void test('a broken invariant halts one node of the process, which can start again', async (t) => {
  const [data, keyFile] = [tempDir(t), join(tempDir(t), 'key')];
  writeFileSync(keyFile, formatStoreKey(generateStoreKey(systemRandom, keyFile)));
  const config = { 'store.keyFile': keyFile };
  const reported: unknown[] = [];
  const node = await start(t, { data, config, onFatal: (error) => void reported.push(error) });
  const neighbour = await start(t, { data: tempDir(t) });
  await node.book.ask('write', 'acknowledged');

  const calls = [node.book.ask('write', 'before'), node.book.ask('breakInvariant'), node.book.ask('write', 'after')];
  for (const { status } of await Promise.allSettled(calls)) assert.equal(status, 'rejected');
  await assert.rejects(node.closed, { code: 'internal', message: /planted/ });
  await assert.rejects(node.book.query('read'), /planted/);
  assert.equal(reported.length, 1);
  assert.deepEqual(filesWith(data, 'acknowledged'), []);

  await neighbour.book.ask('write', 'unaffected');
  const texts = await (await start(t, { data, config })).book.query('read');
  assert.deepEqual(
    texts.filter((text) => text !== 'before'),
    ['acknowledged'],
  );
});

void test('the clock of a node reports the error of a timer, and leaves no timer after its stop', async () => {
  const timerCount = () => process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length;
  const failure = Promise.withResolvers<never>();
  const clock = stoppableClock(failure.reject);
  clock.after(0, () => assert.fail('planted'));
  await assert.rejects(failure.promise, /planted/);
  const before = timerCount();
  clock.after(60_000, () => undefined);
  clock.stop();
  clock.after(60_000, () => undefined);
  assert.equal(timerCount(), before);
});

void test('a join with a deadline ends with the reasons of its last round', async () => {
  const clock = new FakeClock();
  const joining = joinThroughSeeds({
    seeds: ['a', 'b'],
    lookUp: async (seed) => [seed],
    join: (address) => Promise.reject(tryLater('memberUnreachable', `${address} is down.`)),
    clock,
    tell: () => undefined,
    deadline: { afterMs: 60_000, error: (reasons) => tryLater('joinTimedOut', reasons) },
  });
  await passing(clock, assert.rejects(joining, { code: 'joinTimedOut', message: 'a is down. b is down.' }), 1_000);
});
