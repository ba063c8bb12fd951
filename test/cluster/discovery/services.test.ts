import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type NodeEndpoints, servicesOf } from '../../../cluster/discovery/services.ts';

const endpoints: NodeEndpoints = {
  meshAddress: '192.0.2.1:2580',
  listeners: new Map([
    ['smtp.listen', [{ host: '::', port: 25 }]],
    [
      'imaps.listen',
      [
        { host: '::1', port: 993 },
        { host: '192.0.2.2', port: 993 },
      ],
    ],
    ['http.listen', [{ host: '127.0.0.1', port: 8025 }]],
    ['pop3.listen', []],
  ]),
  configuredHost: '',
  interfaceHost: '192.0.2.3',
};

const listed = (changes: Partial<NodeEndpoints>): string =>
  servicesOf({ ...endpoints, ...changes }, null)
    .map(({ name, host }) => `${name}=${host}`)
    .join(' ');

void test('registered services: each has an address that other machines can reach', () => {
  assert.equal(listed({}), 'mesh=192.0.2.1 smtp=192.0.2.1 imaps=192.0.2.2');
  assert.equal(listed({ configuredHost: 'nat' }), 'mesh=192.0.2.1 smtp=nat imaps=nat');
  assert.equal(listed({ meshAddress: null }), 'smtp=192.0.2.3 imaps=192.0.2.2 http=127.0.0.1');
});

void test('registered services: the mesh stays healthy while the node is not ready', () => {
  assert.deepEqual(
    servicesOf(endpoints, 'cut off').map(({ problem }) => problem),
    [null, 'cut off', 'cut off'],
  );
});
