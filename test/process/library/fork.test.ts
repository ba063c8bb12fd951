/** `ringpost cluster fork` on the nodes of a library cluster. */
import assert from 'node:assert/strict';
import { cpSync, existsSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { steadyPort } from '../../../drill/harness/process-ports.ts';
import { until } from '../../../drill/harness/wait.ts';
import { defineActor, defineEffect, type NodeOptions } from '../../../library/runtime.ts';
import { freeBytesAt } from '../../../runtime/store/file-system.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import {
  account,
  assertTotal,
  newPath,
  ringpost,
  screen,
  start,
  startTransfers,
  stopAll,
  waitMs,
} from './backup-world.ts';

const charged: string[] = [];
const order = defineActor({
  name: 'order',
  effects: { charge: defineEffect({ run: (card: string) => void charged.push(card) }) },
  commands: { place: (turn, card: string) => turn.effect('charge', card) },
});
const kinds = [account, order];
const address = async (): Promise<string> => `127.0.0.1:${await steadyPort()}`;

async function joining(data: string, nodeId: string): Promise<Partial<NodeOptions>> {
  const { token, address: seed } = JSON.parse((await ringpost(`token create --json --data ${data}`)).out);
  return { kinds, nodeId, listen: await address(), seeds: [seed], token };
}

/** Returns the directory and the options of the last node, once it has its replicas. */
async function clusterOf(t: TestContext, size: number) {
  const first = newPath(t);
  const nodes = [await start(t, first, { kinds, listen: await address() })];
  let last = { data: first, options: {} };
  while (nodes.length < size) {
    last = { data: newPath(t), options: await joining(first, `n${nodes.length + 1}`) };
    nodes.push(await start(t, last.data, last.options));
  }
  await until(
    'the replicas are placed',
    async () => (await ringpost(`cluster status --check --data ${first}`)).code === null,
    waitMs,
    1_000,
  );
  return { first, nodes, ...last };
}

void test(
  'a fork of a member runs beside its cluster with the same options, and runs no effect',
  onlyInLongRun,
  async (t) => {
    const { first, nodes, data, options } = await clusterOf(t, 3);
    await startTransfers(nodes[2]!);
    await screen(`backup create --data ${data} --to ${newPath(t)}`);
    await stopAll(nodes[2]!);
    const copy = newPath(t);
    cpSync(data, copy, { recursive: true });
    await start(t, data, options);

    assert.match(await screen(`cluster fork --data ${copy} --yes`), /n1, n2 will count it as down/);
    const target = newPath(t);
    const fork = await start(t, copy, { ...options, listen: await address(), config: { 'backup.target': target } });
    await fork.actor(order, 'a').ask('place', 'test');
    await assertTotal(fork);
    const joined = newPath(t);
    await start(t, joined, await joining(copy, 'n1'));
    assert.match(await screen(`status --data ${joined}`), /^REHEARSAL: This is a test cluster/m);
    assert.match(
      (await screen(`status --data ${copy}`)) + (await screen(`status --data ${joined}`)),
      /does not run them: "charge"/,
    );
    await screen(`backup create --data ${copy} --to ${target}`, 'offInRehearsal');

    await nodes[0]!.actor(order, 'a').ask('place', 'real');
    await until('the real effect has run', () => charged.length > 0, waitMs);
    assert.doesNotMatch(await screen(`status --data ${first}`), /REHEARSAL/);
    assert.deepEqual([charged, existsSync(`${target}/backups`)], [['real'], false]);
  },
);

void test('a disk that lacks shards is forked only with their number', onlyInLongRun, async (t) => {
  const { nodes, data } = await clusterOf(t, 4);
  await stopAll(...nodes);
  const { lackingShards } = JSON.parse(await screen(`cluster fork --data ${data} --dry-run --json`));
  assert.match(await screen(`cluster fork --data ${data} --yes`, 'forkLacksShards'), /Data: only \d+ of/);
  await screen(`cluster fork --data ${data} --yes --accept-loss ${lackingShards.length}`);
  await (await start(t, data, { kinds, nodeId: 'n4' })).actor(account, '1').ask('receive', 1);
});

void test('a fork and a rehearsal of a single node keep their effects waiting', async (t) => {
  const [data, target, restored] = [newPath(t), newPath(t), newPath(t)];
  const original = await start(t, data, { kinds, runEffects: false });
  await original.actor(order, 'a').ask('place', 'pending');
  await screen(`backup create --data ${data} --to ${target}`);
  await original.close();
  if (freeBytesAt(data) < 2 ** 40)
    await screen(`cluster fork --data ${data} --yes --set store.freeBytesMin=1024GB`, 'forkNeedsSpace');
  await screen(`cluster fork --data ${data} --yes`);
  await screen(`restore --rehearsal --from ${target} --data ${restored}`);

  for (const each of [data, restored]) {
    const node = await start(t, each, { kinds, runEffects: true });
    // A restored node waits 20 seconds before it looks at older effects.
    await node.actor(order, 'b').ask('place', 'pending');
    assert.match(
      await screen(`status --data ${each}`),
      /REHEARSAL: This is a test cluster.*does not run them: "charge"/s,
    );
    await node.close();
  }
  assert.equal(charged.includes('pending'), false);

  await screen(`cluster fork --data ${data} --undo --yes`);
  await start(t, data, { kinds });
  await until('the real node runs the effect', () => charged.includes('pending'), waitMs);
});

void test('a node and its copy do not prune the backups of each other until one claims the target', async (t) => {
  const [data, copy, target] = [newPath(t), newPath(t), newPath(t)];
  const backUp = async (on: string): Promise<string> =>
    JSON.parse(await screen(`backup create --data ${on} --to ${target} --json`)).id;
  const prune = (on: string, flags: string) =>
    ringpost(`backup prune --data ${on} --from ${target} --keep last=1 ${flags}`);
  const stopped = await start(t, data);
  const first = await backUp(data);
  await stopped.close();
  cpSync(data, copy, { recursive: true });
  await Promise.all([start(t, data), start(t, copy)]);
  const own = await backUp(data);
  await backUp(copy);

  assert.match((await prune(copy, '--now')).text, new RegExp(`Another copy .* such as ${own}.*Removed 0 backups`, 's'));
  assert.match((await prune(data, '--now --claim')).out, new RegExp(`^Removed ${first}\\nRemoved 1 backup, kept 2`));
  assert.doesNotMatch((await prune(data, '--now')).text, /Another copy/);
});
