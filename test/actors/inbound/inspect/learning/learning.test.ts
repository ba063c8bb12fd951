import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LearnerRow } from '../../../../../actors/inbound/inspect/learning/learner.ts';
import { LessonRunner } from '../../../../../actors/inbound/inspect/learning/lesson-runner.ts';
import { type Label, spamLessons } from '../../../../../actors/inbound/spam-lessons/protocol.ts';
import { systemRandom } from '../../../../../runtime/base/random.ts';
import { BenchCore, silentLog } from '../../../../support/bench-core.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';

const hourMs = 3_600_000;

function world() {
  const core = new BenchCore();
  const queue = core.bench(spamLessons);
  const learned: string[] = [];
  const down = new Set<string>();
  const row = (name: string): LearnerRow => ({
    name,
    isOn: () => true,
    load: async () => ({
      async learn({ label }, bytes) {
        if (down.has(name)) throw new Error('connection refused');
        learned.push(`${name} ${label} ${Buffer.from(bytes).toString()}`);
      },
    }),
  });
  const context = { core, clock: new FakeClock(), random: systemRandom, log: silentLog, hostname: 'n1' };
  const runner = new LessonRunner(context, [row('a'), row('b')], new AbortController().signal);
  const add = (hash: string, label: Label, { mailboxId = 'ann', isImplied = false } = {}): void => {
    core.bodies.set(hash, Buffer.from(hash));
    queue.notify({ kind: 'add', lessons: [{ mailboxId, label, isImplied, atMs: 0, body: { hash, sizeBytes: 2 } }] });
  };
  return { core, queue, learned, down, runner, add, summary: () => queue.query({ kind: 'summary' }) };
}

void test('each learner gets a lesson once, also if another learner needs a retry', async () => {
  const { queue, learned, down, runner, add } = world();
  down.add('a');
  add('m1', 'spam');
  await runner.run();
  assert.deepEqual(learned, ['b spam m1']);
  down.clear();
  queue.advance(hourMs);
  await runner.run();
  assert.deepEqual(learned, ['b spam m1', 'a spam m1']);
  assert.deepEqual([queue.rows().map(({ key }) => key), queue.timers.size], [[['h']], 0]);
});

void test('a lesson whose worker failed is announced and taken again after its lease, and not before', async () => {
  const { queue, learned, runner, add } = world();
  add('m1', 'spam');
  queue.ask({ kind: 'take' });
  await runner.run();
  assert.equal(learned.length, 0);
  const { announcements } = queue;
  queue.advance(60_000);
  assert.equal(queue.announcements, announcements + 1);
  await runner.run();
  assert.equal(learned.length, 2);
});

void test('a move back replaces the waiting lesson, whatever its worker reports, and an implied lesson does not', async () => {
  const { queue, learned, runner, add } = world();
  add('m1', 'spam');
  const [taken] = queue.ask({ kind: 'take' });
  add('m1', 'ham');
  queue.ask({ kind: 'finish', results: [{ id: taken!.id, learnedBy: ['a', 'b'], isDone: true }] });
  add('m2', 'spam');
  add('m2', 'ham', { isImplied: true });
  await runner.run();
  assert.deepEqual(learned, ['a ham m1', 'b ham m1', 'a spam m2', 'b spam m2']);
});

void test('deleted messages and lessons that keep failing leave the queue', async () => {
  const { core, queue, down, runner, add, summary } = world();
  down.add('a');
  add('m1', 'spam');
  add('m2', 'spam');
  core.bodies.delete('m1');
  for (let attempt = 0; attempt < 9; attempt++) {
    await runner.run();
    queue.advance(3 * hourMs);
  }
  assert.deepEqual(summary(), { waiting: 0, dropped: 1 });
});

void test('one mailbox cannot fill the queue', () => {
  const { add, summary } = world();
  for (let i = 0; i < 1_005; i++) add(`m${i}`, 'spam');
  add('m1', 'spam', { mailboxId: 'bob' });
  assert.deepEqual(summary(), { waiting: 1_001, dropped: 5 });
});
