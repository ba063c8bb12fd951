import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { isPublicAddress } from '../../../../../runtime/http/public-address.ts';
import { type FetchContext, fetchPolicy } from '../../../../../actors/delivery/courier/policy/sts-fetch.ts';
import { allowsHost, parsePolicy } from '../../../../../actors/delivery/courier/policy/sts-syntax.ts';
import { issue } from '../../../../support/certificate-authority.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';

const text = 'version: STSv1\r\nmode: enforce\r\nmx: MX.there.example\r\nmx: *.pool.example\r\nmax_age: 86400\r\n';
const policy = { mode: 'enforce', maxAgeSeconds: 86_400, mx: ['mx.there.example', '*.pool.example'] } as const;
const plain = { 'content-type': 'text/plain' };

async function policyHost(t: TestContext) {
  const { certificate, key } = await issue('mta-sts.there.example');
  const usual = getCACertificates('default');
  setDefaultCACertificates([certificate]);
  const host = {
    connections: 0,
    respond: (response: ServerResponse): unknown => response.writeHead(200, plain).end(text),
  };
  const server = createServer({ cert: certificate, key }, (_, response) => void host.respond(response));
  await once(server.on('connection', () => host.connections++).listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    setDefaultCACertificates(usual);
    server.close().closeAllConnections();
  });
  const clock = new FakeClock();
  const context: FetchContext = {
    clock,
    port: (server.address() as AddressInfo).port,
    resolver: {
      addresses: async (_, family) => ({
        status: 'found',
        records: family === 4 ? ['127.0.0.1'] : [],
        ttl: 0,
        authenticated: false,
      }),
    },
  };
  const fetched = (domain = 'there.example') => fetchPolicy(domain, { ...context, mayConnect: () => true });
  return { host, clock, context, fetched };
}

void test('a policy is fetched only from a public address with a certificate for its name', async (t) => {
  const { host, context, fetched } = await policyHost(t);
  assert.match(JSON.stringify(await fetchPolicy('there.example', context)), /private address 127\.0\.0\.1/);
  assert.equal(host.connections, 0);
  assert.deepEqual(await fetched(), policy);
  assert.partialDeepStrictEqual(await fetched('other.example'), { type: 'sts-webpki-invalid' });
});

void test('redirects, other content types, large bodies and slow responses are refused', async (t) => {
  const { host, clock, fetched } = await policyHost(t);
  const cases: [RegExp, typeof host.respond][] = [
    [/status 301/, (response) => response.writeHead(301, { ...plain, location: '/elsewhere' }).end(text)],
    [/content type/, (response) => response.writeHead(200, { 'content-type': 'text/html' }).end(text)],
    [/larger than/, (response) => response.writeHead(200, plain).end(text + '\n'.repeat(65_536))],
    [/within 10 seconds/, (response) => response.writeHead(200, plain).write(text, () => clock.advance(10_000))],
    [/sts-policy-invalid/, (response) => response.writeHead(200, plain).end('hello')],
  ];
  for (const [expected, respond] of cases) {
    host.respond = respond;
    assert.match(JSON.stringify(await fetched()), expected);
  }
  assert.equal(host.connections, cases.length);
});

void test('private addresses are recognised in every notation', () => {
  const ipv4 = [
    '0.0.0.0',
    '10.1.2.3',
    '100.64.0.1',
    '127.0.0.2',
    '169.254.1.1',
    '172.31.0.1',
    '192.168.0.1',
    '224.0.0.1',
  ];
  const ipv6 = ['::', '::1', 'fe80::1', 'fd00::1', 'ff02::1', '::ffff:10.0.0.1', '64:ff9b::a00:1', '2002:a00:1::'];
  const allowed = ['192.0.2.1', '2001:db8::1', '64:ff9b::c000:201'];
  assert.deepEqual([...ipv4, ...ipv6, ...allowed].filter(isPublicAddress), allowed);
});

void test('policy syntax and MX patterns', () => {
  assert.deepEqual(parsePolicy(`${text.replaceAll('\r', '')}mode: none\nfuture: x\nmx: not a host`), policy);
  assert.partialDeepStrictEqual(parsePolicy(text.replace('86400', '9999999999')), { maxAgeSeconds: 31_557_600 });
  assert.partialDeepStrictEqual(parsePolicy('version: STSv1\nmode: none\nmax_age: 0'), { mode: 'none' });
  for (const [from, to] of [
    ['STSv1', 'STSv2'],
    ['enforce', 'strict'],
    ['86400', '-1'],
    ['mx:', 'x:'],
  ] as const) {
    assert.equal(typeof parsePolicy(text.replaceAll(from, to)), 'string', to);
  }
  const hosts = ['mx.there.example', 'a.pool.example', 'pool.example', 'a.b.pool.example', 'a.mx.there.example'];
  assert.deepEqual(
    hosts.filter((host) => allowsHost(policy, host)),
    hosts.slice(0, 2),
  );
});
