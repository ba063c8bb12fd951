import assert from 'node:assert/strict';
import { test } from 'node:test';
import { configWith, loadWith } from './config-with.ts';

void test('discovery keys: URLs get their default port and name, also as seeds', () => {
  const { discovery, mesh } = configWith(
    'discovery.url=etcd://a, etcd+tls://[::1]:1/',
    'mesh.seeds=consul+tls://a zk://a/b/c',
  );
  assert.deepEqual(discovery.url, ['etcd://a:2379/ringpost', 'etcd+tls://[::1]:1/ringpost']);
  assert.deepEqual(mesh.seeds, ['consul+tls://a:8501/ringpost', 'zk://a:2181/b/c']);
});

void test('discovery keys: invalid values are refused without repeating a password', () => {
  for (const [set, message] of [
    ['discovery.url=etcd://ann:hunter2@a', /without credentials/],
    ['mesh.seeds=etcd://ann:hunter2@a', /without credentials/],
    ['mesh.seeds=consul://a?token=hunter2', /without credentials or a query/],
    ['discovery.url=http://a', /consul:\/\/HOST/],
    ['discovery.url=etcd://a/x,etcd://b/y', /different registries or paths/],
    ['discovery.url=consul://a,consul://b', /several Consul agents/],
    ['discovery.passwordFile=/secret', /without discovery.username/],
    ['discovery.key=/key.pem', /Only one of/],
    ['discovery.address=a:25', /without a port/],
  ] as const) {
    assert.throws(() => loadWith(set), { code: 'badConfigValue', message }, set);
    assert.throws(
      () => loadWith(set),
      (error: Error) => !error.message.includes('hunter2'),
      set,
    );
  }
});

void test('discovery keys: credentials without TLS get a warning, except on loopback', () => {
  const warningsOf = (url: string): string => loadWith(`mesh.seeds=${url}`, 'discovery.username=ann').warnings.join();
  assert.match(warningsOf('etcd://a'), /unencrypted. Use etcd\+tls/);
  assert.equal(warningsOf('etcd+tls://a') + warningsOf('etcd://127.0.0.1'), '');
});
