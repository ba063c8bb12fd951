/** Every connection here goes to a loopback server of this file. Other private addresses are only parsed. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { HttpPoster, type PosterOptions, requestMsMax } from '../../../../actors/tracking/webhooks/http-post.ts';
import { checkedDestination } from '../../../../actors/tracking/webhooks/url.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

async function serve(t: TestContext, listener: RequestListener, host = '127.0.0.1', port = 0) {
  const server = createServer(listener);
  const seen = { connections: 0, port };
  server.on('connection', () => seen.connections++);
  await once(server.listen(port, host), 'listening');
  t.after(() => server.close().closeAllConnections());
  return Object.assign(seen, { port: (server.address() as AddressInfo).port });
}

function posterOf(
  t: TestContext,
  url: string,
  allowsPrivate: boolean,
  more: Partial<PosterOptions> = {},
  found = () => ['127.0.0.1'],
) {
  const resolver: PosterOptions['resolver'] = {
    local: async () => [],
    addresses: async (_host, family) =>
      family === 4
        ? { status: 'found', records: found(), ttl: 0, authenticated: false }
        : { status: 'none', authenticated: false },
  };
  const poster = new HttpPoster(
    { url, allowsPrivate, includesSubjects: true },
    { clock: new FakeClock(), resolver, ...more },
  );
  t.after(() => poster.close());
  return () => poster.post({}, '{}');
}

void test('a private address is reached only if the destination allows it', async (t) => {
  const server = await serve(t, (_, response) => response.end());
  for (const host of ['127.0.0.1', 'app.test']) {
    assert.match((await posterOf(t, `http://${host}:${server.port}/`, false)())!.error, /private address/);
  }
  assert.equal(server.connections, 0);
  for (const host of ['127.0.0.1', 'app.test'])
    assert.equal(await posterOf(t, `http://${host}:${server.port}/`, true)(), null);
});

void test('the address is checked again at every connection', async (t) => {
  const inside = await serve(t, (_, response) => response.end());
  await serve(t, (_, response) => response.setHeader('connection', 'close').end(), '127.0.0.2', inside.port);
  const answers = [['127.0.0.2'], ['127.0.0.1', '127.0.0.2'], ['127.0.0.1']];
  const isPublic = (address: string): boolean => address === '127.0.0.2';
  const post = posterOf(t, `http://app.test:${inside.port}/`, false, { isPublic }, () => answers.shift()!);
  assert.deepEqual([await post(), await post()], [null, null]);
  assert.match((await post())!.error, /resolves to a private address/);
  assert.equal(inside.connections, 0);
});

void test('a redirect is a failure and is not followed', async (t) => {
  const target = await serve(t, (_, response) => response.end());
  const { port } = await serve(t, (_, response) =>
    response.writeHead(307, { location: `http://127.0.0.1:${target.port}/` }).end(),
  );
  assert.match((await posterOf(t, `http://127.0.0.1:${port}/`, true)())!.error, /307/);
  assert.equal(target.connections, 0);
});

void test('requests share a connection, carry the credentials of the URL, and report the status', async (t) => {
  const statuses = [204, 500, 429];
  const logins = new Set<unknown>();
  const server = await serve(t, (request, response) => {
    logins.add(request.headers.authorization);
    response.writeHead(statuses.shift()!, { 'retry-after': '7' }).end();
  });
  const post = posterOf(t, `http://ann:p%40ss@127.0.0.1:${server.port}/`, true);
  assert.deepEqual(
    [await post(), await post(), await post()],
    [null, { error: 'HTTP status 500', isOutage: false }, { error: 'HTTP status 429', isOutage: true, waitMs: 7_000 }],
  );
  assert.deepEqual([server.connections, [...logins]], [1, [`Basic ${btoa('ann:p@ss')}`]]);
});

void test('a request ends although the receiver is silent, or never finishes its answer', async (t) => {
  const clock = new FakeClock();
  const { port } = await serve(t, (request, response) => {
    if (request.url === '/silent') clock.advance(requestMsMax);
    else response.write(Buffer.alloc(1024 * 1024));
  });
  assert.match((await posterOf(t, `http://127.0.0.1:${port}/silent`, true, { clock })())!.error, /no answer/);
  assert.equal(await posterOf(t, `http://127.0.0.1:${port}/endless`, true)(), null);
});

void test('a request is repeated at once if its kept connection was closed', async (t) => {
  let requests = 0;
  const { port } = await serve(t, (request, response) =>
    ++requests === 2 ? request.socket.destroy() : response.end(),
  );
  const post = posterOf(t, `http://127.0.0.1:${port}/`, true);
  assert.deepEqual([await post(), await post(), requests], [null, null, 3]);
});

void test('a URL is refused if it is malformed, or names a private address in any spelling', () => {
  const check = (url: string) => () => checkedDestination({ url, allowsPrivate: false, includesSubjects: false });
  for (const host of [
    '127.1',
    '0x7f000001',
    '0',
    'LOCALHOST.',
    'a.localhost',
    '10.0.0.1',
    '[::1]',
    '[::ffff:127.0.0.1]',
    '[fd00::1]',
  ]) {
    assert.throws(check(`http://${host}/`), { code: 'privateWebhookUrl' }, host);
  }
  for (const url of [
    '',
    'app.test/x',
    'ftp://app.test/',
    'https://a:100%@app.test/',
    `https://app.test/${'x'.repeat(2_000)}`,
  ]) {
    assert.throws(check(url), { code: 'badWebhookUrl' }, url);
  }
  assert.equal(check(' HTTPS://Bücher.test/a#b')().url, 'https://xn--bcher-kva.test/a');
});
