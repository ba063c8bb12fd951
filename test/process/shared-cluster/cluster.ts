/**
 * Three real nodes for all tests of this process. Each test works in a domain of its own, and may kill nodes. A test that changes
 * the members, the clock or a setting that others depend on needs its own cluster.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { type ProcessCluster, startCluster } from '../../../drill/harness/process-cluster.ts';
import { fewShards } from '../../support/process-place.ts';

const directory = mkdtempSync(join(tmpdir(), 'ringpost-test-'));
const listeners = ['imaps', 'pop3s', 'submissions', 'managesieve'];
let cluster: ProcessCluster | undefined;

after(async () => {
  await cluster?.close();
  rmSync(directory, { recursive: true, force: true });
});

/** Returns the cluster with all nodes up and settled, and with `domain` added. */
export async function sharedCluster(domain: string): Promise<ProcessCluster> {
  cluster ??= await startCluster({ nodes: 3, shards: fewShards, directory, proxies: false, listeners });
  for (const node of cluster.nodes) {
    // A node that ended by itself is not started again, so that the wait below reports it.
    if (node.life.exit?.signal === 'SIGKILL') await node.start();
  }
  await cluster.waitSettled();

  await cluster.node('n1').ask(['domain', 'add', domain]);
  return cluster;
}
