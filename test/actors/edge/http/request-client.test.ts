/** The client behind trusted proxies, and the limits that apply to it. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import type { HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import { ConnectionSlots } from '../../../../actors/edge/http/connection-slots.ts';
import { startHttpEdge } from '../../../../actors/edge/http/http-edge.ts';
import { type ProxyRules, TrustedProxies } from '../../../../actors/edge/http/request-client.ts';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { apiWorld, basic } from './v1/api-world.ts';

const proxies: ProxyRules = { networks: ['127.0.0.1/32', '10.0.0.0/24'], header: 'auto' };

function seen(peer: string, headers: Record<string, string>, header = proxies.header): string {
  const client = new TrustedProxies({ ...proxies, header }).clientOf({ address: peer, isEncrypted: false }, headers);
  return `${client.address}${client.isEncrypted ? ' tls' : ''}${client.isLocal ? ' local' : ''}`;
}

void test('forwarding headers from other addresses are ignored', () => {
  const headers = {
    'x-forwarded-for': '127.0.0.1',
    'x-forwarded-proto': 'https',
    forwarded: 'for=127.0.0.1;proto=https',
  };
  assert.equal(seen('192.0.2.7', headers), '192.0.2.7');
  assert.equal(seen('127.0.0.2', headers), '127.0.0.2 local');
  assert.equal(seen('127.0.0.1', {}), '127.0.0.1 local');
});

void test('X-Forwarded-For is read from the right, up to the first address that is no proxy', () => {
  for (const [peer, nodes, schemes, expected] of [
    ['127.0.0.1', '192.0.2.7', 'https', '192.0.2.7 tls'],
    ['::ffff:127.0.0.1', '192.0.2.7:4711', 'http', '192.0.2.7'],
    ['127.0.0.1', '127.0.0.1, 10.0.0.1, 192.0.2.7', 'https, http', '192.0.2.7'],
    ['127.0.0.1', '198.51.100.1, 192.0.2.7, 10.0.0.2', 'HTTPS', '192.0.2.7 tls'],
    ['127.0.0.1', '192.0.2.7, 10.0.0.2', 'http, https', '192.0.2.7'],
    ['127.0.0.1', '[2001:DB8:0::1]:4711', 'https', '2001:db8::1 tls'],
    ['127.0.0.1', '::ffff:c000:207', 'http', '192.0.2.7'],
    ['127.0.0.1', '127.0.0.1', 'http', '127.0.0.1 local'],
    ['10.0.0.1', '127.0.0.1', 'http', '127.0.0.1'],
    ['127.0.0.1', '192.0.2.7, unknown', 'http', '127.0.0.1'],
    ['127.0.0.1', '', 'http', '127.0.0.1'],
  ] as const) {
    assert.equal(seen(peer, { 'x-forwarded-for': nodes, 'x-forwarded-proto': schemes }), expected, nodes);
  }
});

void test('Forwarded is read from the right, and quotes cannot forge an address', () => {
  for (const [forwarded, expected] of [
    ['for=192.0.2.7;proto=https;by=10.0.0.1', '192.0.2.7 tls'],
    ['Proto=http; For="[2001:db8::1]:4711"', '2001:db8::1'],
    ['for=127.0.0.1;proto=https, for=192.0.2.7;proto=http, for=10.0.0.2;proto=https', '192.0.2.7'],
    ['for=198.51.100.1;x=", for=192.0.2.7', '192.0.2.7'],
    ['host="a;for=198.51.100.1";for=192.0.2.7', '192.0.2.7'],
    ['for=192.0.2.7;host="a,for=198.51.100.1;x="', '127.0.0.1'],
    ['for=198.51.100.1;for=192.0.2.7', '127.0.0.1'],
    ['for=_hidden;proto=https', '127.0.0.1 tls'],
  ] as const) {
    assert.equal(seen('127.0.0.1', { forwarded }), expected, forwarded);
  }
});

void test('http.proxyHeader chooses between the two headers', () => {
  const both = { 'x-forwarded-for': '192.0.2.1', forwarded: 'for=192.0.2.2' };
  assert.equal(seen('10.0.0.1', both), '192.0.2.1');
  assert.equal(seen('10.0.0.1', both, 'forwarded'), '192.0.2.2');
  assert.equal(seen('10.0.0.1', { forwarded: both.forwarded }, 'x-forwarded-for'), '10.0.0.1');
});

void test('behind a proxy, wrong passwords lock out only their client, and the forwarded scheme must be https', async (t) => {
  const world = await apiWorld({ proxies });
  t.after(() => world.stop());
  const statusOf = async (client: string, auth: string, scheme = 'https'): Promise<number> => {
    const headers = { 'x-forwarded-for': client, 'x-forwarded-proto': scheme };
    return (await world.call('GET', '/v1/folders', { auth, headers })).status;
  };
  for (let i = 0; i < 20; i++)
    assert.equal(await statusOf(`198.51.100.${i}, 192.0.2.1`, basic('ann@example.org', `guess ${i}`)), 401);
  assert.equal(await statusOf('192.0.2.1', basic('ann@example.org')), 429);
  assert.equal(await statusOf('192.0.2.2', basic('ann@example.org')), 200);
  assert.equal(await statusOf('192.0.2.2', basic('ann@example.org'), 'http'), 403);
});

void test('a proxy has no per-client limit on connections, but stays within the total', () => {
  const slots = new ConnectionSlots({ connectionsMax: 3, perClientMax: 1, loopbackMore: 1 });
  const admitted = Array.from({ length: 4 }, () => slots.enter('10.0.0.1', { isProxy: true }) !== null);
  assert.deepEqual(admitted, [true, true, true, false]);
});

void test('the per-client limit applies to the concurrent requests of a forwarded client', async (t) => {
  const [arrived, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const api = new Hono().get('/slow', async (c) => {
    arrived.resolve();
    await released.promise;
    return c.text('done');
  });
  const edge = await startHttpEdge({
    core: { inspect: () => Promise.resolve({}) },
    listeners: [{ host: '127.0.0.1', port: 0, tls: 'none' }],
    tls: { key: '', certificate: '' },
    clock: systemClock,
    api: () => Promise.resolve(api),
    proxies,
    limits: { places: { connectionsMax: 10, perClientMax: 1, loopbackMore: 1 }, headersMsMax: 30_000 },
    bug: (_, error) => assert.fail(String(error)),
  });
  t.after(() => edge.stop(0));
  const statusOf = async (client: string, path = '/healthz'): Promise<number> => {
    const answer = await fetch(`http://127.0.0.1:${edge.addresses[0]?.port}${path}`, {
      headers: { 'x-forwarded-for': client },
    });
    await answer.text();
    return answer.status;
  };
  const slow = statusOf('192.0.2.1', '/slow');
  await arrived.promise;
  assert.deepEqual([await statusOf('192.0.2.1'), await statusOf('192.0.2.2')], [429, 200]);
  released.resolve();
  assert.deepEqual([await slow, await statusOf('192.0.2.1')], [200, 200]);
});

void test('a forwarded request that is aborted frees only its own slot', async (t) => {
  const events = new EventEmitter();
  const api = new Hono<{ Bindings: HttpBindings }>().get('/slow', async (c) => {
    events.emit('arrived', c.env.incoming.socket);
    await once(events, 'released');
    return c.text('done');
  });
  const edge = await startHttpEdge({
    core: { inspect: () => Promise.resolve({}) },
    listeners: [{ host: '127.0.0.1', port: 0, tls: 'none' }],
    tls: { key: '', certificate: '' },
    clock: systemClock,
    api: () => Promise.resolve(api),
    proxies,
    limits: { places: { connectionsMax: 10, perClientMax: 2, loopbackMore: 1 }, headersMsMax: 30_000 },
    bug: (_, error) => assert.fail(String(error)),
  });
  t.after(() => edge.stop(0));
  const port = edge.addresses[0]!.port;
  const hold = async (): Promise<{ client: Socket; server: Socket }> => {
    const client = connect(port, '127.0.0.1');
    t.after(() => client.destroy());
    client.write('GET /slow HTTP/1.1\r\nHost: x\r\nX-Forwarded-For: 192.0.2.1\r\n\r\n');
    const [server] = (await once(events, 'arrived')) as [Socket];
    return { client, server };
  };
  await hold();
  const aborted = await hold();
  aborted.client.destroy();
  await once(aborted.server, 'close');
  await hold();
  const answer = await fetch(`http://127.0.0.1:${port}/healthz`, { headers: { 'x-forwarded-for': '192.0.2.1' } });
  events.emit('released');
  assert.equal(answer.status, 429);
});

void test('a Forwarded value that is padded with spaces is parsed in one pass', () => {
  // With backtracking over the spaces, this takes many minutes.
  assert.equal(seen('10.0.0.1', { forwarded: `for=${' '.repeat(2_000_000)}", for=192.0.2.7` }), '192.0.2.7');
  assert.equal(seen('10.0.0.1', { forwarded: 'for="192.0.2.7" ; by=x ; proto=https' }), '192.0.2.7 tls');
});
