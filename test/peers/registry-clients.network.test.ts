/** The clients of Consul and etcd against the real servers: what they store, and how they handle credentials and TLS. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { RegistryConnection } from '../../cluster/discovery/connection.ts';
import type { Registration } from '../../cluster/discovery/registry.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { systemClock as clock } from '../../runtime/base/clock.ts';
import { parseRegistryUrl } from '../../runtime/config/registry-url.ts';
import { configWith } from '../cluster/discovery/config-with.ts';
import { atEnd, tempDir } from '../support/process-place.ts';
import { enterOwnNetwork } from './own-network.ts';
import { base64, type RegistryServer, startConsul, startEtcd } from './registries.ts';

enterOwnNetwork();

const registration = (problem: string | null): Registration => ({
  node: 'n1',
  labels: { zone: 'a' },
  services: [
    { name: 'mesh', host: '127.0.0.1', port: 2580, problem: null },
    { name: 'smtp', host: '127.0.0.1', port: 2525, problem },
  ],
});

function clientOf(t: TestContext, { url, sets }: Pick<RegistryServer, 'url' | 'sets'>, ...more: string[]) {
  const keys = configWith(...sets, 'discovery.ttlMs=300000', ...more).discovery;
  const connection = new RegistryConnection([parseRegistryUrl(url)!], { keys, clock, environment: {} });
  atEnd(t, () => connection.close());
  return {
    register: (problem: string | null = null) => connection.call((each) => each.register(registration(problem))),
    deregister: () => connection.call((each) => each.deregister(registration(null))),
  };
}

/** @param secretKey the key that names the file with the secret */
async function assertRefusals(t: TestContext, server: RegistryServer, secretKey: string): Promise<void> {
  const wrong = join(tempDir(t), 'secret');
  writeFileSync(wrong, 'wrong-secret');
  const anonymous = ['discovery.tokenFile=', 'discovery.username=', 'discovery.passwordFile='];
  const cases = [
    ['a wrong secret', 'registryDenied', clientOf(t, server, `${secretKey}=${wrong}`)],
    ['no secret', 'registryDenied', clientOf(t, server, ...anonymous)],
    ['a name without rights', 'registryDenied', clientOf(t, { ...server, url: server.url.replace(/\w+$/, 'other') })],
    ['an untrusted server', 'registryUnreachable', clientOf(t, server, 'discovery.caFile=')],
    [
      'a wrong host name',
      'registryUnreachable',
      clientOf(t, { ...server, url: server.url.replace('localhost', '127.0.0.1') }),
    ],
    ['no client certificate', 'registryUnreachable', clientOf(t, server, 'discovery.certificate=', 'discovery.key=')],
  ] as const;
  for (const [what, code, client] of cases) await assert.rejects(client.register(), { code }, what);
}

void test('Consul', async (t) => {
  const server = await startConsul(t);
  const checks = async (): Promise<string[]> => {
    const all = (await server.admin('GET', '/v1/agent/checks')) as Record<string, Record<string, string>>;
    return Object.values(all).map(({ ServiceID, Status, Output }) => `${ServiceID} ${Status} ${Output}`);
  };
  const [mesh, smtp] = ['ringpost-mesh-n1 passing ready', 'ringpost-smtp-n1 passing ready'];
  const client = clientOf(t, server);

  await t.test('the checks follow the health of the node', async () => {
    await client.register('space: the disk is full');
    assert.deepEqual(await checks(), [mesh, 'ringpost-smtp-n1 critical space: the disk is full']);
    await client.register();
    assert.deepEqual(await checks(), [mesh, smtp]);
    const { Service, Address, Port, Meta } = (await server.admin(
      'GET',
      '/v1/agent/service/ringpost-smtp-n1',
    )) as Record<string, unknown>;
    assert.deepEqual([Service, Address, Port, Meta], ['ringpost-smtp', '127.0.0.1', 2525, { node: 'n1', zone: 'a' }]);
  });

  await t.test('a service that the agent has lost is registered again', async () => {
    await server.admin('PUT', '/v1/agent/service/deregister/ringpost-smtp-n1');
    await client.register();
    assert.deepEqual(await checks(), [mesh, smtp]);
  });

  await t.test('deregistering twice is no error', async () => {
    await client.deregister();
    await client.deregister();
    assert.deepEqual(await checks(), []);
  });

  await t.test('bad credentials and certificates are reported', (t) =>
    assertRefusals(t, server, 'discovery.tokenFile'),
  );
});

void test('etcd', requiresTool('etcd'), async (t) => {
  const server = await startEtcd(t);
  type Stored = Record<'key' | 'value' | 'lease' | 'mod_revision', string>;
  const stored = async (): Promise<Stored[]> => {
    const range = { key: base64('/ringpost/'), range_end: base64('/ringpost0') };
    return ((await server.admin('POST', '/v3/kv/range', range)) as { kvs?: Stored[] }).kvs ?? [];
  };
  const paths = async (): Promise<string[]> => (await stored()).map(({ key }) => atob(key));
  const [mesh, smtp] = ['/ringpost/mesh/n1', '/ringpost/smtp/n1'];
  const client = clientOf(t, server);

  await t.test('only healthy services have a key, and a renewal writes nothing', async () => {
    await client.register();
    const before = await stored();
    assert.deepEqual(JSON.parse(atob(before[1]!.value)), {
      node: 'n1',
      host: '127.0.0.1',
      port: 2525,
      labels: { zone: 'a' },
    });
    await client.register();
    assert.deepEqual(await stored(), before);
    await client.register('space: the disk is full');
    assert.deepEqual(await paths(), [mesh]);
  });

  await t.test('a lost lease is replaced, and a new client takes over the keys', async () => {
    const revoke = (lease: string) => server.admin('POST', '/v3/lease/revoke', { ID: lease });
    await revoke((await stored())[0]!.lease);
    await client.register();
    assert.deepEqual(await paths(), [mesh, smtp]);
    const { lease } = (await stored())[0]!;
    await clientOf(t, server).register();
    await revoke(lease);
    assert.deepEqual(await paths(), [mesh, smtp]);
  });

  await t.test('the client logs in again when its token is no longer valid', async () => {
    await server.admin('POST', '/v3/auth/user/changepw', { name: 'ringpost', password: 'node password' });
    await client.deregister();
    await client.deregister();
    assert.deepEqual(await paths(), []);
  });

  await t.test('bad credentials and certificates are reported', (t) =>
    assertRefusals(t, server, 'discovery.passwordFile'),
  );
});
