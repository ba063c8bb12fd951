import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { browserApis } from './browser-apis.ts';
import { plant } from './plant.ts';

void test('rule: a new API is found in a page, but not in an optional call or on the server', () => {
  const source = [
    'URL.parse(text);',
    'Promise.withResolvers<void>();',
    'menu.showPopover?.();',
    'URL.canParse(text);',
  ].join('\n');
  deepEqual(plant(browserApis, { 'web/a.ts': source, 'runtime/a.ts': source }), [
    'web/a.ts:1 calls URL.parse',
    'web/a.ts:2 calls Promise.withResolvers',
  ]);
});
