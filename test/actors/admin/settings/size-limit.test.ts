import { deepEqual, equal, match } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { sizeLimitKey, sizeLimitOf } from '../../../../actors/base/settings/protocol.ts';
import { splitSets } from '../../../../actors/base/settings/seeds.ts';
import { settingCatalogue } from '../../../../app/catalogues.ts';
import { configSchema } from '../../../../app/config.ts';
import { tempDir } from '../../../support/process-place.ts';
import { say } from '../admin-world.ts';

void test('the size limit is still a configuration key in a file and in --set', (t) => {
  const file = join(tempDir(t), 'ringpost.toml');
  writeFileSync(file, '[limits]\nmessageBytesMax = "300MB"\n');
  equal(configSchema.load({ file, alsoKnown: settingCatalogue.names }).config.limits.messageBytesMax, 300 * 2 ** 20);

  const sets = [`${sizeLimitKey}=300MB`];
  deepEqual(splitSets(settingCatalogue, sets), { node: sets, cluster: [], warnings: [] });
});

void test('the setting overrides the key, up to the ceiling of the node', () => {
  const node = { messageBytesMax: 35, messageBytesCeiling: 60 };
  deepEqual(
    [undefined, 'config', '10', '50', '90'].map((value) => sizeLimitOf(node, value)),
    [35, 35, 10, 50, 60],
  );
});

void test('set and get say how to change a configuration key', async (t) => {
  for (const line of ['set smtp.threads 2', 'get smtp.threads']) {
    const { err } = await say([...line.split(' '), '--data', tempDir(t)]);
    match(err, /is a configuration key[^]*ringpost\.toml[^]*RINGPOST_SMTP_THREADS[^]*unknownSetting/);
  }
});
