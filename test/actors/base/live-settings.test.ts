import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LiveSettings } from '../../../actors/base/live-settings.ts';
import { settingDefaults } from '../../../actors/base/settings/protocol.ts';

void test('a setting that an older leader does not list has the default of this node', async () => {
  const settings = new LiveSettings({
    subscribe: () => () => undefined,
    inspect: async (name: string) => name === settingDefaults.name && { old: { value: '1' }, new: { value: '2' } },
    query: async () => ({ old: { value: '7' } }),
  } as never);
  await settings.load();
  assert.deepEqual(['old', 'new'].map(settings.read), ['7', '2']);
});
