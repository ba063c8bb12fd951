/** Which addresses of a host may be dialled. The resolver is a table, and nothing here opens a connection. */
import assert from 'node:assert/strict';
import { isIP } from 'node:net';
import { test } from 'node:test';
import { courierLimits } from '../../../../actors/delivery/courier/limits.ts';
import { addressesOf } from '../../../../actors/delivery/courier/next-hops.ts';
import type { Resolver } from '../../../../actors/base/dns/resolver.ts';
import { wayOf } from '../../../../actors/delivery/delivery-domain/policy.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';

/** The addresses to dial, or the text of the deferral. */
async function chosen(
  published: readonly string[],
  settings: Readonly<Record<string, string>> = {},
  host = 'mx.example.net',
): Promise<readonly string[] | string> {
  const resolver: Resolver = {
    mx: () => Promise.reject(new Error('not asked')),
    addresses(_, family) {
      const records = published.filter((ip) => isIP(ip) === family);
      const found = { status: 'found', records, ttl: 60, authenticated: false } as const;
      return Promise.resolve(records.length > 0 ? found : { status: 'none', authenticated: false });
    },
    local: () => Promise.resolve([]),
  };
  const values = Object.entries(settings).map(([key, value]) => [key, { value, isDefault: false }] as const);
  const found = await addressesOf({ host, port: 25 }, wayOf('example.net', Object.fromEntries(values)), {
    resolver,
    random: systemRandom,
    own: { hostname: 'here.example', listening: [] },
    limits: courierLimits,
    smtpPort: 25,
    isOurs: () => Promise.resolve(false),
  });
  return found.ok ? found.value : `${found.verdict.outcome}: ${found.verdict.reply.text}`;
}

const local = ['127.0.0.1', '127.9.9.9', '0.0.0.0', '169.254.1.1', '::', '::1', '0:0:0:0:0:0:0:1', 'fe80::1'];
const mapped = ['::ffff:127.0.0.1', '::ffff:7f00:1', '::ffff:169.254.1.1', '::ffff:0.0.0.0'];

void test('local addresses are refused for MX hosts and address literals, unless allowed', async () => {
  for (const ip of [...local, ...mapped]) {
    assert.match(String(await chosen([ip])), /^deferred: .*queue\.allowLocalMx/, ip);
    assert.match(String(await chosen([], {}, ip)), /^deferred: .*queue\.allowLocalMx/, ip);
    assert.deepEqual(await chosen([ip], { 'queue.allowLocalMx': 'true' }), [ip]);
    assert.deepEqual(await chosen([ip], { relay: 'mx.example.net:25' }), [ip]);
  }
});

void test('other addresses of the same host are still used, private ones included', async () => {
  assert.deepEqual(await chosen([...local, '10.0.0.1', '2001:db8::1']), ['10.0.0.1', '2001:db8::1']);
});

void test('every address of a host gets its turn, and IPv4 comes first', async () => {
  const ipv4 = ['192.0.2.1', '192.0.2.2', '192.0.2.3', '192.0.2.4'];
  const firsts = new Set<string | undefined>();
  for (let round = 0; round < 200; round++) {
    const addresses = await chosen(['2001:db8::1', ...ipv4]);
    assert.deepEqual([addresses.length, addresses[2]], [3, '2001:db8::1']);
    firsts.add(addresses[0]);
  }
  assert.deepEqual(firsts, new Set(ipv4));
});

void test('queue.ipVersions limits what is dialled, except a relay given as an address', async () => {
  const both = ['192.0.2.1', '2001:db8::1'];
  const ipv4 = { 'queue.ipVersions': 'ipv4' };
  assert.deepEqual(await chosen(both, ipv4), ['192.0.2.1']);
  assert.deepEqual(await chosen(both, { 'queue.ipVersions': 'ipv6' }), ['2001:db8::1']);
  assert.match(String(await chosen(['2001:db8::1'], ipv4)), /^deferred: .*no IPv4 address.*queue\.ipVersions/);
  assert.match(String(await chosen([], ipv4, '2001:db8::1')), /^deferred: .*no IPv4 address/);
  assert.deepEqual(await chosen([], { ...ipv4, relay: '[2001:db8::1]:25' }, '2001:db8::1'), ['2001:db8::1']);
});
