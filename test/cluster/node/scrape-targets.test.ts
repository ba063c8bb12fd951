import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterMap, NodeRecord } from '../../../cluster/membership/metadata/protocol.ts';
import { aboutNode } from '../../../cluster/membership/node-description.ts';
import { scrapeTargetsOf } from '../../../cluster/node/scrape-targets.ts';
import { announcedListeners, configSchema } from '../../../app/config.ts';
import type { ScrapeQuery } from '../../../runtime/node/scrape-port.ts';

function node(number: number, sets: readonly string[], more: Partial<NodeRecord> = {}): NodeRecord {
  const own = [`hostname=mx${number}.example.org`, `mesh.listen=192.0.2.${number}:2580`, ...sets];
  const { config } = configSchema.load({ sets: own });
  const about = aboutNode(config, { version: '1', features: [], announced: announcedListeners(config) });
  return { ...about, id: `n${number}`, state: 'member', started: { version: '1' }, ...more } as unknown as NodeRecord;
}

const nodes = [
  node(1, ['https.listen=:443', 'node.region=west']),
  node(2, ['https.listen=:8443', 'http.listen=127.0.0.1:8080,[2001:db8::2]:8082'], { isStandby: true }),
  node(3, []),
  node(4, [], { duties: { keepsMail: true, takesMail: true, hostname: 'old.example.org' } }),
  node(5, [], { role: 'witness' }),
  node(6, [], { state: 'removed' }),
  node(7, [], { started: null }),
];
const map = { clusterId: 'c', nodes } as unknown as ClusterMap;
const targets = (query: ScrapeQuery) => scrapeTargetsOf(map, 'n1', query).flatMap((group) => group.targets);

void test('scrape targets: each node is listed with its own listener, an older one with the local port', () => {
  const byName = ['mx1.example.org:443', 'mx2.example.org:8443', 'old.example.org:443'];
  assert.deepEqual(targets({ listener: 'https', by: 'hostname' }), byName);
  const byAddress = ['127.0.0.1:8080', '[2001:db8::2]:8082', '192.0.2.3:8080', '192.0.2.4:8080'];
  assert.deepEqual(targets({ listener: 'http', by: 'address' }), byAddress);
});

void test('scrape targets: a node behind a load balancer is listed, if possible with a listener without the PROXY protocol', () => {
  const proxied = '{"address":":443","proxyProtocol":true,"trusted":["10.0.0.7"]}';
  const balanced = [
    node(1, [`https.listen=[${proxied}]`]),
    node(2, [`https.listen=[${proxied},{"address":":8443"}]`]),
    node(3, [`https.listen=[{"address":"127.0.0.1:8443"},${proxied}]`]),
  ];
  const groups = scrapeTargetsOf({ ...map, nodes: balanced }, 'n1', { listener: 'https', by: 'address' });
  assert.deepEqual(
    groups.flatMap((group) => group.targets),
    ['192.0.2.1:443', '192.0.2.2:8443', '192.0.2.3:443'],
  );
});

void test('scrape targets: the labels give the role and the region', () => {
  const groups = scrapeTargetsOf(map, 'n1', { listener: 'https', by: 'address' });
  assert.deepEqual(
    groups.map(({ labels }) => `${labels['__meta_ringpost_role']} ${labels['__meta_ringpost_region']}`),
    ['full west', 'standby ', 'full '],
  );
});

void test('scrape targets: a node without a map fails, and does not return an empty list', () => {
  assert.throws(() => scrapeTargetsOf(null, 'n1', { listener: 'http', by: 'address' }), { code: 'targetsUnknown' });
});
