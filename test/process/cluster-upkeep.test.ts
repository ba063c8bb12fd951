/**
 * What an operator does to a cluster that runs: a rolling upgrade from an earlier program, then another certificate authority,
 * while mail goes to all nodes.
 */
// Tier: long
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { until } from '../../drill/harness/wait.ts';
import { nodeProgram } from '../../drill/harness/child.ts';
import { caHash } from '../../cluster/identity/certificates.ts';
import { earlierProgram, hasHistory } from '../support/earlier-program.ts';
import { type ProcessCluster, startCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { type CliResult, expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { addAccount, listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { programPath } from '../../drill/harness/process-node.ts';
import { ann, atEnd, fewShards, tempDir } from '../support/process-place.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { names, sendUntilAccepted } from '../support/process-senders.ts';
import { features as mailFeatures } from '../../app/kinds.ts';

interface CaStatus {
  readonly authority: string;
  readonly change: { readonly step: string; readonly waitsFor: readonly string[] } | null;
}

const canGoBack = hasHistory();
const upgradeTitle = canGoBack
  ? 'an earlier program and this one side by side'
  : 'this program beside itself, since this clone has no history';

/** As the program of now, whatever the node runs. */
const now = (node: ClusterNode, words: readonly string[]): Promise<CliResult> =>
  runCommand(nodeProgram(), [programPath, ...words, '--data', node.dir]);

const told = (result: CliResult): string => `${result.stderr}${result.stdout.toString('utf8')}`;

/** Down, or on their way: clients go to another one meanwhile, as they do with several MX. */
const away = new Set<ClusterNode>();

async function withoutMail(node: ClusterNode, act: () => Promise<unknown>): Promise<void> {
  away.add(node);
  await act();
  away.delete(node);
}

/** One mail after another to each node. @returns what ends it: all that was accepted */
function steadyMail(t: TestContext, nodes: readonly ClusterNode[]): () => Promise<string[]> {
  let isOn = true;
  atEnd(t, () => {
    isOn = false;
  });
  const portFor = (node: ClusterNode): number =>
    (away.has(node) ? (nodes.find((other) => !away.has(other)) ?? node) : node).smtpPort;
  const sending = nodes.map((node) => {
    return sendUntilAccepted(
      t,
      () => portFor(node),
      names(`to-${node.id}`, () => isOn),
    );
  });
  // Whoever ends it hears of a failure.
  for (const each of sending) each.catch(() => undefined);
  return async () => {
    isOn = false;
    return (await Promise.all(sending)).flat();
  };
}

async function upgradeAll(t: TestContext, cluster: ProcessCluster): Promise<void> {
  for (const node of cluster.nodes) {
    const checked = await now(node, ['upgrade', 'check']);
    expectDone(checked, 'upgrade check');
    if (node === cluster.nodes[0]) t.diagnostic(told(checked));
    await withoutMail(node, async () => {
      await node.terminate();
      node.program = programPath;
      await node.start();
    });
    await cluster.waitServed();
  }
  const isOn = async (): Promise<boolean> => {
    const report = await cluster.node('n1').report();
    return mailFeatures.every((name) => report?.map?.features?.includes(name));
  };
  await until('what all can do is switched on', isOn, 30_000);
}

/** Cut off, with a node off in the midst of it, and repeated. */
async function changeAuthority(t: TestContext, { nodes }: ProcessCluster, directory: string): Promise<void> {
  const [n1, n2, n3] = nodes as [ClusterNode, ClusterNode, ClusterNode];
  const status = (): Promise<CaStatus> => n1.ask<CaStatus>(['ca', 'status']);
  const newToken = async (): Promise<string> =>
    expectDone(await n1.cli(['token', 'create']), 'token create')
      .toString('utf8')
      .trim();
  const { authority: old } = await status();
  const oldToken = await newToken();
  let cutOff = Promise.resolve('');
  await withoutMail(n3, async () => {
    await n3.kill();
    cutOff = n1.cli(['ca', 'rotate']).then(told);
    await until('only n3 is waited for', async () => (await status()).change?.waitsFor.join() === 'n3', 30_000);
    assert.equal((await status()).authority, old);
    await n3.start();
  });
  const repeated = await n2.cli(['ca', 'rotate']);
  expectDone(repeated, 'ca rotate');
  t.diagnostic(await cutOff);
  const { authority, change } = await status();
  assert.notEqual(authority, old);
  assert.equal(change, null);
  const joins = async (token: string, name = 'n4'): Promise<CliResult> => {
    const set = `mesh.listen=127.0.0.1:${await steadyPort()}`;
    const where = ['--data', join(directory, name), '--node', name, '--set', set];
    return runCommand(nodeProgram(), [programPath, 'join', `127.0.0.1:${n1.meshPort}`, '--token', token, ...where]);
  };
  assert.match(told(await joins(oldToken)), /\[otherCluster\]/);
  const token = await newToken();
  expectDone(await joins(token), 'join');
  assert.match(told(await joins(token, 'n5')), /\[tokenUsed\]/);
  assert.match(told(await n1.cli(['cluster', 'status'])), /\[tokenUsed\]/);
  // Each asks the cluster before it drops one, so that may be a moment later.
  const trustsNewAlone = ({ dir }: ClusterNode): boolean => {
    const trusted = readFileSync(join(dir, 'cluster-ca.pem'), 'utf8');
    return caHash(trusted) === authority && trusted.match(/BEGIN/g)?.length === 1;
  };
  await until('nobody trusts the old authority any more', () => nodes.every(trustsNewAlone), 30_000);
}

void test('upkeep under mail: nothing is lost, nothing doubled, and nobody hears a 5xx', async (t) => {
  const directory = tempDir(t);
  const program = canGoBack ? earlierProgram(join(directory, 'earlier')) : programPath;
  const cluster = await startCluster({ nodes: 3, shards: fewShards, directory, proxies: false, spec: { program } });
  atEnd(t, () => cluster.close());
  const { nodes } = cluster;
  const [n1, n2, n3] = nodes as [ClusterNode, ClusterNode, ClusterNode];
  expectDone(await n1.cli(['domain', 'add', 'example.org']), 'domain add');
  await addAccount(n1.life, ann);
  const stopMail = steadyMail(t, nodes);

  await t.test(upgradeTitle, (step) => upgradeAll(step, cluster));
  await t.test('another certificate authority: a node that is off is waited for', (step) =>
    changeAuthority(step, cluster, directory),
  );
  await t.test('nodes that start now find each other by the new certificates', async () => {
    await withoutMail(n2, () => n2.restart());
    const isLinked = async () => (await cluster.status(n2)).nodes.filter(({ isReachable }) => isReachable).length >= 3;
    await until('n2 sees the others', isLinked, 60_000);
  });
  await t.test('going back to a program that would misread the data is refused', { skip: !canGoBack }, async () => {
    await withoutMail(n3, async () => {
      await n3.terminate();
      n3.program = program;
      // It may say that it is ready before the others have answered.
      await n3.start().catch(() => undefined);
      assert.equal((await n3.life.ended(60_000)).code, 1);
      // The store has been converted, so the program stops at the data format before it learns of the features.
      assert.match(n3.life.lastWords, /dataTooNew/);
      n3.program = programPath;
      await n3.start();
    });
  });
  const accepted = await stopMail();
  t.diagnostic(`${accepted.length} mails`);
  for (const node of nodes) {
    const mails = await listMailbox(node.life, ann);
    assert.deepEqual(mails.map(({ subject }) => subject).sort(), accepted.sort());
  }
});
