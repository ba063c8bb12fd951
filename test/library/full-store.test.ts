/** A full store takes the turns that make space. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ActorClient } from '../../library/actor-client.ts';
import { engineKindsOf } from '../../library/engine-kind.ts';
import { defineActor } from '../../library/runtime.ts';
import { ApplicationWorld } from '../../library/simulator/application-world.ts';
import { listDeadLetters } from '../../runtime/actor/dead-letters.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import { keyspace } from '../../runtime/store/keys.ts';
import type { SpaceLimit } from '../../runtime/store/space-guard.ts';
import { shardCount } from '../support/engine-world.ts';
import { play } from '../support/play-world.ts';
import { actorWorld } from './actor-world.ts';

const text = (bytes: number): string => 'x'.repeat(bytes);

const files = defineActor({
  name: 'files',
  commands: {
    put: (turn, [name, bytes]: [string, number]) => turn.put(name, text(bytes)),
    remove: (turn, name: string) => turn.delete(name),
    removeAndCount(turn, name: string) {
      turn.delete(name);
      turn.put('removed', (turn.get<number>('removed') ?? 0) + 1);
    },
    removeAndAnswer(turn, [name, bytes]: [string, number]) {
      turn.delete(name);
      return text(bytes);
    },
    removeAll(turn) {
      for (const { key } of turn.range({ limit: 100 })) turn.delete(key);
      turn.clearTimer('job');
    },
    later: (turn, job: [string, number]) => turn.setTimer('job', turn.nowMs + 1_000, job),
    cancel: (turn) => turn.clearTimer('job'),
    tell(turn, job: [string, number]) {
      turn.tell(files, 'other', 'job', job);
    },
  },
  notices: {
    job: (turn, [name, bytes]: [string, number]) => (bytes === 0 ? turn.delete(name) : turn.put(name, text(bytes))),
  },
  timer(turn, _name, payload) {
    const [name, bytes] = payload as [string, number];
    if (bytes === 0) turn.delete(name);
    else turn.put(name, text(bytes));
  },
  queries: { names: (view) => view.range({ limit: 100 }).map(({ key }) => key[0]) },
});

async function filesWorld() {
  const disk = { isFull: false, isExhausted: false, limit: 'map' as SpaceLimit };
  const world = await actorWorld([files], {
    isStorageFull: () => disk.isFull,
    space: { limit: () => disk.limit, isExhausted: () => false, isMapExhausted: () => disk.isExhausted },
  });
  const [one, other] = [world.actor(files, 'one'), world.actor(files, 'other')];
  for (const actor of [one, other]) {
    await world.run(actor.ask('put', ['small', 1]));
    await world.run(actor.ask('put', ['large', 100_000]));
  }
  return { ...world, disk, one, other };
}

type Files = Awaited<ReturnType<typeof filesWorld>>['one'];
type Takes = 'always' | 'until exhausted' | 'never';

const commands: readonly (readonly [what: string, call: (actor: Files) => Promise<unknown>, takes: Takes])[] = [
  ['a deletion', (actor) => actor.ask('remove', 'small'), 'always'],
  ['the deletion of a missing row', (actor) => actor.ask('remove', 'missing'), 'always'],
  ['a deletion that updates a counter', (actor) => actor.ask('removeAndCount', 'large'), 'always'],
  ['a large deletion with an ID', (actor) => actor.ask('remove', 'large', { id: 'a' }), 'always'],
  ['the deletion of an entire actor', (actor) => actor.ask('removeAll'), 'always'],
  ['the cancellation of a timer', (actor) => actor.ask('cancel'), 'always'],
  ['a much shorter value', (actor) => actor.ask('put', ['large', 10]), 'always'],
  [
    'a deletion that frees less than its ID takes',
    (actor) => actor.ask('remove', 'small', { id: 'a' }),
    'until exhausted',
  ],
  [
    'a deletion that answers with the value',
    (actor) => actor.ask('removeAndAnswer', ['large', 100_000]),
    'until exhausted',
  ],
  ['a small value of the same size', (actor) => actor.ask('put', ['small', 1]), 'until exhausted'],
  ['a new row', (actor) => actor.ask('put', ['new', 1]), 'never'],
  ['a large value that is a little shorter', (actor) => actor.ask('put', ['large', 99_000]), 'never'],
  ['a small deletion with a large answer', (actor) => actor.ask('removeAndAnswer', ['small', 100_000]), 'never'],
  ['a counter beside a deletion that frees nothing', (actor) => actor.ask('removeAndCount', 'missing'), 'never'],
  ['a notice alone', (actor) => actor.ask('tell', ['new', 1]), 'never'],
];

for (const [what, call, takes] of commands) {
  void test(`a full store takes ${what}: ${takes}`, async () => {
    for (const isExhausted of [false, true]) {
      const { run, disk, one } = await filesWorld();
      await run(one.ask('later', ['small', 0]));
      Object.assign(disk, { isFull: true, isExhausted });

      if (takes === 'always' || (takes === 'until exhausted' && !isExhausted)) await run(call(one));
      else {
        await assert.rejects(run(call(one)), { code: 'storageFull', transient: true });
        assert.deepEqual(await run(one.query('names')), ['large', 'small']);
      }
    }
  });
}

void test('the refusal names the limit, and a repeated command still gets its first answer', async () => {
  const { run, disk, one } = await filesWorld();
  await run(one.ask('put', ['first', 1], { id: 'a' }));
  disk.isFull = true;

  await run(one.ask('put', ['first', 1], { id: 'a' }));
  await assert.rejects(run(one.ask('put', ['new', 1])), { message: /raise store\.mapBytesMax/ });
  disk.limit = 'disk';
  await assert.rejects(run(one.ask('put', ['new', 1])), { message: /free disk space/ });
});

void test('in an exhausted store, timers that delete run, and the others wait for space', async () => {
  const { run, pass, disk, one, other } = await filesWorld();
  await run(one.ask('later', ['large', 0]));
  await run(other.ask('later', ['new', 1_000]));
  Object.assign(disk, { isFull: true, isExhausted: true });

  await pass(30_000, 40);
  assert.deepEqual(await run(one.query('names')), ['small']);
  assert.deepEqual(await run(other.query('names')), ['large', 'small']);

  disk.isExhausted = false;
  await pass(30_000, 40);
  assert.deepEqual(await run(other.query('names')), ['large', 'new', 'small']);
});

void test('in an exhausted store, an operator can cancel a timer and drop its dead letter', async () => {
  const { run, engine, store, disk, one, countRows } = await filesWorld();
  await run(one.ask('later', ['new', 1_000]));
  Object.assign(disk, { isFull: true, isExhausted: true });

  const control = await engine.control();
  const actor = { shard: shardOf('files', 'one', shardCount), kind: 'files', key: 'one', by: 'ann' };
  await run(control.cancel({ ...actor, sort: 'timers', name: null, dryRun: false, after: null }));
  const [letter] = listDeadLetters(store, 10);
  await run(engine.dropDeadLetter(letter!.shard, letter!.index));
  assert.deepEqual([countRows(keyspace.timer), listDeadLetters(store, 10)], [0, []]);
});

void test('in an exhausted store, notices that delete run, and the others wait and become no dead letters', async () => {
  const { run, pass, turn, disk, one, other, bugs } = await filesWorld();
  const told = [one.ask('tell', ['large', 0]), one.ask('tell', ['new', 1_000])];
  await turn();
  Object.assign(disk, { isFull: true, isExhausted: true });
  await run(Promise.all(told));

  await pass(10_000, 60);
  assert.deepEqual(await run(other.query('names')), ['small']);

  disk.isExhausted = false;
  await pass(10_000, 3);
  assert.deepEqual(await run(other.query('names')), ['new', 'small']);
  assert.deepEqual(bugs, []);
});

for (const [nodes, fullNodes] of [
  [1, 1],
  [3, 1],
  [3, 2],
  [3, 3],
] as const) {
  void test(`with ${fullNodes} of ${nodes} nodes full, deletions run and writes work again`, async () => {
    const application = { kinds: engineKindsOf([files]), definitions: [files], kindFeatures: [], nodes, faults: [] };
    const world = new ApplicationWorld(1, application);

    await play(world, async () => {
      await world.form();
      const { node, life } = world.machines[0]!;
      const cluster = { router: node!, watches: node!.cluster.watches };
      const { actor } = new ActorClient({ kinds: [files], cluster, clock: life!.clock, random: world.dice });
      const put = (number: number) => actor(files, `file ${number}`).ask('put', ['content', 50_000]);
      const fileCount = 40;
      for (let number = 0; number < fileCount; number++) await put(number);
      await world.timeline.sleep(30_000);

      for (const { disk } of world.machines.slice(0, fullNodes)) disk.setRoom(100_000);
      await world.timeline.sleep(3_000);
      if (2 * fullNodes > nodes) await assert.rejects(put(fileCount), { code: 'storageFull' });

      for (let number = 0; number < fileCount; number++) await actor(files, `file ${number}`).ask('removeAll');
      await world.timeline.sleep(60_000);
      // The log has a copy of each value, so these fit only if it releases the old ones.
      for (let number = 0; number < fileCount; number++) {
        await put(number);
        await world.timeline.sleep(5_000);
      }
    });
  });
}
