/** Every connection here goes to a loopback server of this file. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { createServer as createTlsServer, get as httpsGet } from 'node:https';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { afterEach, test } from 'node:test';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { inspect } from 'node:util';
import { Worker } from 'node:worker_threads';
import * as fc from 'fast-check';
import { schemaOfParts } from '../../../runtime/config/load.ts';
import { createAgent } from '../../../runtime/http/agent.ts';
import { HttpClient, type HttpError, type HttpRequest, sendOnce } from '../../../runtime/http/client.ts';
import { httpClientConfig } from '../../../runtime/http/config.ts';
import { proxyFor, proxyVariables, useProxy } from '../../../runtime/http/proxy.ts';
import { isPublicAddress } from '../../../runtime/http/public-address.ts';
import { issue } from '../../support/certificate-authority.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { tempDir } from '../../support/process-place.ts';
import { listen, tunnelProxy } from './tunnel-proxy.ts';

const schema = schemaOfParts([httpClientConfig] as const);
const load = (proxy: string, bypass = '') =>
  schema.load({ sets: [`httpClient.proxy=${proxy}`, `httpClient.noProxy=${bypass}`] }).config;
const get = (url: string): HttpRequest => ({ method: 'GET', url, responseBytesMax: 100 });
const resolve = async (): Promise<string[]> => ['127.0.0.1'];
const echo: RequestListener = ({ headers }, response) => response.end(headers['proxy-authorization'] ?? headers.host);
const hidesPassword = (value: unknown): boolean =>
  !/hunter2/.test(inspect(value, { depth: 9 }) + JSON.stringify(value));

afterEach(() => useProxy(load('')));

void test('a response is limited in size, and a failure keeps the part that arrived', async (t) => {
  const port = await listen(
    t,
    createServer(({ url = '' }, response) =>
      url === '/open' ? response.flushHeaders() : response.end('x'.repeat(Number(url.slice(1)))),
    ),
  );
  const at = (path: string): HttpRequest => get(`http://127.0.0.1:${port}/${path}`);
  assert.equal((await sendOnce(at('100'))).body.length, 100);
  await assert.rejects(
    sendOnce(at('101')),
    (error: HttpError) => error.kind === 'tooLarge' && error.partial()?.status === 200,
  );
  assert.equal((await sendOnce({ ...at('open'), responseBytesMax: 0 })).status, 200);
});

void test('the CA and the TLS name are verified, with and without a proxy', async (t) => {
  const { certificate: ca, key } = await issue('app.test');
  const port = await listen(t, createTlsServer({ cert: ca, key }, echo));
  const proxy = await tunnelProxy(t);
  for (const url of ['', proxy.url]) {
    useProxy(load(url));
    const send = (host: string, tls = {}) => sendOnce(get(`https://${host}:${port}/`), { resolve, tls });
    assert.equal((await send('app.test', { ca })).body.toString(), `app.test:${port}`);
    assert.equal((await send('other.test', { ca, servername: 'app.test' })).status, 200);
    await assert.rejects(send('app.test'), { kind: 'untrusted' });
    await assert.rejects(send('other.test', { ca }), { kind: 'untrusted' });
  }
  assert.deepEqual(proxy.hosts, ['app.test', 'other.test', 'app.test', 'other.test']);
});

void test('an https proxy is verified under its own name', async (t) => {
  const [own, app] = await Promise.all([issue('localhost'), issue('app.test')]);
  const port = await listen(t, createTlsServer({ cert: app.certificate, key: app.key }, echo));
  const proxy = await tunnelProxy(t, createTlsServer({ cert: own.certificate, key: own.key }));
  useProxy(load(proxy.url.replace('http', 'https').replace('127.0.0.1', 'localhost')));
  const send = () => sendOnce(get(`https://app.test:${port}/`), { resolve, tls: { ca: app.certificate } });
  await assert.rejects(send(), { code: /^PROXY_/ });
  const usual = getCACertificates('default');
  t.after(() => setDefaultCACertificates(usual));
  setDefaultCACertificates([own.certificate]);
  assert.equal((await send()).status, 200);
});

void test('a request succeeds if the peer behind a proxy answers faster than this thread goes on', async (t) => {
  const { certificate: ca, key } = await issue('app.test');
  const source = `const { parentPort, workerData } = require('node:worker_threads');
    const app = require('node:https').createServer(workerData, (request, response) => response.end());
    const proxy = require('node:http').createServer().on('connect', (request, socket) => {
      socket.write('HTTP/1.1 200 OK\\r\\n\\r\\n', () => app.emit('connection', socket));
    });
    proxy.listen(0, '127.0.0.1', () => parentPort.postMessage(proxy.address().port));`;
  const worker = new Worker(source, { eval: true, workerData: { cert: ca, key } });
  t.after(() => worker.terminate());
  const [port] = (await once(worker, 'message')) as [number];

  const url = new URL('https://app.test/');
  const agent = createAgent(url, new URL(`http://127.0.0.1:${port}`), { tls: { ca } });
  const connect = agent.createConnection.bind(agent);
  agent.createConnection = (args, done) =>
    connect(args, (error, socket) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
      done!(error, socket);
    });
  const [response] = (await once(httpsGet(url, { agent }), 'response')) as [IncomingMessage];
  assert.equal(response.resume().statusCode, 200);
});

void test('requests share a tunnel, and a direct client uses none', async (t) => {
  const [port, proxy] = [await listen(t, createServer(echo)), await tunnelProxy(t)];
  useProxy(load(proxy.url));
  const [client, request] = [new HttpClient({ keepAlive: true, resolve }), get(`http://app.test:${port}/`)];
  await client.send(request);
  await client.send(request);
  client.close();
  await sendOnce(request, { resolve, isDirect: true });
  assert.deepEqual(proxy.hosts, ['app.test']);
});

void test('a proxy gets only checked addresses from a guarded client', async (t) => {
  const [port, proxy] = [await listen(t, createServer(echo)), await tunnelProxy(t)];
  useProxy(load(proxy.url));
  for (const host of ['app.test', '127.0.0.1']) {
    await assert.rejects(sendOnce(get(`http://${host}:${port}/`), { resolve, mayConnect: isPublicAddress }), {
      kind: 'address',
    });
  }
  const { body } = await sendOnce(get(`http://app.test:${port}/`), {
    resolve: async () => ['127.0.0.2', '::1', '127.0.0.1'],
    mayConnect: (address) => address !== '127.0.0.2',
  });
  assert.deepEqual([body.toString(), proxy.hosts], [`app.test:${port}`, ['[::1]', '127.0.0.1']]);
});

void test('a deadline, a signal and close each end the connection to a silent proxy', async (t) => {
  const [server, clock] = [createServer(), new FakeClock()];
  const port = await listen(t, server);
  useProxy(load(`http://127.0.0.1:${port}`));
  const [client, stop] = [new HttpClient({ resolve }), new AbortController()];
  for (const [end, expected] of [
    [() => clock.advance(5), { kind: 'timeout' }],
    [() => client.close(), { kind: 'connection' }],
    [() => stop.abort(), { name: 'AbortError' }],
  ] as const) {
    const sent = client.send({ ...get(`http://app.test:${port}/`), deadline: { clock, ms: 5 }, signal: stop.signal });
    const [, socket] = (await once(server, 'connect')) as [unknown, Socket];
    await Promise.all([assert.rejects(sent, expected), once(socket.resume(), 'end'), Promise.try(end)]);
  }
  assert.equal(clock.alarms, 0);
});

void test('the password of the proxy is in no error and no printed configuration', async (t) => {
  const [port, proxy] = [await listen(t, createServer(echo)), await tunnelProxy(t)];
  useProxy(load(proxy.url.replace('ann', 'bob')));
  const sent = sendOnce(get(`http://app.test:${port}/`), { resolve });
  await assert.rejects(sent, { code: 'PROXY_STATUS_407' });
  await assert.rejects(sent, hidesPassword);
  assert.ok(hidesPassword(load(proxy.url)));
  for (const bad of [`${proxy.url}/path`, proxy.url.replace('http', 'socks5'), proxy.url.slice('http://'.length)]) {
    assert.throws(() => load(bad), hidesPassword);
  }
  const file = join(tempDir(t), 'ringpost.toml');
  writeFileSync(file, `httpClient.proxy = ${proxy.url}\n`);
  assert.throws(() => schema.load({ file }), hidesPassword);
});

void test('loopback and the listed hosts bypass the proxy', () => {
  useProxy(load('http://proxy.test', '.Corp.test, 192.0.2.0/25 2001:db8::/32'));
  const direct = ['localhost', '127.0.0.2', '[::1]', 'corp.test.', 'a.corp.test', '192.0.2.1', '[2001:db8::1]'];
  const all = [...direct, 'notcorp.test', 'corp.test.example', '192.0.2.200'];
  assert.deepEqual(
    all.filter((host) => proxyFor(new URL(`http://${host}`)) === null),
    direct,
  );
  for (const bad of ['*', 'a.test:80', '10.0', '10.0.0.0/33'])
    assert.throws(() => load('', bad), { code: 'badConfigValue' });
});

void test('any password and bypass list pass unchanged through the variables of a child process', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.array(fc.oneof(fc.domain(), fc.ipV4(), fc.ipV6())), (password, hosts) => {
      useProxy(load(`http://ann:${encodeURIComponent(password)}@proxy.test`, hosts.join(' ')));
      const { proxy, noProxy } = schema.load({ env: proxyVariables() }).config.httpClient;
      assert.deepEqual([decodeURIComponent(new URL(proxy!.reveal()).password), noProxy], [password, hosts]);
    }),
  );
});

void test('a thread inherits the proxy', async () => {
  useProxy(load('http://proxy.test'));
  const source = `const { parentPort, workerData } = require('node:worker_threads');
    import(workerData).then(({ proxyFor }) => parentPort.postMessage(proxyFor(new URL('http://app.test'))?.host));`;
  const worker = new Worker(source, { eval: true, workerData: import.meta.resolve('../../../runtime/http/proxy.ts') });
  assert.deepEqual(await once(worker, 'message'), ['proxy.test']);
});
