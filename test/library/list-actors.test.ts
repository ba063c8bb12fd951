/** `listActors` in a simulated cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gathered } from '../../cluster/rpc/merging.ts';
import { type ActorError, defineActor, listActors } from '../../library/runtime.ts';
import { simulate } from '../../library/testing.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import { nodeId } from '../../runtime/base/ids.ts';
import { notebook } from './fixtures/notebook.ts';

const alarm = defineActor({
  name: 'alarm',
  commands: { set: (turn) => turn.setTimer('ring', turn.nowMs + 3_600_000) },
  timer: () => undefined,
});

void test('listActors yields the keys of one kind in byte order, over several pages', async () => {
  // UTF-16 has the last two in the other order.
  const keys = [...Array.from({ length: 1_000 }, (_, at) => `k${1_000 + at}`), '\uffee', '😀'];
  await simulate({
    kinds: [notebook, alarm],
    seed: 1,
    faults: [],
    async workload({ actor }) {
      await Promise.all(keys.map((key) => actor(notebook, key).ask('write', 'text')));
      await actor(alarm, 'only a timer').ask('set');
    },
    async invariant(simulation) {
      assert.deepEqual(await Array.fromAsync(listActors(simulation, notebook)), keys);
      assert.deepEqual(await Array.fromAsync(listActors(simulation, notebook, { after: 'k1001' })), keys.slice(2));
      assert.deepEqual(await Array.fromAsync(listActors(simulation, alarm)), ['only a timer']);

      assert.throws(() => listActors(simulation, notebook, { after: '' }), { code: 'badActorKey' });
      assert.throws(() => listActors(simulation, notebook, { from: 'a' } as never), { code: 'badArgument' });
      assert.throws(() => listActors(simulation, { name: 'cluster' }), { code: 'kindNotListed' });
      assert.throws(() => listActors({} as never, notebook), { code: 'badArgument' });
    },
  });
});

void test('a page fails if a node has filled it from a shard that has moved', () => {
  const keysIn = (shard: number): string[] =>
    'abcdefghij'.split('').filter((key) => shardOf('notebook', key, 2) === shard);
  const former = { node: nodeId('n1'), shards: new Set([0, 1]), value: keysIn(1).slice(0, 2) };
  const merge = (value: string[]) =>
    gathered.get('actors')!.merge({
      shares: [former, { node: nodeId('n2'), shards: new Set([1]), value }],
      isFrom: (share, shard) => (share === former) === (shard === 0),
      argument: { kind: 'notebook', limit: 2 },
      shardCount: 2,
    });

  assert.deepEqual(merge(former.value), former.value);
  assert.throws(() => merge([]), { code: 'listIncomplete', transient: true });
});

void test('under faults, a list is complete or fails with a transient error', async () => {
  const keys = Array.from({ length: 20 }, (_, at) => `k${10 + at}`);
  const requireTransient = (error: unknown): null => {
    assert.ok((error as ActorError).transient, error as Error);
    return null;
  };
  await simulate({
    kinds: [notebook],
    runs: 3,
    async workload(simulation) {
      for (const key of keys) {
        while ((await simulation.actor(notebook, key).ask('write', 'text').catch(requireTransient)) === null);
      }
      for (let round = 0; round < 30; round++) {
        const listed = await Array.fromAsync(listActors(simulation, notebook)).catch(requireTransient);
        if (listed !== null) assert.deepEqual(listed, keys);
        await simulation.sleep(200);
      }
    },
    invariant: () => true,
  });
});
