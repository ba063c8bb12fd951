/** `ringpost/client` against real nodes. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import type { Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { connect as connectTls, createServer } from 'node:tls';
import { promisify } from 'node:util';
import { clusterStatus, joinTokenCreate } from '../../../cluster/admin/endpoints.ts';
import { account } from '../../../docs/examples/accounts.ts';
import { repositoryRoot } from '../../../drill/harness/child.ts';
import { MeshProxy } from '../../../drill/harness/mesh-proxy.ts';
import { steadyPort } from '../../../drill/harness/process-ports.ts';
import { until } from '../../../drill/harness/wait.ts';
import { ActorError, type Actors, connect, type ConnectOptions, listActors } from '../../../library/client.ts';
import { type ClientListenerOptions, defineActor, type NodeOptions, startNode } from '../../../library/runtime.ts';
import { AdminClient } from '../../../runtime/cli/admin-client.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { atEnd, tempDir } from '../../support/process-place.ts';
import { selfSigned } from '../../support/smtp-certificate.ts';

const token = 'a'.repeat(32);
const nextToken = 'b'.repeat(32);
const waitMs = 120_000;

const counter = defineActor({
  name: 'counter',
  commands: {
    add(turn) {
      turn.put('value', (turn.get<number>('value') ?? 0) + 1);
      return turn.get<number>('value');
    },
    echo: (_turn, value: unknown) => value,
    refuse(_turn, data: unknown) {
      throw new ActorError('busy', 'Not now.', { transient: true, data });
    },
  },
  queries: { value: (view) => view.get<number>('value') ?? 0 },
});

async function start(t: TestContext, tokens: ClientListenerOptions['tokens'], more: Partial<NodeOptions> = {}) {
  const port = await steadyPort();
  const address = `127.0.0.1:${port}`;
  const data = tempDir(t);
  const clients = { listen: address, tokens };
  const node = await startNode({ kinds: [counter, account], data, clients, log: () => undefined, ...more });
  atEnd(t, () => node.close());
  return { node, port, address, data };
}

async function open(t: TestContext, nodes: string[], given: ConnectOptions['token'] = token) {
  const client = await connect({ nodes, token: given });
  atEnd(t, () => client.close());
  return client;
}

async function proxyTo(t: TestContext, targetPort: number) {
  const proxy = await MeshProxy.start({ targetPort, port: await steadyPort() });
  atEnd(t, () => proxy.close());
  return proxy;
}

const watchOf = (actors: Actors, key: string) => actors.actor(counter, key).watch('value')[Symbol.asyncIterator]();

void test('a client of one node', async (t) => {
  const { node, port, address } = await start(t, [token]);
  const client = await open(t, [address]);

  await t.test('values and errors arrive as on the node', async () => {
    const value = { bytes: Uint8Array.of(0, 10, 255), text: '\0é\n\ud800', zero: -0 };
    const results = (actors: Actors) => {
      const actor = actors.actor(counter, 'values');
      const inputs = [value, undefined, null, new Uint8Array(1_000_000), new Date(), 'a'.repeat(2 ** 20)];
      return Promise.allSettled([
        ...inputs.map((input) => actor.ask('echo', input)),
        actor.ask('add', undefined, { id: 'once' }),
        actors.actor(counter, '').query('value'),
        actors.actor({ ...counter, name: 'cluster' }, 'cluster').query('value'),
      ]);
    };
    assert.deepEqual(await results(client), await results(node));
    const refusal = { name: 'ActorError', code: 'busy', message: 'Not now.', transient: true, data: value };
    await assert.rejects(client.actor(counter, 'values').ask('refuse', value), refusal);
  });

  await t.test('a burst waits, and a slow watcher gets only the latest value', async () => {
    const watch = watchOf(client, 'burst');
    assert.equal((await watch.next()).value, 0);
    await Promise.all(Array.from({ length: 1_500 }, () => client.actor(counter, 'burst').ask('add')));
    assert.equal((await watch.next()).value, 1_500);
  });

  await t.test('a command whose answer is lost takes effect once', async (step) => {
    const proxy = await proxyTo(step, port);
    const actor = (await open(step, [`127.0.0.1:${proxy.port}`])).actor(counter, 'lost');
    proxy.hold('backward');
    const answer = actor.ask('add');
    await until('it has run', async () => (await node.actor(counter, 'lost').query('value')) === 1, waitMs);
    proxy.heal('reset');
    assert.equal(await answer, 1);

    proxy.hold('backward');
    await assert.rejects(actor.ask('add', undefined, { timeoutMs: 300 }), { code: 'outcomeUnknown' });
  });

  await t.test('TLS without a token fails', () => {
    const socket = connectTls({ host: '127.0.0.1', port, rejectUnauthorized: false });
    return assert.rejects(once(socket, 'secureConnect'), /handshake failure/);
  });

  await t.test('a program with actor definitions loads no storage engine, and ends without close', async () => {
    const program = `
      (await import('node:module')).registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) });
      const { account } = await import('./docs/examples/accounts.ts');
      const client = await (await import('ringpost/client')).connect({ nodes: ['${address}'], token: '${token}' });
      console.log('balance', await client.actor(account, 'a').query('balance'));`;
    const options = { cwd: repositoryRoot, timeout: waitMs };
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], options);
    assert.match(stdout, /remote\/router.*balance 0\n$/s);
    assert.doesNotMatch(stdout, /lmdb|msgpackr|koffi|\.node\n|\/store\/(?!keys)|\/engine|\/cluster\/(?!rpc\/codes)/);
  });

  await t.test('close finishes the accepted calls, and ends the watches', async () => {
    const watch = watchOf(client, 'unchanged');
    await watch.next();
    const last = client.actor(counter, 'last');
    const [answer, { done }] = await Promise.all([last.ask('add'), watch.next(), client.close(), client.close()]);
    assert.deepEqual({ answer, done }, { answer: 1, done: true });
    await assert.rejects(last.ask('add'), { code: 'clientClosed' });
  });
});

void test('a revoked token loses its connections, and a rotated one keeps its watches', async (t) => {
  let tokens = [token, ''];
  const { address } = await start(t, () => tokens);
  await assert.rejects(open(t, [address], nextToken), { code: 'clientTokenRefused', transient: false });
  const revoked = watchOf(await open(t, [address]), 'a');
  const client = await open(t, [address], () => `${tokens[0]}\n`);
  const rotated = watchOf(client, 'a');
  await Promise.all([revoked.next(), rotated.next()]);

  tokens = [nextToken, 'too short'];
  await assert.rejects(revoked.next(), { code: 'clientTokenRefused' });
  await client.actor(counter, 'a').ask('add');
  assert.equal((await rotated.next()).value, 1);
});

void test('a limited token allows only its part, and a change reaches open connections', async (t) => {
  let limits: object = { kinds: [counter], readOnly: true };
  const { node, address } = await start(t, () => [{ token, ...limits }]);
  const client = await open(t, [address]);
  const refusal = { code: 'clientNotAllowed', transient: false };
  await node.actor(counter, 'a').ask('add');

  const watch = watchOf(client, 'a');
  assert.equal((await watch.next()).value, 1);
  assert.deepEqual(await Array.fromAsync(listActors(client, counter)), ['a']);
  assert.deepEqual(await Array.fromAsync(listActors(client, counter, { after: 'a' })), []);
  await assert.rejects(client.actor(counter, 'a').ask('add'), refusal);
  await assert.rejects(Array.fromAsync(listActors(client, account)), refusal);

  limits = { kinds: ['account'] };
  await assert.rejects(watch.next(), refusal);
  assert.deepEqual(await Array.fromAsync(listActors(client, account)), []);
});

void test('a server with a certificate instead of the token is refused', async (t) => {
  const port = await steadyPort();
  const { certificate: cert, key } = await selfSigned('localhost');
  const server = createServer({ cert, key }, (socket) => socket.on('error', () => undefined).end('["hello",1,"id"]\n'));
  await once(server.listen(port, '127.0.0.1'), 'listening');
  atEnd(t, () => void server.close());

  await assert.rejects(open(t, [`127.0.0.1:${port}`]), /not a listener for clients/);
  const clients = { listen: `127.0.0.1:${port}`, tokens: [token] };
  await assert.rejects(start(t, [], { clients }), { code: 'addressTaken' });
});

void test('bad options fail before anything is written', async (t) => {
  const data = tempDir(t);
  const address = `127.0.0.1:${await steadyPort()}`;
  for (const bad of ['', 'secret', `rp1.${token}`, `${token}\n${token}`, null as never]) {
    await assert.rejects(start(t, [bad], { data }), { code: 'badClientToken' });
    await assert.rejects(open(t, [address], bad), { code: 'badClientToken' });
  }
  for (const clients of [{ listen: address }, { tokens: [token] }, { listen: address, token }]) {
    await assert.rejects(start(t, [], { data, clients: clients as never }), { code: 'badNodeOption' });
  }
  await assert.rejects(open(t, [`https://${address}`]), { code: 'badArgument' });
  assert.deepEqual(readdirSync(data), []);
});

/** Starts three nodes that reach each other through proxies. */
async function startThree(t: TestContext) {
  const ports = [await steadyPort(), await steadyPort(), await steadyPort()];
  const links: { from: number; to: number; proxy: MeshProxy }[] = [];
  const nodes: Awaited<ReturnType<typeof start>>[] = [];
  const admin = () => new AdminClient(nodes[0]!.data);

  for (const [from, port] of ports.entries()) {
    for (const to of [(from + 1) % 3, (from + 2) % 3]) links.push({ from, to, proxy: await proxyTo(t, ports[to]!) });
    const config = { 'mesh.dial': links.slice(-2).map(({ to, proxy }) => `n${to}=127.0.0.1:${proxy.port}`) };
    const joining = from > 0 && {
      seeds: [`127.0.0.1:${ports[0]}`],
      token: (await admin().call(joinTokenCreate, { expiresInMs: waitMs, uses: 1 })).token,
    };
    nodes.push(await start(t, [token], { nodeId: `n${from}`, listen: `127.0.0.1:${port}`, config, ...joining }));
  }
  await until('it is healthy', async () => (await admin().call(clusterStatus, {})).problems.length === 0, waitMs, 500);
  return { nodes, linksOf: (at: number) => links.filter(({ from, to }) => from === at || to === at) };
}

