/** A node of a cluster of two starts while the other one is off: it runs, and does what it was told when the other is back. */
// Tier: long
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../drill/harness/wait.ts';
import { nodeProgram } from '../../drill/harness/child.ts';
import { statusJson } from '../../cluster/admin/status/screens.ts';
import type { ClusterReport } from '../../cluster/admin/status/report.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { programPath, RingpostNode } from '../../drill/harness/process-node.ts';
import { ann, nodeFor, ownedBy, tempDir } from '../support/process-place.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { wording } from '../support/wording.ts';

const togetherMsMax = 200_000;

void test('start: a node that waits for the others runs, says so, and is given its settings when they are there', async (t) => {
  const directory = tempDir(t);
  const place = `127.0.0.1:${await steadyPort()}`;
  const first = await nodeFor(t, { dataDir: join(directory, 'n1'), sets: [`mesh.listen=${place}`] });
  const token = expectDone(await first.cli(['token', 'create']), 'token create')
    .toString('utf8')
    .trim();
  const dataDir = join(directory, 'n2');
  const mesh = ['--set', `mesh.listen=127.0.0.1:${await steadyPort()}`];
  const words = [programPath, 'join', place, '--token', token, '--data', dataDir, '--node', 'n2', ...mesh];
  expectDone(await runCommand(nodeProgram(), words), 'join');
  const second = ownedBy(t, await RingpostNode.start({ dataDir, words: ['start'] }));
  const isGrown = async (): Promise<boolean> => {
    const { nodes, shards, metadata } = statusJson((await first.admin<ClusterReport>('cluster-report'))!);
    return metadata.voters?.length === 2 && nodes.every(({ replicas }) => replicas === shards.total);
  };
  await until('every shard has two copies', isGrown, togetherMsMax, 1_000);
  await Promise.all([first.kill(), second.kill()]);

  const { spec, smtpPort, httpPort } = first;
  const sets = [...(spec.sets ?? []), 'relay=127.0.0.1:2626'];
  const again = ownedBy(t, await RingpostNode.spawn({ ...spec, smtpPort, httpPort, sets, words: ['quickstart', ann] }));
  const isSaid = (): boolean => wording.waitingForNodes.test(again.log);
  await until('it says what it waits for', isSaid, 120_000).catch((error: unknown) => {
    throw new Error(again.lastWords, { cause: error });
  });
  assert.match(again.log, wording.settingDeferred('relay'));
  ownedBy(t, await second.restart());
  const isSet = async (): Promise<boolean> =>
    (await again.cli(['settings', '--json'])).stdout.toString('utf8').includes('127.0.0.1:2626');
  await until('the relay is set', isSet, 60_000, 1_000);
});
