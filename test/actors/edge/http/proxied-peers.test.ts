/** The PROXY protocol on HTTP listeners. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { Hono } from 'hono';
import type { HttpEnv } from '../../../../actors/edge/http/http-app.ts';
import { startHttpEdge } from '../../../../actors/edge/http/http-edge.ts';
import { answerAlpnChallenges } from '../../../../actors/edge/listener/alpn-challenge.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { localHeader, proxyHeader } from '../../../support/proxy-headers.ts';
import { selfSigned } from '../../../support/smtp-certificate.ts';

const request = Buffer.from('GET / HTTP/1.1\r\nHost: mail.test\r\nConnection: close\r\n\r\n');

/** Returns a function that asks the server who it takes the client for. */
async function edgeFor(t: TestContext, tls: 'none' | 'implicit') {
  const clock = new FakeClock();
  const app = new Hono<HttpEnv>().get('/', (c) => c.text(`${c.env.client.address} local=${c.env.client.isLocal}`));
  const edge = await startHttpEdge({
    core: { inspect: async () => null },
    listeners: [{ host: '127.0.0.1', port: 0, tls, role: 'https', proxiesTrusted: ['127.0.1.0/24'] }],
    tls: await selfSigned('mail.test'),
    clock,
    api: null,
    bug: (_, error) => assert.ifError(error),
    publicApps: {
      https: () => app,
      acme: app,
      answerAlpn: (server, handshakeMsMax) =>
        answerAlpnChallenges(server, { clock, handshakeMsMax, challengeFor: async () => null, failed() {} }),
    },
  });
  t.after(() => edge.stop(0));
  return async (localAddress: string, header: Buffer): Promise<string> => {
    const socket = connect({ host: '127.0.0.1', port: edge.addresses[0]?.port ?? 0, localAddress });
    const first = tls === 'none' ? Buffer.concat([header, request]) : header;
    await new Promise((resolve) => socket.write(first, resolve));
    const stream = tls === 'none' ? socket : connectTls({ socket, rejectUnauthorized: false });
    if (tls !== 'none') stream.write(request);
    const response = await text(stream).catch(() => '');
    return response.startsWith('HTTP/1.1 200') ? (response.split('\r\n\r\n')[1] ?? '') : 'refused';
  };
}

for (const tls of ['none', 'implicit'] as const) {
  void test(`HTTP with tls ${tls}: only a trusted proxy names the client, and it must`, async (t) => {
    const clientOf = await edgeFor(t, tls);
    assert.equal(await clientOf('127.0.1.5', proxyHeader('192.0.2.7')), '192.0.2.7 local=false');
    assert.equal(await clientOf('127.0.1.5', localHeader), '0.0.0.0 local=false');
    assert.equal(await clientOf('127.0.1.5', Buffer.alloc(0)), 'refused');
    assert.equal(await clientOf('127.0.2.5', Buffer.alloc(0)), '127.0.2.5 local=true');
    assert.equal(await clientOf('127.0.2.5', proxyHeader('192.0.2.7')), 'refused');
  });
}