/** Returns a function that lists the nodes with an open connection from a client, by their index. */
function trackConnections(t: TestContext, nodes: readonly { port: number }[]): () => number[] {
  const sockets: Socket[] = [];
  const accepted = ({ socket }: any) => void sockets.push(socket);
  subscribe('net.server.socket', accepted);
  atEnd(t, () => void unsubscribe('net.server.socket', accepted));

  const isUsed = (port: number) => sockets.some(({ destroyed, localPort }) => !destroyed && localPort === port);
  return () => nodes.flatMap(({ port }, at) => (isUsed(port) ? [at] : []));
}

void test('a client leaves a node that hangs, is cut off or stops', onlyInLongRun, async (t) => {
  const { nodes, linksOf } = await startThree(t);
  const used = trackConnections(t, nodes);
  const proxies = await Promise.all(nodes.map(({ port }) => proxyTo(t, port)));
  const client = await open(
    t,
    proxies.map(({ port }) => `127.0.0.1:${port}`),
  );
  const actor = client.actor(counter, 'a');
  const watch = watchOf(client, 'a');
  let value = (await watch.next()).value;

  // The first attempt runs before the retry, and then after it. Last, a watch alone must notice the silence.
  const faults = [
    ['backward', client],
    ['forward', client],
    ['backward', nodes[0]!.node],
  ] as const;
  for (const [direction, caller] of faults) {
    const proxy = proxies[used()[0]!]!;
    proxy.hold(direction);
    assert.equal(await caller.actor(counter, 'a').ask('add'), ++value);
    assert.equal((await watch.next()).value, value);
    proxy.heal();
    await until('the old connection has closed', () => used().length === 1, waitMs);
  }

  const isolated = used()[0]!;
  const links = linksOf(isolated);
  for (const { proxy } of links) proxy.hold('forward', 'backward');
  assert.equal(await actor.ask('add'), ++value);
  assert.equal((await watch.next()).value, value);
  await until('the client has left', () => !used().includes(isolated), waitMs);
  for (const { proxy } of links) proxy.heal();

  const stopping = nodes[used()[0]!];
  const burst = Promise.all(Array.from({ length: 2_000 }, () => actor.ask('add')));
  await watch.next();
  await Promise.all([stopping!.node.close(), burst]);
  assert.equal(await actor.query('value'), value + 2_000);
});
