// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AuthClient } from '../../../../support/auth-client.ts';
import { AuthWorld, minuteMs, origin } from './auth-world.ts';
import { Authenticator, type Ceremony } from './authenticator.ts';

async function enrolledOperator() {
  const world = new AuthWorld();
  await world.addOperator('olga');
  const browser = await world.withPassword('operator', 'olga');
  const key = new Authenticator();
  const credential = key.create((await browser.ok('passkeys/begin')).options, { origin });
  const { recoveryCodes, session } = await browser.ok('passkeys/confirm', { credential, label: 'Laptop' });
  assert.deepEqual([session.stage, recoveryCodes.length], ['complete', 10]);
  const assertion = async (client: AuthClient, ceremony: Partial<Ceremony> = {}) => {
    world.advance(1);
    return { credential: key.get((await client.ok('passkey/options')).options, { origin, ...ceremony }) };
  };
  const attempt = async (ceremony: Partial<Ceremony> = {}, client = world.browser('operator')) =>
    client.outcome('passkey', await assertion(client, ceremony));
  return { world, browser, key, assertion, attempt };
}

void test('a passkey signs in alone only with user verification, and after a password without it', async () => {
  const { world, attempt } = await enrolledOperator();
  const alone = world.browser('operator');
  assert.equal(await attempt({ isVerified: false }, alone), 'passkeyRejected');
  assert.equal(await attempt({}, alone), 'ok');
  assert.equal((await alone.ok('/admin/v1/whoami')).name, 'olga');
  const second = await world.withPassword('operator', 'olga');
  assert.equal(await attempt({ isVerified: false }, second), 'ok');
  assert.deepEqual((await second.get('session')).body.methods, ['password', 'passkey']);
});

void test('an assertion works once, on any node, and only while its challenge is valid', async () => {
  const { world, key, assertion } = await enrolledOperator();
  const send = (body: object) => world.browser('operator').outcome('passkey', body);
  const body = await assertion(world.browser('operator'));
  assert.deepEqual((await Promise.all([send(body), send(body)])).sort(), ['ok', 'passkeyRejected']);
  const { options } = await world.browser('operator').ok('passkey/options');
  const forged = Buffer.from(options.challenge, 'base64url').fill(0xff, 0, 1).toString('base64url');
  assert.equal(await send({ credential: key.get({ challenge: forged }, { origin }) }), 'passkeyRejected');
  const late = await assertion(world.browser('operator'));
  world.advance(5 * minuteMs);
  assert.equal(await send(late), 'passkeyRejected');
});

void test('a passkey is refused on another site, in another realm, for another user and after a counter went back', async () => {
  const { world, attempt } = await enrolledOperator();
  const other = 'https://mail.example.net';
  assert.equal(await attempt({ origin: other }), 'passkeyRejected');
  assert.equal(await attempt({ origin: other }, world.browser('operator', {}, other)), 'passkeyRejected');
  assert.equal(await attempt({}, world.browser('account')), 'passkeyRejected');
  await world.addOperator('otto');
  const otto = await world.withPassword('operator', 'otto');
  const credential = new Authenticator().create((await otto.ok('passkeys/begin')).options, { origin });
  await otto.ok('passkeys/confirm', { credential, label: '' });
  assert.equal(await attempt({}, await world.withPassword('operator', 'otto')), 'passkeyRejected');
  assert.deepEqual([await attempt({ counter: 5 }), await attempt({ counter: 5 })], ['ok', 'passkeyRejected']);
  await world.admin('operator-set', { name: 'olga', enabled: false });
  assert.equal(await attempt({ counter: 6 }), 'passkeyRejected');
});

void test('a removed passkey stops working, and a certificate attestation is not examined', async () => {
  const { browser, attempt } = await enrolledOperator();
  const [{ id }] = (await browser.get('factors')).body.passkeys;
  assert.equal(await browser.outcome('passkeys/remove', { id }), 'lastFactor');
  const { options } = await browser.ok('passkeys/begin');
  const add = (format: string) =>
    browser.outcome('passkeys/confirm', {
      credential: new Authenticator().create(options, { origin }, format),
      label: 'Phone',
    });
  assert.deepEqual([await add('android-key'), await add('none')], ['passkeyRejected', 'ok']);
  await browser.ok('passkeys/remove', { id });
  assert.equal(await attempt(), 'passkeyRejected');
});

void test('challenges store nothing but one key, and need a host name', async () => {
  const world = new AuthWorld();
  for (let i = 0; i < 10; i++) await world.browser('account').ok('passkey/options');
  assert.equal(world.signInRows().length, 1);
  assert.equal(
    await world.browser('account', {}, 'https://192.0.2.1').outcome('passkey/options'),
    'passkeyNeedsHostName',
  );
});

void test('a refused passkey is audited only after a right password', async () => {
  const { world, attempt } = await enrolledOperator();
  const elsewhere = { origin: 'https://mail.example.net' };
  assert.equal(await attempt(elsewhere), 'passkeyRejected');
  assert.doesNotMatch(world.auditText(), /passkeyRejected/);
  assert.equal(await attempt(elsewhere, await world.withPassword('operator', 'olga')), 'passkeyRejected');
  assert.match(world.auditText(), /passkeyRejected/);
});

void test('clients.hostname moves one-time links, and a passkey keeps working where it was added', async () => {
  const { world, attempt } = await enrolledOperator();
  const own = { webOrigin: 'http://localhost:8025', ownOrigin: `${origin}:8443` };
  const linked = async (node: object = {}): Promise<string> =>
    new URL((await world.admin('sign-in-link', {}, { ...own, ...node })).url).origin;
  assert.equal(await linked(), own.webOrigin);
  world.set({ 'clients.hostname': 'all.example.org' });
  assert.equal(await attempt(), 'ok');
  assert.equal(await linked(), 'https://all.example.org:8443');
  assert.equal(await linked({ ownOrigin: '' }), own.webOrigin);
  assert.equal(await linked({ isConsoleRestricted: true }), own.webOrigin);
  world.set({ 'auth.publicUrl': origin });
  assert.equal(await linked(), origin);
});
