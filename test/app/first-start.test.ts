/** Commands that reach a first node before it has founded its cluster. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { configSchema } from '../../app/config.ts';
import { setupParts } from '../../app/offline-node.ts';
import { clusterApi } from '../../cluster/admin/api.ts';
import { clusterPort } from '../../runtime/node/cluster-port.ts';
import { tempDir } from '../support/process-place.ts';

void test('commands that need the cluster wait until it is founded', async (t) => {
  const { config } = configSchema.load({ sets: [`data=${join(tempDir(t), 'node')}`], withNodeFile: true });
  await setupParts('ringpost', '0.2.0').withOfflineNode(config, undefined, async (core) => {
    const outcomes = await Promise.allSettled([
      clusterApi.createJoinToken.call(core, { expiresInMs: 60_000 }),
      clusterPort.setRegionSettings.call(core, { durability: 'majority' }),
      clusterApi.rotateAuthority.call(core),
    ]);
    assert.deepEqual(
      outcomes.map((outcome) => (outcome.status === 'fulfilled' ? 'done' : String(outcome.reason))),
      ['done', 'done', 'done'],
    );
  });
});
