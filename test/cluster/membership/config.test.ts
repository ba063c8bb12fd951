import assert from 'node:assert/strict';
import { test } from 'node:test';
import { livenessSettingsOf } from '../../../cluster/membership/config.ts';
import {
  assertLivenessSettings,
  type LivenessSettings,
  livenessSettings,
} from '../../../cluster/membership/liveness/settings.ts';
import { configSchema } from '../../../app/config.ts';

const machine = { hostname: 'mail.example.org', cores: 4 };

function settingsWith(min: string, max: string): LivenessSettings {
  const sets = [`failureDetection.timeoutMsMin=${min}`, `failureDetection.timeoutMsMax=${max}`];
  return livenessSettingsOf(configSchema.load({ machine, sets }).config);
}

void test('the timeout bounds reach the failure detector, which accepts their extreme values', () => {
  assert.deepEqual(livenessSettingsOf(configSchema.load({ machine, sets: [] }).config), livenessSettings);
  assert.deepEqual(settingsWith('2s', '5s'), { ...livenessSettings, silenceMs: 2_000, silenceMsMax: 5_000 });
  assertLivenessSettings(settingsWith('300ms', '300ms'));
  assertLivenessSettings(settingsWith('10s', '1min'));
});

void test('bounds that are out of range or contradict each other are rejected', () => {
  for (const [min, max] of [
    ['100ms', '5s'],
    ['1s', '2min'],
    ['5s', '2s'],
  ] as const) {
    assert.throws(() => settingsWith(min, max), { code: 'badConfigValue' });
  }
});
