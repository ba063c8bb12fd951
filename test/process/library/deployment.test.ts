/** Real nodes whose kinds and row versions change. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { freePort } from '../../../drill/harness/child.ts';
import { programPath } from '../../../drill/harness/process-node.ts';
import { until } from '../../../drill/harness/wait.ts';
import type { ActorKind } from '../../../library/actor-types.ts';
import type { NodeOptions } from '../../../library/node-types.ts';
import { ActorError, defineActor, startNode } from '../../../library/runtime.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { atEnd, tempDir } from '../../support/process-place.ts';

const waitMsMax = 120_000;

/** Each version stores the count in its own unit, so a row that is read as another version gives a wrong count. */
const counterKind = (name: string, rowVersion: number) =>
  defineActor({
    name,
    rowVersion,
    upgradeRow: (value, fromVersion) => ((value as number) / fromVersion) * rowVersion,
    commands: { add: (turn) => turn.put('count', (turn.get<number>('count') ?? 0) + rowVersion) },
    queries: { count: (view) => (view.get<number>('count') ?? 0) / rowVersion },
  });

const [oldCounter, newCounter, audit] = [counterKind('counter', 1), counterKind('counter', 2), counterKind('audit', 1)];

async function newMachine(t: TestContext, nodeId: string) {
  const place = { nodeId, data: tempDir(t), listen: `127.0.0.1:${await freePort()}` };
  let close = (): Promise<void> => Promise.resolve();
  atEnd(t, () => close());
  const cli = async <T>(...words: string[]): Promise<T> => {
    const { stdout } = await promisify(execFile)(process.execPath, [
      programPath,
      ...words,
      '--json',
      '--data',
      place.data,
    ]);
    return JSON.parse(stdout) as T;
  };
  return {
    data: place.data,
    close: () => close(),
    async restart(kinds: readonly ActorKind[], options: Partial<NodeOptions> = {}) {
      await close();
      const node = await startNode({ ...place, kinds, log: () => undefined, ...options });
      close = () => node.close();
      return node;
    },
    invitation: async () => ({ seeds: [place.listen], token: (await cli<{ token: string }>('token', 'create')).token }),
    status: () => cli<Record<'problems' | 'warnings', { code: string; nodes: string[] }[]>>('cluster', 'status'),
  };
}

/** Returns false for `kindNotReady`. */
async function isServed(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (error) {
    if (error instanceof ActorError && error.code === 'kindNotReady') return false;
    throw error;
  }
}

void test('a single node takes new code at once, and then refuses the old code', async (t) => {
  const machine = await newMachine(t, 'n1');
  await (await machine.restart([oldCounter])).actor(oldCounter, 'k').ask('add');
  await machine.close();
  const membersPath = join(machine.data, 'mesh.json');
  const oldMembers = readFileSync(membersPath);
  await (await machine.restart([newCounter, audit])).actor(newCounter, 'k').ask('add');
  const refusal = { code: 'kindsMissing', transient: false, message: /"audit", "counter" with rowVersion 2/ };
  await assert.rejects(machine.restart([oldCounter]), refusal);
  // A crash can leave this file behind the store.
  writeFileSync(membersPath, oldMembers);
  await assert.rejects(machine.restart([oldCounter]), refusal);
  assert.equal(await (await machine.restart([newCounter, audit])).actor(newCounter, 'k').query('count'), 2);
});

void test('a node that lacks one of 200 kinds cannot join, and the token stays unused', async (t) => {
  const kinds = Array.from({ length: 200 }, (_, n) => counterKind(`${n}`.padStart(64, 'k'), 255));
  const [first, wrong, right] = [await newMachine(t, 'n1'), await newMachine(t, 'n2'), await newMachine(t, 'n3')];
  await assert.rejects(first.restart([...kinds, audit]), { message: /200/ });
  await first.restart(kinds);
  const invitation = await first.invitation();
  await assert.rejects(wrong.restart(kinds.slice(1), invitation), { code: 'kindsMissing', message: /kk0"/ });
  await assert.rejects(wrong.restart([audit], invitation), { code: 'kindsMissing', message: /192 more/ });
  assert.equal(await (await right.restart(kinds, invitation)).actor(kinds[0]!, 'k').query('count'), 0);
});

void test('three nodes get a kind and a row version one at a time, with a rollback', onlyInLongRun, async (t) => {
  const [n1, n2, n3] = [await newMachine(t, 'n1'), await newMachine(t, 'n2'), await newMachine(t, 'n3')];
  const healthy = () =>
    until('the cluster is healthy', async () => (await n1.status()).problems.length === 0, waitMsMax);
  const pending = async () =>
    (await n1.status()).warnings.filter(({ code }) => code === 'kindNotReady').map(({ nodes }) => nodes.join());
  await n1.restart([oldCounter]);
  for (const machine of [n2, n3]) await machine.restart([oldCounter], await n1.invitation());
  await healthy();

  const newCode = [newCounter, audit];
  const node = await n1.restart(newCode);
  const counters = Array.from({ length: 50 }, (_, n) => node.actor(newCounter, `k${n}`));
  const expectCounts = async (count: number): Promise<void> =>
    assert.deepEqual(new Set(await Promise.all(counters.map((each) => each.query('count')))), new Set([count]));
  const addUpTo = async (count: number): Promise<void> => {
    await healthy();
    await Promise.all(
      counters.map((each) => until('the counter is served', () => isServed(each.ask('add')), waitMsMax)),
    );
    await expectCounts(count);
  };
  await addUpTo(1);
  await assert.rejects(node.actor(audit, 'k').ask('add'), { code: 'kindNotReady', transient: true, message: /n2, n3/ });
  assert.deepEqual(await pending(), ['n2,n3', 'n2,n3']);
  await n2.restart(newCode);
  await addUpTo(2);
  await n2.restart([oldCounter]);
  await addUpTo(3);
  await n2.restart(newCode);
  await addUpTo(4);

  await n3.close();
  await expectCounts(4);
  await assert.rejects(counters[0]!.ask('add'), { code: 'kindNotReady', message: /rowVersion 2 .* on n3 / });
  // The version turns on while n2 is down, so only the other nodes can refuse its rollback.
  await n2.close();
  await n3.restart(newCode);
  await until('the new kind is served', () => isServed(node.actor(audit, 'k').ask('add')), waitMsMax);
  await assert.rejects(async () => await (await n2.restart([oldCounter])).closed, { code: 'kindsMissing' });
  await n2.restart(newCode);
  await addUpTo(5);
  assert.deepEqual(await pending(), []);
});
