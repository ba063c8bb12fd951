/** Copies of data directories that start beside their originals. Variations are in `test/cluster/node/twin-watch.test.ts`. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, lstatSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { Problem } from '../../cluster/admin/status/problem.ts';
import { readWhereabouts, writeWhereabouts } from '../../cluster/identity/whereabouts.ts';
import { MeshProxy } from '../../drill/harness/mesh-proxy.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import { addAccount, listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { type NodeSpec, RingpostNode } from '../../drill/harness/process-node.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { until } from '../../drill/harness/wait.ts';
import { sendByHttp } from '../compatibility/site.ts';
import { type RemoteScript, startRemote } from '../support/courier-remote.ts';
import { Namespaces, requiresNamespaces } from '../support/process-namespaces.ts';
import { ann, atEnd, fewShards, ownedBy, tempDir } from '../support/process-place.ts';
import { names, sendUntilAccepted } from '../support/process-senders.ts';

const waitMsMax = 120_000;
const markerOf = (dataDir: string): string => join(dataDir, 'copy-of.json');

/** Copies the directory of a paused node, as the snapshot of a machine does. */
function copyDisk(node: RingpostNode, to: string): string {
  node.signal('SIGSTOP');
  cpSync(node.spec.dataDir, to, { recursive: true, filter: (path) => !lstatSync(path).isSocket() });
  node.signal('SIGCONT');
  return to;
}

async function assertRefused(copy: RingpostNode, evidence: string): Promise<void> {
  assert.notEqual((await copy.ended(waitMsMax)).code, 0);
  assert.match(copy.lastWords, /nodeIsCopy/);
  assert.ok(copy.lastWords.includes(evidence) && existsSync(markerOf(copy.spec.dataDir)), copy.lastWords);
}

async function untilReported(node: RingpostNode, ids: readonly string[]): Promise<void> {
  const isReported = async (): Promise<boolean> => {
    const { problems } = (await node.admin<{ problems: Problem[] }>('status'))!;
    return ids.every((id) => problems.some(({ code, nodes }) => code === 'nodeCopied' && nodes.includes(id)));
  };
  await until(`the status reports copies of ${ids.join(', ')}`, isReported, waitMsMax, 250);
}

/** Starts three nodes with a message for a relay that defers it every second. */
async function startOriginals(t: TestContext) {
  const directory = tempDir(t);
  const dns = `dns.servers=127.0.0.1:${await steadyPort()}`;
  const sets = [dns, 'hostname=original.example.org'];
  const cluster = await startCluster({ nodes: 3, shards: fewShards, directory, proxies: false, sets });
  atEnd(t, () => cluster.close());
  const script: RemoteScript = { RCPT: '451 4.7.1 Try again later' };
  const relay = await startRemote(script);
  atEnd(t, () => relay.stop());

  const n1 = cluster.node('n1');
  await n1.ask(['domain', 'add', 'example.org']);
  await addAccount(n1.life, ann);
  const settings = {
    relay: `127.0.0.1:${relay.port}`,
    'inbound.authentication': 'false',
    'queue.retry': '1s',
    'alerts.checkEvery': '500ms',
    'alerts.fireAfter': '0',
  };
  for (const [key, value] of Object.entries(settings)) await n1.life.admin('settings-set', { key, value });
  const { token } = await n1.ask<{ token: string }>(['token', 'create', ann, '--scope', 'api']);
  await sendByHttp(n1, token, 'queued');
  await until('the relay defers', () => relay.lines.some((line) => line.startsWith('RCPT')), waitMsMax);

  const copyAddresses = new Map<string, string>();
  for (const { id } of cluster.nodes) copyAddresses.set(id, `127.0.0.1:${await steadyPort()}`);

  /** The relay tells a copy by the name in its EHLO. */
  const spawnCopy = async ({ id }: ClusterNode, dataDir: string, ...more: string[]): Promise<RingpostNode> => {
    const own = [
      dns,
      'submission.listen=off',
      'hostname=copy.example.org',
      `node.id=${id}`,
      `mesh.listen=${copyAddresses.get(id)}`,
    ];
    return ownedBy(t, await RingpostNode.spawn({ dataDir, sets: [...own, ...more] }));
  };
  return { directory, cluster, relay, script, copyAddresses, spawnCopy };
}

