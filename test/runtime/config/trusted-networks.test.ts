/** How lists of networks are read, and which addresses they match. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { networkMatcher } from '../../../runtime/base/ip-networks.ts';
import { configSchema } from '../../../app/config.ts';

const read = (value: string): readonly string[] =>
  configSchema.load({ sets: [`smtp.trustedNetworks=${value}`] }).config.smtp.trustedNetworks;

void test('trusted networks: each is kept in its usual spelling', () => {
  assert.deepEqual(configSchema.load().config.smtp.trustedNetworks, []);
  assert.deepEqual(read('192.0.2.7, 10.1.0.0/24 2001:DB8:0::/32 [::1]/128 [::ffff:127.0.0.0]/104'), [
    '192.0.2.7/32',
    '10.1.0.0/24',
    '2001:db8::/32',
    '::1/128',
    '127.0.0.0/8',
  ]);
});

void test('trusted networks: the whole internet and typing errors are refused', () => {
  for (const all of ['0.0.0.0/0', '::/0', '::ffff:0:0/96']) assert.throws(() => read(all), /whole internet/, all);
  assert.throws(() => read('192.0.2.7/2'), /the network would be 192\.0\.0\.0\/2/);
  for (const bad of ['10.0.0/8', '10.0.0.0/33', '10.0.0.0/', 'printer.example', 'fe80::1%eth0'])
    assert.throws(() => read(bad), /is not an IP address or network/, bad);
});

void test('trusted networks: an address matches only within its family and prefix', () => {
  const matches = networkMatcher(['10.1.0.0/23', 'fe80::/64', '::/8']);
  for (const address of ['10.1.0.0', '10.1.1.255', '::ffff:10.1.0.9', '::FFFF:a01:9', 'fe80::1%eth0', '::1'])
    assert.ok(matches(address), address);
  for (const address of ['10.1.2.0', '10.0.255.255', '::ffff:192.0.2.1', 'fe80:0:0:1::1', '', 'x', '10.1.0.0/23'])
    assert.ok(!matches(address), address);
});
