/** A reverted disk costs acknowledged mail, and the documented commands bring it back from the node that still has it. */
// Tier: long
import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Problem } from '../../cluster/admin/status/problem.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import { addAccount, listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { until } from '../../drill/harness/wait.ts';
import { ann, atEnd, fewShards, tempDir } from '../support/process-place.ts';
import { sendUntilAccepted, names } from '../support/process-senders.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { programPath } from '../../drill/harness/process-node.ts';

const exitMsMax = 120_000;

void test('mail that a reverted disk has cost is reported, kept and salvaged', async (t) => {
  const directory = tempDir(t);
  const keyFile = join(directory, 'store.key');
  expectDone(await runCommand(process.execPath, [programPath, 'store', 'keygen', keyFile]), 'store keygen');
  const cluster = await startCluster({
    nodes: 3,
    shards: fewShards,
    directory,
    proxies: false,
    setsOf: { n1: [`store.keyFile=${keyFile}`] },
  });
  atEnd(t, () => cluster.close());
  const [n1, n2, n3] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const [copy, target] = [join(directory, 'copy'), join(directory, 'salvage')];
  const send = (node: ClusterNode, prefix: string, count: number): Promise<string[]> =>
    sendUntilAccepted(
      t,
      [node.smtpPort],
      names(prefix, (sent) => sent < count),
    );
  const refusalOf = async (node: ClusterNode): Promise<string> =>
    (await node.cli(['backup', 'salvage', '--to', target])).stderr;
  await n1.ask(['domain', 'add', 'example.org']);
  await addAccount(n1.life, ann);
  await send(n1, 'before', 1);
  await n3.terminate();
  await n2.terminate();
  cpSync(n2.dir, copy, { recursive: true });
  await n2.start();
  await send(n1, 'lost', 3);
  await Promise.all([n1.kill(), n2.kill()]);
  rmSync(n2.dir, { recursive: true });
  renameSync(copy, n2.dir);
  await Promise.all([n2.start(), n3.start()]);
  await cluster.waitFailedOver();
  await send(n3, 'after', 1);
  assert.equal((await listMailbox(n3.life, ann)).length, 2);

  for (const start of ['first', 'second']) {
    await n1.spawn();
    await until(`n1 ends its ${start} start`, () => n1.life.exit !== undefined, exitMsMax);
    assert.match(n1.life.lastWords, /commitsLost/);
  }
  const { problems } = await n3.ask<{ problems: Problem[] }>(['cluster', 'status']);
  assert.deepEqual([problems[0]?.code, problems[0]?.nodes], ['commitsLost', ['n1']]);

  assert.match(await refusalOf(n2), /\[dataDirectoryInUse\]/);
  assert.equal((await n1.ask<{ shards: number }>(['backup', 'salvage', '--to', target])).shards, fewShards);
  assert.match(await refusalOf(n1), /\[backupTargetInUse\]/);
  await n3.ask(['backup', 'verify', '--from', target, '--scratch', directory]);
  await n3.ask(['mailbox', 'restore', ann, '--from', target]);
  assert.equal((await listMailbox(n3.life, ann)).length, 5);
});
