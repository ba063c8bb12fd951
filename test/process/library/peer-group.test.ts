/** Library nodes that form a cluster from a shared secret. `../peer-group.test.ts` has the variations of the protocol. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { steadyPort } from '../../../drill/harness/process-ports.ts';
import { until } from '../../../drill/harness/wait.ts';
import { type ActorNode, type NodeOptions, readinessOf } from '../../../library/runtime.ts';
import { holdsNode, readDataHeader } from '../../../runtime/store/data-directory.ts';
import { notebook } from '../../library/fixtures/notebook.ts';
import { newPath, start, waitMs } from './backup-world.ts';

const address = async (): Promise<string> => `127.0.0.1:${await steadyPort()}`;
const codesOf = (node: ActorNode): string =>
  readinessOf(node)
    .reasons.map(({ code }) => code)
    .join();

void test('peers form one cluster, and a first peer that lost its directory joins it again', async (t) => {
  const peers = [await address(), await address(), await address()];
  const paths = peers.map(() => newPath(t));
  const join = { peers, secret: 's'.repeat(32) };
  const startPeer = (at: number, more: Partial<NodeOptions> = {}): Promise<ActorNode> =>
    start(t, paths[at]!, { kinds: [notebook], listen: peers[at], join, ...more });
  const clusterIds = (): Set<string> => new Set(paths.map((path) => readDataHeader(path).clusterId));

  const [third, second, first] = await Promise.all([startPeer(2), startPeer(1), startPeer(0)]);
  assert.deepEqual([first.nodeId, second.nodeId, third.nodeId], ['n1', 'n2', 'n3']);
  await third.actor(notebook, 'book').ask('write', 'kept');
  const formed = clusterIds();
  assert.equal(formed.size, 1);
  await until('all are ready', () => [first, second, third].every((node) => readinessOf(node).isReady), waitMs);

  await first.close();
  await second.close();
  await until('the last node is cut off', () => codesOf(third) === 'cutOff', waitMs);
  await third.close();

  rmSync(paths[0]!, { recursive: true });
  const probes = await address();
  let log = '';
  const replacing = startPeer(0, { config: { 'metrics.listen': probes }, log: ({ text }) => void (log += text) });
  await until('it waits or founds', () => log.includes('Waiting for the peers') || holdsNode(paths[0]!), waitMs);
  assert.equal(holdsNode(paths[0]!), false, 'it founded a second cluster while its peers were down');
  assert.equal((await fetch(`http://${probes}/healthz`)).status, 200);
  assert.match(await (await fetch(`http://${probes}/readyz`)).text(), /"status":503.*"starting: /);

  assert.equal(codesOf(await startPeer(1)), 'cutOff');
  await startPeer(2);
  const replacement = await replacing;
  assert.equal(replacement.nodeId, 'n1-2');
  assert.deepEqual(clusterIds(), formed);
  assert.deepEqual(await replacement.actor(notebook, 'book').query('read'), ['kept']);

  await replacement.close();
  assert.equal((await startPeer(0, { nodeId: 'n1' })).nodeId, 'n1-2');
});
