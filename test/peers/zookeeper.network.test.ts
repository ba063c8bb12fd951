/** The ZooKeeper client against the real server: sessions, digest authentication and TLS. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Registration, Registry, RegistryOptions } from '../../cluster/discovery/registry.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { until } from '../../drill/harness/wait.ts';
import { atEnd } from '../support/process-place.ts';
import { enterOwnNetwork } from './own-network.ts';
import { startZooKeeper, zooKeeperClient } from './zookeeper.ts';

enterOwnNetwork();

function node(name: string, port: number, problem: string | null = null): Registration {
  const services = ['mesh', 'smtp'].map((service) => ({ name: service, host: '127.0.0.1', port, problem }));
  return { node: name, labels: {}, services };
}

const portsIn = async (client: Registry): Promise<number[]> =>
  (await client.listMesh()).map((address) => Number(address.split(':')[1])).sort((a, b) => a - b);

void test('ZooKeeper', requiresTool('java'), async (t) => {
  const { url, tlsUrl, tls } = await startZooKeeper(t, 3_000);
  const open = (at: string, options: Partial<RegistryOptions> = {}): Registry => {
    const client = zooKeeperClient(at, options);
    atEnd(t, () => client.close());
    return client;
  };

  await t.test('entries follow the address, the health and a drain', async () => {
    const at = `${url}/changes`;
    const [first, second, reader] = [open(at), open(at), open(at)];
    assert.deepEqual(await portsIn(reader), []);
    await Promise.all([first.register(node('n1', 1)), second.register(node('n2', 2))]);
    await first.register(node('n1', 3));
    assert.deepEqual(await portsIn(reader), [2, 3]);
    await first.register(node('n1', 3, 'not ready'));
    await second.deregister(node('n2', 2));
    await second.deregister(node('n2', 2));
    assert.deepEqual(await portsIn(reader), []);
    await second.register(node('n2', 2));
    assert.deepEqual(await portsIn(reader), [2]);
  });

  await t.test('a lost session expires, but not an idle one, nor an entry that was taken over', async () => {
    const at = `${url}/sessions`;
    const [idle, before, after, lost, reader] = [open(at), open(at), open(at), open(at), open(at)];
    await idle.register(node('n1', 1));
    await before.register(node('n2', 2));
    before.close();
    await after.register(node('n2', 2));
    // This session is the youngest, so without pings all others would expire no later.
    await lost.register(node('n3', 3));
    lost.close();
    assert.deepEqual(await portsIn(reader), [1, 2, 3]);
    await until('the lost session expires', async () => !(await portsIn(reader)).includes(3), 30_000, 200);
    assert.deepEqual(await portsIn(reader), [1, 2]);
  });

  await t.test('with digest authentication, others can read the entries but not change them', async () => {
    const at = `${url}/digest`;
    const login = { username: 'ringpost', password: 'pass:wörd' };
    await open(at, { login }).register(node('n1', 1));
    for (const other of [undefined, { ...login, password: 'wrong' }]) {
      const denied = { code: 'registryDenied' };
      await assert.rejects(open(at, { login: other }).register(node('n2', 2)), denied);
      await assert.rejects(open(at, { login: other }).register(node('n1', 2)), denied);
      await assert.rejects(open(at, { login: other }).deregister(node('n1', 1)), denied);
    }
    assert.deepEqual(await portsIn(open(at)), [1]);
    await open(at, { login }).register(node('n1', 3));
    assert.deepEqual(await portsIn(open(at)), [3]);
  });

  await t.test('TLS verifies the server and presents the client certificate', async () => {
    await open(tlsUrl, { tls, login: { username: 'ringpost', password: 'secret' } }).register(node('n1', 1));
    assert.deepEqual(await portsIn(open(url)), [1]);
    const untrusted = open(tlsUrl, { tls: { ...tls, ca: undefined } });
    await assert.rejects(untrusted.listMesh(), { code: 'DEPTH_ZERO_SELF_SIGNED_CERT' });
    const byAddress = open(tlsUrl.replace('localhost', '127.0.0.1'), { tls });
    await assert.rejects(byAddress.listMesh(), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
    await assert.rejects(open(tlsUrl, { tls: { ...tls, cert: undefined, key: undefined } }).listMesh());
    await assert.rejects(open(tlsUrl.replace('+tls', '')).listMesh(), /zk\+tls/);
  });
});
