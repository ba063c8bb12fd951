/** Three nodes with real links and disks, under bursts that exceed the queues of the engine and the mesh. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { clusterStatus, joinTokenCreate } from '../../../cluster/admin/endpoints.ts';
import { steadyPort } from '../../../drill/harness/process-ports.ts';
import { until } from '../../../drill/harness/wait.ts';
import { defineActor, type NodeOptions, startNode } from '../../../library/runtime.ts';
import { AdminClient } from '../../../runtime/cli/admin-client.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { atEnd, tempDir } from '../../support/process-place.ts';

const timeoutMs = 180_000;
const large = new Uint8Array(1_000_000);

const counter = defineActor({
  name: 'counter',
  commands: {
    add: (turn) => turn.put('value', (turn.get<number>('value') ?? 0) + 1),
    send(turn, to: string) {
      turn.tell(counter, to, 'add', large);
    },
  },
  queries: { value: (view) => view.get<number>('value') ?? 0, large: () => large },
  notices: { add: (turn, _padding: Uint8Array) => turn.put('value', (turn.get<number>('value') ?? 0) + 1) },
});

const atOnce = <T>(length: number, call: (at: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length }, (_, at) => call(at)));

async function startThree(t: TestContext, log: NodeOptions['log']) {
  const start = async (more: Partial<NodeOptions>) => {
    const place = { data: tempDir(t), listen: `127.0.0.1:${await steadyPort()}` };
    const node = await startNode({ kinds: [counter], log, ...place, ...more });
    atEnd(t, () => node.close());
    return { node, ...place };
  };
  const { node, data, listen } = await start({});
  const admin = new AdminClient(data);
  const { token } = await admin.call(joinTokenCreate, { expiresInMs: timeoutMs, uses: 2 });
  const nodes = [node];
  for (const nodeId of ['n2', 'n3']) nodes.push((await start({ nodeId, seeds: [listen], token })).node);
  await until(
    'the cluster is healthy',
    async () => (await admin.call(clusterStatus, {})).problems.length === 0,
    timeoutMs,
  );
  return nodes;
}

void test('bursts wait instead of failing, and watches survive a failover', onlyInLongRun, async (t) => {
  const overflows: string[] = [];
  const nodes = await startThree(t, (entry) => {
    if (JSON.stringify(entry).includes('not reading')) overflows.push(entry.text);
  });
  const actor = (at: number, key: string) => nodes[at % 3]!.actor(counter, key);
  const reaches = async (key: string, wanted: number): Promise<void> => {
    for await (const value of actor(1, key).watch('value', undefined, { signal: AbortSignal.timeout(timeoutMs) })) {
      if (value >= wanted) return assert.equal(value, wanted);
    }
    assert.fail(`${key} does not reach ${wanted}`);
  };

  await atOnce(100_000, (at) => actor(at, 'hot').ask('add'));
  await reaches('hot', 100_000);
  await atOnce(450, async (at) =>
    assert.equal((await actor(at, 'hot').query('large', undefined, { timeoutMs })).length, large.length),
  );
  await atOnce(240, (at) => actor(at, `source${at}`).ask('send', 'sink', { timeoutMs }));
  await reaches('sink', 240);
  assert.deepEqual(overflows, []);

  const watched = atOnce(30, (at) => reaches(`watched${at}`, 2));
  await atOnce(30, (at) => actor(2, `watched${at}`).ask('add'));
  await nodes[0]!.close();
  await atOnce(30, (at) => actor(2, `watched${at}`).ask('add'));
  await watched;
});
