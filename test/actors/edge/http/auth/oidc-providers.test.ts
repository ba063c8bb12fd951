/** The settings of each recipe in the manual, against a mock with the quirks of that provider. */
// Tier: heavy
import assert from 'node:assert/strict';
import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { emailProblemOf } from '../../../../../actors/directory/oidc/identity.ts';
import { AuthWorld, ann } from './auth-world.ts';

const manual = readFileSync(new URL('../../../../../docs/setup/identity-providers.md', import.meta.url), 'utf8');
const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const clientId = '12-ab.apps.example';

function jwtOf(claims: object): string {
  const signed = [{ alg: 'ES256' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${signed}.${sign('sha256', Buffer.from(signed), { key: privateKey, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
}

async function recipeWorld(t: TestContext, heading: string) {
  const methods: string[] = [];
  let tokens = {};
  const answer = async (request: IncomingMessage): Promise<object> => {
    if (request.url === '/keys') return { keys: [publicKey.export({ format: 'jwk' })] };
    if (request.url !== '/token') {
      const endpoints = {
        authorization_endpoint: issuer,
        token_endpoint: `${issuer}/token`,
        jwks_uri: `${issuer}/keys`,
      };
      return { issuer, ...endpoints, id_token_signing_alg_values_supported: ['ES256'] };
    }
    const [form, basic] = [new URLSearchParams(await text(request)), request.headers.authorization];
    methods.push(basic === undefined ? 'post' : 'basic');
    const login = basic === undefined ? `${form.get('client_id')}:${form.get('client_secret')}` : atob(basic.slice(6));
    return (heading === 'Google' ? login : decodeURIComponent(login)) === `${clientId}:secret`
      ? tokens
      : { error: 'invalid_client' };
  };
  const server = createServer((request, response) => {
    void answer(request).then((body) =>
      response.writeHead('error' in body ? 401 : 200, { 'content-type': 'application/json' }).end(JSON.stringify(body)),
    );
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const recipe = manual.split('\n## ').find((section) => section.startsWith(heading))!;
  const settings = Object.fromEntries(
    [...recipe.matchAll(/^ringpost set (\S+) '?([^'\n]+)/gm)].map((match) => match.slice(1)),
  );
  const world = new AuthWorld();
  world.set({ ...settings, 'oidc.issuer': issuer, 'oidc.clientId': clientId, 'oidc.clientSecret': 'secret' });
  await world.addAccount();
  /** Returns the stage of the session, or the logged reason. */
  const signIn = async (
    realm: 'account' | 'operator',
    claims: object,
    access = {},
    browser = world.browser(realm),
  ): Promise<string> => {
    const {
      nonce,
      state,
      redirect_uri: callback,
    } = Object.fromEntries(new URL((await browser.ok('oidc')).url).searchParams);
    const common = { iss: issuer, sub: 'u1', aud: clientId, iat: 1, exp: 2 ** 32 };
    tokens = {
      token_type: 'Bearer',
      id_token: jwtOf({ ...common, nonce, ...claims }),
      access_token: jwtOf({ ...common, ...access }),
    };
    const { headers } = await browser.get(`${callback}?code=c&state=${state}`);
    if (!headers.get('location')!.includes('#error=')) return await browser.stage();
    return String(world.logged.findLast(({ code }) => String(code).startsWith('oidc'))!.reason);
  };
  return { world, methods, signIn };
}

void test('Google: the client falls back to the posted secret, and only a verified address has a role', async (t) => {
  const { world, methods, signIn } = await recipeWorld(t, 'Google');
  const claims = { email: ann, email_verified: true };
  assert.equal(await signIn('account', claims), 'complete');
  assert.match(await signIn('operator', { email: 'olga@example.org' }), /email_verified.*missing/);
  assert.match(await signIn('operator', {}, { email: 'olga@example.org' }), /email is missing/);
  assert.equal(await signIn('operator', { ...claims, email: 'olga@example.org' }), 'enrol');
  assert.deepEqual(methods.splice(0), ['basic', 'post', 'post', 'post', 'post']);
  world.set({ 'oidc.clientAuth': 'basic' });
  assert.match(await signIn('account', claims), /invalid_client/);
  world.set({ 'oidc.clientAuth': 'post' });
  assert.equal(await signIn('account', claims), 'complete');
  assert.deepEqual(methods, ['basic', 'post']);
  world.set({ 'oidc.clientAuth': 'auto', 'oidc.clientSecret': 'wrong' });
  assert.match(await signIn('account', claims), /invalid_client/);
});

void test('Google: a personal account does not verify an address of another domain', () => {
  const problemOf = (more: object) =>
    emailProblemOf({
      issuer: 'https://accounts.google.com',
      subject: '1',
      claims: { email: ann, email_verified: true, ...more },
    });
  assert.match(problemOf({})!, /hd is missing/);
  assert.equal(problemOf({ hd: 'example.org' }), null);
});

void test('Entra ID: xms_edov verifies an address, and a link to the groups changes no role', async (t) => {
  const { world, signIn } = await recipeWorld(t, 'Microsoft');
  assert.match(await signIn('account', { email: ann }), /xms_edov.*missing/);
  assert.match(await signIn('account', { email: ann, xms_edov: false }), /not true/);
  assert.equal(await signIn('account', { email: ann, xms_edov: true }), 'complete');
  world.set({ 'oidc.secondFactor': 'provider' });
  const browser = world.browser('operator');
  assert.equal(await signIn('operator', { roles: ['mail-admins'] }, {}, browser), 'complete');
  world.set({ 'oidc.groupsClaim': 'groups' });
  assert.match(await signIn('operator', { _claim_names: { groups: 'src1' } }), /a link/);
  assert.deepEqual((await browser.ok('/admin/v1/whoami')).roles, ['admin']);
  assert.match(await signIn('operator', {}), /groups is missing/);
  assert.equal(await browser.stage(), 'signedOut');
});

void test("Keycloak: the user's own access token gives roles, but never an address", async (t) => {
  const { signIn } = await recipeWorld(t, 'Keycloak');
  const access = { realm_access: { roles: ['mail-admins'] }, email: ann, email_verified: true };
  assert.match(await signIn('operator', {}, { ...access, sub: 'u2' }), /realm_access.roles is missing/);
  assert.equal(await signIn('operator', {}, access), 'enrol');
  assert.match(await signIn('account', { email: ann }, access), /email_verified.*missing/);
});

void test('authentik: the default mapping opens no account, whatever else the token has', async (t) => {
  const { signIn } = await recipeWorld(t, 'authentik');
  const claims = { email: ann, email_verified: false, xms_edov: true, groups: ['mail-admins'] };
  assert.match(await signIn('account', claims), /not true/);
  assert.equal(await signIn('operator', claims), 'enrol');
  assert.equal(await signIn('account', { ...claims, email_verified: true }), 'complete');
});