void test('copies of one, two and all nodes neither harm a loaded cluster nor send its mail', async (t) => {
  const { directory, cluster, relay, script, copyAddresses, spawnCopy } = await startOriginals(t);
  const [n1, n2, n3] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const accepted: string[] = [];
  let isLoaded = true;
  const ports = cluster.nodes.map(({ smtpPort }) => smtpPort);
  const load = sendUntilAccepted(
    t,
    ports,
    names('load', () => isLoaded),
    (name) => accepted.push(name),
  );
  const untilMoreAccepted = (count = accepted.length) =>
    until('mail is accepted', () => accepted.length > count, waitMsMax);
  const pathOf = ({ id }: ClusterNode, round: number): string => join(directory, `${id}-copy${round}`);

  for (const copied of [[n1], [n2, n3], [n1, n2, n3]]) {
    for (const node of copied) copyDisk(node.life, pathOf(node, copied.length));
    // The copies can link with each other, so two of them would have a quorum.
    const dial = `mesh.dial=${copied.map(({ id }) => `${id}=${copyAddresses.get(id)}`).join(',')}`;
    const refusals = copied.map(async (node) =>
      assertRefused(await spawnCopy(node, pathOf(node, copied.length), dial), `127.0.0.1:${node.meshPort}`),
    );
    await Promise.all(refusals);
    await untilMoreAccepted();
  }
  for (const node of cluster.nodes) assert.match(node.life.log, /nodeCopied/);
  await untilReported(n1.life, ['n1', 'n2', 'n3']);
  const hasAlert = async (): Promise<boolean> => /NodeCopied n1/.test((await n2.cli(['status'])).stdout.toString());
  await until('the alert fires', hasAlert, waitMsMax, 250);

  // This copy cannot ask its original, and reaches the other nodes only when their proxies open.
  const cutOffPath = copyDisk(n2.life, pathOf(n2, 4));
  const whereabouts = (await readWhereabouts(cutOffPath))!;
  const closed = `127.0.0.1:${await steadyPort()}`;
  await writeWhereabouts(cutOffPath, { ...whereabouts, site: { ...whereabouts.site, address: closed } });
  const proxies = [
    { port: await steadyPort(), targetPort: n1.meshPort },
    { port: await steadyPort(), targetPort: n3.meshPort },
  ] as const;
  const cutOff = await spawnCopy(
    n2,
    cutOffPath,
    `mesh.dial=n1=127.0.0.1:${proxies[0].port},n3=127.0.0.1:${proxies[1].port}`,
  );
  await untilAnswering(cutOff);
  for (const options of proxies) {
    const proxy = await MeshProxy.start(options);
    atEnd(t, () => proxy.close());
  }
  await assertRefused(cutOff, 'is connected to it');
  assert.doesNotMatch(cutOff.log, /connected to n/);
  await untilMoreAccepted();

  isLoaded = false;
  await load;
  script.RCPT = '250 Ok';
  await until('the queued message is delivered', () => relay.mails.length > 0, waitMsMax);
  await cluster.rest();
  assert.deepEqual([relay.mails.length, relay.lines.filter((line) => line.includes('copy.example.org'))], [1, []]);

  // The marker needs no original. A fresh copy over it is a move.
  await n1.terminate();
  await assertRefused(await spawnCopy(n1, pathOf(n1, 1)), `127.0.0.1:${n1.meshPort}`);
  const moved = await spawnCopy(n1, copyDisk(n1.life, pathOf(n1, 1)));
  await moved.ready();
  const subjects = new Set((await listMailbox(moved, ann)).map(({ subject }) => subject));
  assert.deepEqual(
    accepted.filter((name) => !subjects.has(name)),
    [],
  );
  assert.deepEqual([n2.isRunning, n3.isRunning], [true, true]);
});

/** Unlike `/readyz`, this needs neither a quorum nor a route to the node. */
async function untilAnswering(node: RingpostNode): Promise<void> {
  const isAnswering = async (): Promise<boolean> => {
    assert.equal(node.exit, undefined, node.lastWords);
    const status = await node.admin<{ problems: Problem[] }>('status').catch(() => undefined);
    return status?.problems.every(({ code }) => code !== 'nodeNotReady') ?? false;
  };
  await until('the node answers', isAnswering, waitMsMax, 100);
}

void test('the clone of a single node finds its original through SMTP', requiresNamespaces(), async (t) => {
  const directory = tempDir(t);
  const network = new Namespaces(t, 2);
  await until('the interfaces are up', () => network.isUp(1) && network.isUp(2), waitMsMax, 100);
  const spawnIn = async (number: number, spec: NodeSpec): Promise<RingpostNode> => {
    const sets = ['smtp.listen=0.0.0.0:25', 'dns.servers=127.0.0.1:53'];
    return ownedBy(t, await RingpostNode.spawn({ ...spec, sets, wrapper: network.wrapper(number) }));
  };
  const original = await spawnIn(1, { dataDir: join(directory, 'original'), words: ['quickstart', ann] });
  await untilAnswering(original);

  const dataDir = copyDisk(original, join(directory, 'clone'));
  await assertRefused(await spawnIn(2, { dataDir }), `${network.address(1)}:25`);
  await untilReported(original, ['n1']);

  await original.stop();
  rmSync(markerOf(dataDir));
  await untilAnswering(await spawnIn(2, { dataDir }));
});
