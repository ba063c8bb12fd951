/** A directory that `quickstart` made becomes a cluster of three by two joins, under mail. */
// Tier: long
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../drill/harness/wait.ts';
import { nodeProgram } from '../../drill/harness/child.ts';
import { statusJson } from '../../cluster/admin/status/screens.ts';
import type { ClusterReport } from '../../cluster/admin/status/report.ts';
import { copiesEveryMs } from '../../drill/harness/process-cluster.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { programPath, RingpostNode } from '../../drill/harness/process-node.ts';
import { ann, atEnd, nodeFor, ownedBy, tempDir } from '../support/process-place.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { names, sendUntilAccepted } from '../support/process-senders.ts';

const mailsBefore = 1_000;
const sessions = 8;
/** 257 groups take two copies each, on cores that run other tests. */
const grownMsMax = 400_000;

void test('growth: a quick-start directory with 1,000 mails becomes three nodes by two joins, and mail keeps coming', async (t) => {
  const directory = tempDir(t);
  const meshPort = await steadyPort();
  const first = await nodeFor(t, { dataDir: join(directory, 'n1'), sets: [`mesh.listen=127.0.0.1:${meshPort}`] });
  const before = names('before', (count) => count < mailsBefore);
  const accepted = (
    await Promise.all(Array.from({ length: sessions }, () => sendUntilAccepted(t, [first.smtpPort], before)))
  ).flat();
  assert.equal(accepted.length, mailsBefore);

  let isGrowing = true;
  atEnd(t, () => {
    isGrowing = false;
  });
  const meanwhile = sendUntilAccepted(
    t,
    [first.smtpPort],
    names('meanwhile', () => isGrowing),
  );
  const nodes = [first];
  for (const id of ['n2', 'n3']) {
    const token = expectDone(await first.cli(['token', 'create']), 'token create')
      .toString('utf8')
      .trim();
    const dataDir = join(directory, id);
    const sets = [`mesh.listen=127.0.0.1:${await steadyPort()}`];
    const words = [
      'join',
      `127.0.0.1:${meshPort}`,
      '--token',
      token,
      '--data',
      dataDir,
      '--node',
      id,
      '--set',
      ...sets,
    ];
    expectDone(await runCommand(nodeProgram(), [programPath, ...words]), 'join');
    const node = ownedBy(t, await RingpostNode.spawn({ dataDir, sets, words: ['start'] }));
    await node.ready();
    nodes.push(node);
  }
  let seen = '';
  const isGrown = async (): Promise<boolean> => {
    const status = statusJson((await first.admin<ClusterReport>('cluster-report'))!);
    seen = JSON.stringify(status);
    const { shards } = status;
    return shards.served === shards.total && shards.atGoal === shards.total;
  };
  await until('every shard has three copies', isGrown, grownMsMax, copiesEveryMs).catch((error: unknown) => {
    throw new Error(seen, { cause: error });
  });
  isGrowing = false;
  accepted.push(...(await meanwhile));
  assert.ok(accepted.length > mailsBefore, 'mail was taken while the cluster grew');

  for (const node of nodes) {
    const mails = await listMailbox(node, ann);
    assert.deepEqual(mails.map(({ subject }) => subject).sort(), [...accepted].sort());
  }
});
