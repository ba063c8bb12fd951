/** The start and the end of library nodes: in a process of their own, on a full disk, and in a cluster. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { clusterStatus, joinTokenCreate } from '../../../cluster/admin/endpoints.ts';
import { fillDisk } from '../../../drill/cluster/disk-full.ts';
import { RingpostNode } from '../../../drill/harness/process-node.ts';
import { steadyPort } from '../../../drill/harness/process-ports.ts';
import { until } from '../../../drill/harness/wait.ts';
import { type NodeOptions, startNode } from '../../../library/runtime.ts';
import { AdminClient } from '../../../runtime/cli/admin-client.ts';
import { notebook } from '../../library/fixtures/notebook.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { atEnd, nodeFor, ownedBy, requiresMount, smallDisk, tempDir } from '../../support/process-place.ts';

const waitMs = 180_000;
const diskBytes = 512 * 2 ** 20;

async function start(t: TestContext, options: Omit<NodeOptions, 'kinds'>) {
  const node = await startNode({ kinds: [notebook], log: () => undefined, ...options });
  atEnd(t, () => node.close());
  return node;
}

function runHost(t: TestContext, ending: 'close' | 'fail') {
  const words = [join(import.meta.dirname, 'host.child.ts'), tempDir(t), ending];
  return spawnSync(process.execPath, words, { encoding: 'utf8', timeout: waitMs });
}

void test('a node leaves its process unchanged, prints nothing, and lets the process end', (t) => {
  const { status, stdout, stderr } = runHost(t, 'close');
  // These warnings depend on the machine.
  const printed = stderr.replace(/^.*(slow turn|tmpfs).*\n/gm, '');
  assert.deepEqual({ status, stdout, printed }, { status: 0, stdout: '', printed: '' });
});

void test('a fatal error that the application does not handle ends the process', (t) => {
  const { status, stderr } = runHost(t, 'fail');
  assert.equal(status, 1);
  assert.match(stderr, /ActorError: broken invariant: planted/);
});

/** Leaves a stopped node space for its small files, but none for a checkpoint. Returns the function that undoes it. */
function fillWithoutReserve(disk: string): () => void {
  const store = join(disk, 'store.lmdb');
  truncateSync(store, statSync(store).size);
  rmSync(join(disk, 'spare'), { force: true });
  return fillDisk(disk, 256 * 1024);
}

void test('close releases a full disk that has no reserve', { ...requiresMount(), timeout: waitMs }, async (t) => {
  const data = smallDisk(t, diskBytes);
  const first = await start(t, { data });
  await first.actor(notebook, 'book').ask('write', 'kept');
  await first.close();
  const restore = fillWithoutReserve(data);
  await assert.rejects(start(t, { data: join(data, 'new') }), { code: 'diskFull' });
  const lines: string[] = [];
  const full = await start(t, { data, log: ({ text }) => void lines.push(text) });
  await assert.rejects(full.actor(notebook, 'book').ask('write', 'refused', { timeoutMs: 100 }), { transient: true });
  await Promise.all([full.close(), full.closed]);
  assert.match(lines.join('\n'), /stopped before its last writes/);
  restore();
  assert.deepEqual(await (await start(t, { data })).actor(notebook, 'book').query('read'), ['kept']);
});

void test('the mail server also stops on such a disk', { ...onlyInLongRun, ...requiresMount() }, async (t) => {
  const dataDir = smallDisk(t, diskBytes);
  await (await nodeFor(t, { dataDir })).stop();
  fillWithoutReserve(dataDir);
  const full = ownedBy(t, await RingpostNode.spawn({ dataDir }));
  await until('the node runs', () => full.log.includes('is running: data in'), waitMs);
  assert.equal((await full.stop()).code, 0);
  assert.match(full.log, /stopped before its last writes/);
});

void test(
  'a single node grows into a cluster, which survives a halt under load and a full restart',
  onlyInLongRun,
  async (t) => {
    const place = async () => ({ data: tempDir(t), listen: `127.0.0.1:${await steadyPort()}` });
    const [founder, separate] = [await place(), await place()];
    for (const { data } of [founder, separate]) await (await start(t, { data })).close();
    const halted = Promise.withResolvers<number>();
    const nodes = [await start(t, { ...founder, onFatal: () => halted.resolve(0) })];
    const admin = new AdminClient(founder.data);
    const { token } = await admin.call(joinTokenCreate, { expiresInMs: waitMs, uses: 2 });
    const invitation = { seeds: [founder.listen], token };
    await assert.rejects(start(t, { ...separate, ...invitation }), {
      code: 'badNodeOption',
      message: /cluster of its own/,
    });
    const all = [founder, await place(), await place()].map((each) => ({ ...each, ...invitation }));
    for (const at of [1, 2]) nodes.push(await start(t, { ...all[at]!, onFatal: () => halted.resolve(at) }));
    await until(
      'the cluster is healthy',
      async () => (await admin.call(clusterStatus, {})).problems.length === 0,
      waitMs,
    );

    const keys = Array.from({ length: 60 }, (_, at) => `book-${at}`);
    const write = (at: number, key: string, text: string) =>
      nodes[at % 3]!.actor(notebook, key).ask('write', text, { id: text, timeoutMs: waitMs });
    const texts = Array.from({ length: 20 }, (_, at) => `line-${at}`);
    const load = keys.map(async (key, at) => {
      for (const text of texts) await write(at, key, text).catch(() => write(at + 1, key, text));
    });
    await write(0, 'trigger', 'first');
    await Promise.allSettled([nodes[0]!.actor(notebook, 'trigger').ask('breakInvariant')]);
    await Promise.all([halted.promise, ...load]);

    for (const node of nodes) await node.close();
    await assert.rejects(start(t, { data: founder.data }), { code: 'badNodeOption', message: /listen is missing/ });
    for (const [at, options] of all.entries()) nodes[at] = await start(t, options);
    const reader = nodes[await halted.promise]!;
    for (const key of keys) assert.deepEqual(await reader.actor(notebook, key).query('read'), texts);
  },
);
