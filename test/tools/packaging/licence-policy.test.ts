import assert from 'node:assert/strict';
import { test } from 'node:test';
import { licenceProblems } from '../../../packaging/licence-policy.ts';
import { lockedPackages } from '../../../packaging/lock-file.ts';

void test('licences: every locked package has an allowed licence', () => {
  assert.ok(lockedPackages().length > 100);
  assert.deepEqual(licenceProblems(lockedPackages()), []);
});

void test('licences: copyleft, unknown and missing licences are refused', () => {
  const isAllowed = (entry) => licenceProblems([['node_modules/a', { version: '1.0.0', ...entry }]]).length === 0;
  for (const license of ['MIT', '(MIT OR GPL-3.0-only)', 'MIT AND ISC']) assert.ok(isAllowed({ license }), license);
  const refused = [
    'GPL-3.0-only',
    'MPL-2.0',
    'MIT AND GPL-2.0-only',
    '(MIT OR ISC OR 0BSD) AND SSPL-1.0',
    'UNLICENSED',
    undefined,
  ];
  for (const license of refused) assert.ok(!isAllowed({ license }), license);
  assert.ok(isAllowed({ license: 'MPL-2.0', dev: true }));
  assert.ok(!isAllowed({ license: 'AGPL-3.0-only', dev: true }));
});
