/** Which Authentication-Results fields count as claiming to be ours. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutForgedResults } from '../../../../../actors/inbound/inspect/authentication/forged-results.ts';
import { headerText } from '../../../../../actors/inbound/inspect/authentication/header-text.ts';

function isRenamed(field: string, names: readonly string[] | null = ['MX.example', 'xn--bcher-kva.example']): boolean {
  const message = Buffer.from(`Subject: test\r\n${field}\r\n\r\nAuthentication-Results: mx.example; in the body\r\n`);
  return withoutForgedResults(message, headerText(message), names) !== null;
}

void test('forged results: our name is found in any spelling', () => {
  const identifiers = [
    ...['mx.example', 'Mx.EXAMPLE.', 'mx.example 1', '"mx.example"', '"m\\x.example"', '\r\n\tmx.example\r\n '],
    ...['(a; (b)) mx.example', 'mx(a).example', '(mx.example', 'ｍｘ。example', 'mx\u200b.example', 'bücher.example'],
    ...['=?utf-8?b?bXguZXhhbXBsZQ==?=', `(${'x'.repeat(600)};) mx.example`, `(;${'x'.repeat(600)}) mx.example`],
  ];
  for (const identifier of identifiers)
    assert.ok(isRenamed(`Authentication-Results: ${identifier}; dmarc=pass`), identifier);
  for (const name of ['AUTHENTICATION-RESULTS:', 'Authentication-Results \t:', 'Authentication-Results\r\n :']) {
    assert.ok(isRenamed(`${name}mx.example; dmarc=pass`), name);
  }
});

void test('forged results: the fields of other servers and ARC sets are kept', () => {
  for (const field of [
    'Authentication-Results: other.example; spf=pass smtp.helo=mx.example',
    'Authentication-Results: mx.example.net; spf=pass',
    'Authentication-Results: other.example (amavis);\r\n dkim=pass',
    'Authentication-Results: spf=pass (sender IP is 192.0.2.1) smtp.mailfrom=a.example; dkim=none',
    'ARC-Authentication-Results: i=1; mx.example; dmarc=pass',
  ]) {
    assert.ok(!isRenamed(field), field);
  }
});

void test('forged results: every field is renamed while the names of the nodes are unknown', () => {
  assert.ok(isRenamed('Authentication-Results: other.example; spf=pass', null));
});
