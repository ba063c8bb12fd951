/** `https.listen` and `acme.listen`: what they serve, what they hide, and the ACME challenges. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { type IncomingMessage, request } from 'node:http';
import { request as secureRequest } from 'node:https';
import { connect as connectPlain } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { type ConnectionOptions, connect } from 'node:tls';
import { setupApp } from '../../../../actors/edge/http/client-setup/setup-app.ts';
import { startHttpEdge } from '../../../../actors/edge/http/http-edge.ts';
import { readMetricsTokens } from '../../../../actors/edge/http/metrics-tokens.ts';
import { publicApps } from '../../../../actors/edge/http/public-apps.ts';
import type { ClientService } from '../../../../actors/base/config/client-services.ts';
import { tryLater } from '../../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { selfSigned } from '../../../support/smtp-certificate.ts';

const token = 'a'.repeat(32);
const secret = 'shard 7 on n2';

async function world(t: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), 'ringpost-https-'));
  const metricsTokenFile = join(directory, 'tokens');
  await writeFile(metricsTokenFile, `\uFEFF# Prometheus\r\n${token}\r\n`);
  const [own, validation] = await Promise.all([selfSigned('mx.example.org'), selfSigned('validation')]);
  const clock = new FakeClock();
  const lines: string[] = [];
  const line = (_: unknown, text: string): void => void lines.push(text);
  const query = async (_: unknown, asked: { kind: string; token?: string; name?: string }) => {
    if (asked.kind === 'policy' || asked.token === 'outage' || asked.name === 'outage.example.org')
      throw tryLater('noLeader', secret);
    if (asked.kind === 'httpChallenge') return asked.token === 'pending' ? 'pending.thumbprint' : null;
    return asked.name === 'mx.example.org' ? { chainPem: validation.certificate, keyPem: validation.key } : null;
  };
  const inspect = async (topic: string, argument: unknown) =>
    topic === 'scrapeTargets'
      ? [argument]
      : topic === 'health'
        ? { isReady: false, conditions: [{ name: 'reach', isMet: false, text: secret }] }
        : {
            labels: {},
            metrics: [{ name: 'ringpost_up', help: 'Up.', type: 'gauge', values: [{ labels: {}, value: 1 }] }],
          };
  const core = { query, inspect } as unknown as CoreApi;
  const bug = (_: string, error: unknown): void => assert.fail(String(error));
  const log = { debug: line, info: line, error: line };
  const edge = await startHttpEdge({
    core,
    clock,
    bug,
    tls: own,
    listeners: [
      { host: '127.0.0.1', port: 0, tls: 'implicit', role: 'https' },
      { host: '127.0.0.1', port: 0, tls: 'none', role: 'acme' },
      { host: '127.0.0.1', port: 0, tls: 'none', role: 'http' },
    ],
    api: async () => setupApp({ core, hostname: 'mx.example.org', services: [{} as ClientService], bug }),
    publicApps: publicApps({ core, clock, log, metricsTokenFile }),
  });
  t.after(async () => {
    const stopped = edge.stop(0);
    clock.advance(1);
    await stopped;
    await rm(directory, { recursive: true });
  });
  const [https = 0, acme = 0, http = 0] = edge.addresses.map(({ port }) => port);
  const get = async (port: number, path: string, headers: Record<string, string> = {}, method = 'GET') => {
    const options = { host: '127.0.0.1', port, path, method, headers, agent: false, rejectUnauthorized: false };
    const asked = (port === https ? secureRequest : request)(options).end();
    const [answer] = (await once(asked, 'response')) as [IncomingMessage];
    return { status: answer.statusCode, headers: answer.headers, text: await textOf(answer) };
  };
  return { https, acme, http, get, clock, lines, metricsTokenFile };
}

async function handshake(port: number, options: ConnectionOptions): Promise<[string, unknown]> {
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ...options });
  await once(socket, 'secureConnect');
  const seen: [string, unknown] = [String(socket.getPeerCertificate().subject.CN), socket.alpnProtocol];
  socket.destroy();
  return seen;
}

void test('https.listen serves metrics only with a token, and http.listen without one', async (t) => {
  const { https, http, get, lines } = await world(t);
  for (const authorization of ['', `Bearer ${token}b`, `Basic ${token}`, 'Bearer #']) {
    const answer = await get(https, '/metrics', { authorization });
    assert.deepEqual([answer.status, answer.headers['www-authenticate']], [401, 'Bearer realm="Ringpost metrics"']);
  }
  assert.deepEqual(lines, ['login failed', 'login failed']);
  assert.equal((await get(https, '/metrics', {}, 'HEAD')).status, 401);
  for (const path of [
    '/metrics/',
    '//metrics',
    '/%6detrics',
    '/%256detrics',
    '/x/../metrics',
    '/metrics?x',
    '/Metrics',
  ]) {
    assert.doesNotMatch((await get(https, path)).text, /ringpost_up/, path);
  }
  assert.match((await get(https, '/metrics', { authorization: `Bearer ${token}` })).text, /^ringpost_up 1$/m);
  assert.match((await get(http, '/metrics')).text, /^ringpost_up 1$/m);
});

void test('the scrape targets need the metrics token on https.listen, and default to the listener that is asked', async (t) => {
  const { https, http, get } = await world(t);
  for (const path of ['/metrics/targets', '/metrics/%74argets', '/%6detrics/targets?by=address'])
    assert.equal((await get(https, path)).status, 401, path);
  const queryOf = async (port: number, search = ''): Promise<unknown> =>
    JSON.parse((await get(port, `/metrics/targets${search}`, { authorization: `Bearer ${token}` })).text);
  assert.deepEqual(await queryOf(https), [{ listener: 'https', by: 'hostname' }]);
  assert.deepEqual(await queryOf(http), [{ listener: 'http', by: 'address' }]);
  assert.deepEqual(await queryOf(http, '?listener=https&by=address'), [{ listener: 'https', by: 'address' }]);
  assert.equal((await get(http, '/metrics/targets?listener=smtp')).status, 400);
});

void test('a changed token file applies without a restart, and an invalid one grants nothing', async (t) => {
  const { https, get, clock, metricsTokenFile, lines } = await world(t);
  const statusWith = async (given: string) =>
    (await get(https, '/metrics', { authorization: `Bearer ${given}` })).status;
  assert.equal(await statusWith(token), 200);
  const next = `${'b'.repeat(43)}=`;
  await writeFile(metricsTokenFile, next);
  clock.advance(1_000);
  assert.deepEqual([await statusWith(token), await statusWith(next)], [401, 200]);
  await writeFile(metricsTokenFile, `${next}\nshort\n`);
  clock.advance(1_000);
  assert.deepEqual([await statusWith(next), await statusWith('short')], [401, 401]);
  assert.equal(lines.filter((each) => each.includes('line 2')).length, 1);
  await assert.rejects(readMetricsTokens(`${metricsTokenFile}.missing`), { code: 'badMetricsTokenFile' });
});

void test('https.listen hides the reasons of failures, and has no admin API', async (t) => {
  const { https, http, get } = await world(t);
  for (const path of ['/readyz', '/mail/config-v1.1.xml?emailaddress=ann@example.org']) {
    const [open, own] = [await get(https, path), await get(http, path)];
    assert.deepEqual([open.status, open.text.includes(secret)], [503, false], path);
    assert.deepEqual([own.status, own.text.includes(secret)], [503, true], path);
  }
  assert.equal((await get(https, '/admin/status', {}, 'POST')).status, 404);
});

void test('acme.listen answers HTTP-01 challenges and redirects everything else', async (t) => {
  const { acme, https, get } = await world(t);
  const base = '/.well-known/acme-challenge';
  for (const port of [acme, https]) assert.equal((await get(port, `${base}/pending`)).text, 'pending.thumbprint');
  for (const unknown of ['other', 'a%00b']) assert.equal((await get(acme, `${base}/${unknown}`)).status, 404);
  const outage = await get(acme, `${base}/outage`);
  assert.deepEqual([outage.status, outage.text.includes(secret)], [503, false]);
  for (const path of ['/metrics', '/readyz', '/mail/config-v1.1.xml?emailaddress=a', '//other.example/']) {
    const { status, headers } = await get(acme, path, { host: 'autoconfig.example.org:80' });
    assert.deepEqual([status, headers.location], [302, `https://autoconfig.example.org${path}`]);
  }
});

void test('only a TLS-ALPN-01 handshake gets the validation certificate', async (t) => {
  const { https } = await world(t);
  const servername = 'MX.example.org';
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    const seen = await handshake(https, { servername, maxVersion, ALPNProtocols: ['acme-tls/1'] });
    assert.deepEqual(seen, ['validation', 'acme-tls/1']);
  }
  assert.deepEqual(await handshake(https, { servername, ALPNProtocols: ['h2', 'http/1.1'] }), ['mx.example.org', 'h2']);
  assert.deepEqual(await handshake(https, {}), ['mx.example.org', false]);
  for (const other of ['other.example.org', 'outage.example.org', '']) {
    await assert.rejects(handshake(https, { servername: other, ALPNProtocols: ['acme-tls/1'] }), {
      code: 'ECONNRESET',
    });
  }
});

void test('https.listen closes a connection whose ClientHello is invalid or never ends', async (t) => {
  const { https, clock, get } = await world(t);
  const [stalled, invalid] = [Buffer.from([22, 3, 1, 2, 0, 1]), 'GET / HTTP/1.1\r\n\r\n'].map((bytes) => {
    const socket = connectPlain(https, '127.0.0.1').resume();
    socket.on('error', () => socket.destroy()).write(bytes);
    return new Promise((resolve) => socket.once('close', resolve));
  });
  await invalid;
  assert.equal((await get(https, '/healthz')).status, 200);
  clock.advance(10_000);
  await stalled;
});
