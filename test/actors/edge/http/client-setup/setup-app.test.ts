/** What mail programs are told when they ask how to set themselves up. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setupApp } from '../../../../../actors/edge/http/client-setup/setup-app.ts';
import type { ClientService } from '../../../../../actors/base/config/client-services.ts';
import { type AdminWorld, adminWorld } from '../../../admin/admin-world.ts';
import { cpuBudget } from '../../../../support/cpu-time.ts';

const host = 'mail.example.org';
const services: readonly ClientService[] = [
  { protocol: 'imap', host, port: 993, tls: 'implicit' },
  { protocol: 'imap', host, port: 143, tls: 'starttls' },
  { protocol: 'submission', host, port: 587, tls: 'starttls' },
];

let world: AdminWorld;
before(async () => {
  world = await adminWorld();
  await world.json(['domain', 'add', 'example.org']);
});
after(() => world.stop());

const app = (offered = services) =>
  setupApp({ core: world.context.core, services: offered, bug: (_, error) => assert.fail(String(error)) });

/** Elements that hold text alone, in order. */
const texts = (xml: string, name: string): string[] =>
  [...xml.matchAll(new RegExp(`<${name}>([^<]*)</${name}>`, 'g'))].map(([, text]) => String(text));

void test('autoconfig: servers in the order in which they should be tried, by address or by name of the host', async () => {
  const path = '/mail/config-v1.1.xml?emailaddress=ann%40Example.ORG';
  const answer = await app().request(path);
  assert.equal(answer.headers.get('content-type'), 'application/xml; charset=utf-8');
  const xml = await answer.text();
  assert.match(
    xml,
    /^<\?xml version="1.0" encoding="UTF-8"\?>\n<clientConfig version="1.1">\n<emailProvider id="example.org">/,
  );
  assert.deepEqual(texts(xml, 'port'), ['993', '143', '587']);
  assert.deepEqual(texts(xml, 'socketType'), ['SSL', 'STARTTLS', 'STARTTLS']);
  assert.deepEqual(
    [...xml.matchAll(/Server type="(\w+)"/g)].map(([, type]) => type),
    ['imap', 'imap', 'smtp'],
  );
  assert.deepEqual(new Set(texts(xml, 'username')), new Set(['%EMAILADDRESS%']));
  for (const name of ['example.org', 'autoconfig.example.org:8080']) {
    const byHost = await app().request('/.well-known/autoconfig/mail/config-v1.1.xml', { headers: { host: name } });
    assert.equal(await byHost.text(), xml, name);
  }
});

const discover = (address: string, path = '/autodiscover/autodiscover.xml') => {
  const request = `<Autodiscover xmlns="x"><Request><EMailAddress>${address}</EMailAddress></Request></Autodiscover>`;
  return app().request(path, { method: 'POST', body: request });
};

void test('autodiscover: one server of a kind, with the address as it was given', async () => {
  const answer = await discover('o&apos;ann&amp;co@example.org', '/Autodiscover/Autodiscover.xml');
  const xml = await answer.text();
  assert.deepEqual(texts(xml, 'Type'), ['IMAP', 'SMTP']);
  assert.deepEqual(texts(xml, 'Port'), ['993', '587']);
  assert.deepEqual(texts(xml, 'SSL'), ['on', 'off']);
  assert.deepEqual(texts(xml, 'Encryption'), ['SSL', 'TLS']);
  assert.equal(texts(xml, 'LoginName')[0], "o'ann&#38;co@example.org");
});

void test('nothing is told of domains of others, or where there is nothing to use', async () => {
  const statuses = await Promise.all([
    app().request('/mail/config-v1.1.xml?emailaddress=ann@example.net'),
    app().request('/mail/config-v1.1.xml?emailaddress=%00'),
    app([]).request('/mail/config-v1.1.xml?emailaddress=ann@example.org'),
    discover('ann@example.net'),
    discover(''),
  ]);
  assert.deepEqual(
    statuses.map(({ status }) => status),
    [404, 404, 404, 404, 404],
  );
});

void test('autodiscover: blanks in place of an address cost no time', async () => {
  const assertWithinBudget = cpuBudget(2_000);
  assert.equal((await discover(`${' '.repeat(3_000)}<x/>`)).status, 404);
  assertWithinBudget();
  assert.equal(texts(await (await discover('\n  ann@example.org  ')).text(), 'LoginName')[0], 'ann@example.org');
});
