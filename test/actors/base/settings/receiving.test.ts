import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSetting } from '../../../support/tables.ts';

void test('the settings for receiving and logins have one stored spelling', () => {
  for (const [key, given, stored] of [
    ['smtp.bareLineEnds', 'Normalize', 'normalise'],
    ['smtp.bareLineEnds', 'refuse', 'refuse'],
    ['smtp.overQuotaIsPermanent', 'TRUE', 'true'],
    ['auth.defaultDomain', '@Bücher.example.', 'xn--bcher-kva.example'],
    ['auth.defaultDomain', 'none', ''],
  ] as const) {
    assert.equal(parseSetting(key, given).value, stored);
  }
  assert.throws(() => parseSetting('smtp.bareLineEnds', 'keep'), { code: 'badSetting' });
  assert.throws(() => parseSetting('auth.defaultDomain', 'ann@example.org'), { code: 'badSetting' });
});
