/** Nodes that join at their first start, and a real Prometheus that finds them by HTTP service discovery. */
// Tier: long
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeProgram } from '../../drill/harness/child.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { programPath, RingpostNode } from '../../drill/harness/process-node.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { requiresTool } from '../../drill/harness/tools.ts';
import { until } from '../../drill/harness/wait.ts';
import { readDataHeader } from '../../runtime/store/data-directory.ts';
import { ownedBy, tempDir } from '../support/process-place.ts';
import { enterOwnNetwork } from './own-network.ts';
import { startPrometheusWith } from './prometheus.ts';

enterOwnNetwork();

const waitMsMax = 120_000;

void test('nodes join with one token, and Prometheus discovers them', requiresTool('prometheus'), async (t) => {
  const root = tempDir(t);
  const names = ['n1', 'n2', 'n3'];
  const meshes = await Promise.all(names.map(async () => `127.0.0.1:${await steadyPort()}`));
  const onFirst = async (...words: string[]): Promise<string> => {
    const result = await runCommand(nodeProgram(), [programPath, ...words, '--data', join(root, 'n1')]);
    return expectDone(result, words.join(' ')).toString();
  };
  await onFirst('init');
  const token = await onFirst('token', 'create', '--uses', '2');
  const spawn = async (name: string): Promise<RingpostNode> => {
    const environment = {
      RINGPOST_HOSTNAME: `${name}.example.org`,
      RINGPOST_MESH_LISTEN: meshes[names.indexOf(name)]!,
      RINGPOST_MESH_SEEDS: meshes.join(),
      RINGPOST_JOIN_TOKEN: token,
    };
    return ownedBy(t, await RingpostNode.spawn({ dataDir: join(root, name), environment }));
  };
  const waits = (node: RingpostNode) => until('it waits', () => node.log.includes('Waiting to join'), waitMsMax);

  const [n2, interrupted] = [await spawn('n2'), await spawn('n3')];
  await Promise.all([n2, interrupted].map(waits));
  assert.deepEqual(await interrupted.stop(), { code: 0, signal: null });
  // The first node has the same environment, and ignores the token because it exists.
  const [n1, n3] = [await spawn('n1'), await spawn('n3')];
  await Promise.all([n1, n2, n3].map((node) => node.ready()));
  const headers = names.map((name) => readDataHeader(join(root, name)));
  assert.deepEqual(
    headers.map(({ nodeId, clusterId }) => [nodeId, clusterId]),
    names.map((name) => [name, headers[0]!.clusterId]),
  );
  for (const { log } of [n1, n2, n3]) assert.doesNotMatch(log, /rp1\.|variable RINGPOST_JOIN|creates a new cluster/);

  const job = {
    job_name: 'ringpost',
    http_sd_configs: [{ url: `http://127.0.0.1:${n1.httpPort}/metrics/targets`, refresh_interval: '1s' }],
    relabel_configs: [{ source_labels: ['__meta_ringpost_node'], target_label: 'instance' }],
  };
  const api = await startPrometheusWith(t, tempDir(t), { global: { scrape_interval: '1s' }, scrape_configs: [job] });
  const sees = (expected: string): Promise<number> => {
    const isSeen = async (): Promise<boolean> => {
      type Sample = { readonly metric: { readonly instance: string }; readonly value: readonly [number, string] };
      const { result } = await api<{ result: Sample[] }>('query', { query: 'up' });
      const states = result.map(({ metric, value }) => `${metric.instance}=${value[1]}`);
      return states.sort().join(' ') === expected;
    };
    return until(`Prometheus sees ${expected}`, isSeen, waitMsMax, 250);
  };
  await sees('n1=1 n2=1 n3=1');
  await Promise.all([n2.kill(), n3.kill()]);
  await sees('n1=1 n2=0 n3=0');
  const withoutQuorum = await fetch(job.http_sd_configs[0]!.url);
  assert.equal(((await withoutQuorum.json()) as unknown[]).length, 3);
});
