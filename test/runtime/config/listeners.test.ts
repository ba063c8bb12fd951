import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidValueError } from '../../../runtime/config/fields.ts';
import { type ListenerRules, parseListeners, proxyMatcher } from '../../../runtime/config/listeners.ts';
import { configSchema } from '../../../app/config.ts';

const smtp: ListenerRules = { tls: ['starttls', 'none', 'implicit'] };
const http = (value: string): string[] =>
  configSchema
    .load({ sets: [`http.listen=${value}`] })
    .config.http.listen.map(({ host, port, tls }) => `${host} ${port} ${tls}`);

const short = (value: unknown): string[] =>
  parseListeners(value, smtp).map(({ host, port, tls }) => `${host} ${port} ${tls}`);

void test('the short form is an address, several with commas, or off', () => {
  assert.deepEqual(short('127.0.0.1:2525'), ['127.0.0.1 2525 starttls']);
  assert.deepEqual(short('[::1]:25'), ['::1 25 starttls']);
  assert.deepEqual(short(':25'), [':: 25 starttls']);
  assert.deepEqual(short('localhost:0'), ['127.0.0.1 0 starttls']);
  assert.deepEqual(short('127.0.0.1:25, [::1]:25'), ['127.0.0.1 25 starttls', '::1 25 starttls']);
  assert.deepEqual(short(['127.0.0.1:25', '[::1]:25']), ['127.0.0.1 25 starttls', '::1 25 starttls']);
  assert.deepEqual(short('off'), []);
});

void test('HTTP is in clear on loopback and in TLS elsewhere, unless told', () => {
  assert.deepEqual(http('127.0.0.1:80'), ['127.0.0.1 80 none']);
  assert.deepEqual(http(':443'), [':: 443 implicit']);
  assert.deepEqual(http('[{"address": ":80", "tls": "none"}]'), [':: 80 none']);
});

void test('the long form has TLS and trusted proxies, as TOML or as JSON', () => {
  const long = [{ address: '10.0.0.1:25', tls: 'none', proxyProtocol: true, trusted: ['10.0.0.7'] }];
  const expected = [{ host: '10.0.0.1', port: 25, tls: 'none', proxyProtocol: true, trusted: ['10.0.0.7'] }];
  assert.deepEqual(parseListeners(long, smtp), expected);
  assert.deepEqual(parseListeners(JSON.stringify(long), smtp), expected);
});

void test('what is no listener is refused, and so is a proxy that nobody vouches for', () => {
  const refused = [
    ...['25', '127.0.0.1', '::1:25', 'mail.example.org:25', ':65536', '', '[{"address"', 5, [5], [null], [{}]],
    ...[[{ address: ':25', tls: 'yes' }], [{ address: ':25', port: 25 }], [{ address: ':25', proxyProtocol: true }]],
    [{ address: ':25', proxyProtocol: true, trusted: ['everybody'] }],
  ];
  for (const value of refused) {
    assert.throws(() => parseListeners(value, smtp), InvalidValueError, JSON.stringify(value));
  }
  assert.throws(() => http('[{"address": ":443", "tls": "starttls"}]'), { code: 'badConfigValue' });
});

void test('a trusted proxy is known however its address is spelt', () => {
  const trusted = ['2001:DB8:0:0::07', '::FFFF:10.0.0.7', 'FE80::01%eth0', '10.0.0.8'];
  const [listener] = parseListeners([{ address: ':993', proxyProtocol: true, trusted }], smtp);
  assert.deepEqual(listener?.trusted, ['2001:db8::7', '10.0.0.7', 'fe80::1%eth0', '10.0.0.8']);
});

void test('trusted proxies may be networks, but not the whole internet or a mistyped one', () => {
  const trustedOf = (...trusted: string[]): readonly string[] =>
    parseListeners([{ address: ':993', proxyProtocol: true, trusted }], smtp)[0]?.trusted ?? [];
  const isTrusted = proxyMatcher(trustedOf('10.1.0.0/24', '2001:DB8::/32', 'fe80::1%eth0'));
  for (const address of ['10.1.0.255', '::ffff:10.1.0.1', '2001:db8:5::1', 'fe80::1%eth0'])
    assert.ok(isTrusted(address), address);
  for (const address of ['10.1.1.0', '2001:db9::1', 'fe80::1%eth1', '']) assert.ok(!isTrusted(address), address);
  assert.throws(() => trustedOf('0.0.0.0/0'), /whole internet/);
  assert.throws(() => trustedOf('10.1.0.7/2'), /bits set beyond its prefix/);
});
