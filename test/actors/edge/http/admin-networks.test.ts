/** `http.adminNetworks`: its values, and the routes that it closes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Hono } from 'hono';
import { adminNetworkGuard } from '../../../../actors/edge/http/admin-networks.ts';
import { writeCookie } from '../../../../actors/edge/http/auth/cookies.ts';
import type { HttpEnv } from '../../../../actors/edge/http/http-app.ts';
import { allowedNetworks } from '../../../../runtime/config/trusted-networks.ts';

const key = allowedNetworks({ does: 'Test.' });
const adminPaths = ['/admin/v1/whoami', '/%61dmin/v1/whoami', '/console', '/console/queue', '/auth/operator/password'];

async function request(value: unknown, address: string, path: string, cookie = ''): Promise<Response> {
  const app = new Hono<HttpEnv>().route('/', adminNetworkGuard(key.read(value).value!)).all('*', (c) => {
    writeCookie(c, 'oidc', `${c.req.query('realm')} secret https://mx.example.org`);
    return c.text('served');
  });
  const client = { address, isEncrypted: true, isLocal: false, isForwarded: false };
  return await app.request(path, { headers: { cookie } }, { client });
}

void test('administration is served only to the listed networks, and by default to all', async () => {
  const listed = ['192.0.2.0/24', '2001:db8:1::/48'];
  const cases = [
    [undefined, '198.51.100.1', 200],
    [undefined, '2001:db8:2::1', 200],
    [listed, '::ffff:192.0.2.7', 200],
    [listed, '2001:db8:1::1', 200],
    [listed, '198.51.100.1', 403],
    [listed, '127.0.0.1', 403],
    ['0.0.0.0/0', '2001:db8:2::1', 403],
    [[], '192.0.2.7', 403],
  ] as const;
  for (const [value, address, status] of cases) {
    for (const path of adminPaths) assert.equal((await request(value, address, path)).status, status, address + path);
  }
  assert.match(await (await request([], '192.0.2.7', '/admin/v1/whoami')).text(), /"code":"outsideAdminNetworks"/);
});

void test('users keep their pages and their return from the identity provider', async () => {
  for (const path of ['/account', '/auth/account/password', '/v1/messages', '/web/styles.css'])
    assert.equal((await request([], '192.0.2.7', path)).status, 200, path);
  for (const [realm, status] of Object.entries({ account: 200, operator: 403 })) {
    const begun = await request('all', '192.0.2.7', `/?realm=${realm}`);
    const cookie = begun.headers.get('set-cookie')?.split(';')[0];
    assert.equal((await request([], '192.0.2.7', '/auth/oidc/callback', cookie)).status, status, realm);
  }
});

void test('a malformed network is refused', () => {
  for (const value of ['office', '192.0.2.7/24', '192.0.2.7/0', '192.0.2.0/33'])
    assert.equal(key.read(value).value, undefined, value);
});
