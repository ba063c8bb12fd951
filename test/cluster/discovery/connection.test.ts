/** Registries that misbehave, as HTTP servers on loopback. test/peers has the real ones. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { RegistryConnection } from '../../../cluster/discovery/connection.ts';
import { seedLookup } from '../../../cluster/membership/gossip/seed-lookup.ts';
import { parseRegistryUrl } from '../../../runtime/config/registry-url.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { tempDir } from '../../support/process-place.ts';
import { configWith } from './config-with.ts';

async function serve(t: TestContext, scheme: string, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  return `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const optionsWith = (...sets: string[]) => ({
  keys: configWith(...sets).discovery,
  clock: new FakeClock(),
  environment: {},
});
const inConsul = (Address: unknown, Port: unknown) => ({ Node: { Address: '192.0.2.9' }, Service: { Address, Port } });

void test('registry seeds: invalid entries are skipped, and at most 64 are read', async (t) => {
  let entries: unknown[] = [inConsul('2001:db8::1', 1), inConsul('', 2), inConsul('a b', 3), inConsul('n1', 0), null];
  const consul = await serve(t, 'consul', (_, response) => response.end(JSON.stringify(entries)));
  const lookUp = seedLookup([], optionsWith());
  assert.deepEqual(await lookUp(consul), ['[2001:db8::1]:1', '192.0.2.9:2']);
  entries = Array.from({ length: 100 }, (_, index) => inConsul('192.0.2.1', index + 1));
  assert.equal((await lookUp(consul)).length, 64);
  const kvs = ['{"host":"n1","port":1}', '{"host":"n1"}', 'null', '<html>'].map((value) => ({ value: btoa(value) }));
  const etcd = await serve(t, 'etcd', (_, response) => response.end(JSON.stringify({ header: {}, kvs })));
  assert.deepEqual(await lookUp(etcd), ['n1:1']);
});

void test('registry seeds: a web page, a redirect and an oversized response are errors', async (t) => {
  const listeners: readonly (readonly [RequestListener, RegExp])[] = [
    [(_, response) => response.end('<html>'), /it is not a/],
    [(_, response) => response.writeHead(302, { location: '/other' }).end(), /HTTP status 302/],
    [(_, response) => response.end(Buffer.alloc(3 << 20, ' ')), /larger than 2 MB/],
  ];
  const lookUp = seedLookup([], optionsWith());
  for (const [listener, message] of listeners)
    for (const scheme of ['consul', 'etcd'])
      await assert.rejects(lookUp(await serve(t, scheme, listener)), { code: 'registryBadResponse', message });
});

void test('registry connection: a server that hangs is abandoned for the next one', async (t) => {
  const options = optionsWith();
  const hanging = await serve(t, 'etcd', () => options.clock.advance(4_000));
  const healthy = await serve(t, 'etcd', (_, response) => response.end('{"header":{}}'));
  const connection = new RegistryConnection(
    [hanging, healthy].map((url) => parseRegistryUrl(url)!),
    options,
  );
  t.after(() => connection.close());
  const list = () => connection.call((registry) => registry.listMesh());
  await assert.rejects(list(), { code: 'registryUnreachable', message: /did not respond within 4 s/ });
  assert.deepEqual(await list(), []);
});

void test('registry credentials: a token is read again after a failure, and never appears in an error', async (t) => {
  const url = await serve(t, 'consul', ({ headers }, response) => {
    const token = String(headers['x-consul-token']);
    response.writeHead(token === 'new' ? 200 : 403).end(token === 'new' ? '[]' : `unknown token ${token}`);
  });
  const file = join(tempDir(t), 'token');
  const connection = new RegistryConnection([parseRegistryUrl(url)!], optionsWith(`discovery.tokenFile=${file}`));
  t.after(() => connection.close());
  const list = () => connection.call((registry) => registry.listMesh());
  await assert.rejects(list(), { code: 'registryFileUnusable', message: /ENOENT/ });
  for (const [text, code, message] of [
    ['', 'registryFileUnusable', /one line/],
    ['old\nnew', 'registryFileUnusable', /one line/],
    ['old', 'registryDenied', /unknown token \*\*\*/],
  ] as const) {
    writeFileSync(file, text);
    await assert.rejects(list(), { code, message });
  }
  writeFileSync(file, '\ufeffnew\r\n', 'utf16le');
  assert.deepEqual(await list(), []);
  assert.deepEqual(await seedLookup([], { ...optionsWith(), environment: { CONSUL_HTTP_TOKEN: 'new' } })(url), []);
});
