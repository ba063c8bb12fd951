/** What the store with a journal promises when its process or its disk fails. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../../runtime/base/clock.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import { firstRecordAt } from '../../../runtime/store/journal-record.ts';
import { openJournaledStore } from '../../../runtime/store/journaled-store.ts';
import { openLmdbStore } from '../../../runtime/store/lmdb-store.ts';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { Child } from '../../runtime/store/child.ts';
import { wholeBatches } from '../../runtime/store/numbered-batches.ts';
import { directoryOf } from '../../runtime/store/temporary-directory.ts';

const fatal = (error: unknown): void => assert.fail(String(error));
const common = { clock: systemClock, random: systemRandom, fatal };

async function batchesIn(path: string): Promise<number> {
  const tree = await openLmdbStore({ path, clock: systemClock, fatal });
  const store = await openJournaledStore({ tree, path: `${path}-journal`, ...common });
  const batches = wholeBatches(store);
  await store.close();
  return batches;
}

void test('journaled store: kill -9 leaves whole batches only, and all that had settled', async (context) => {
  const path = join(directoryOf(context), 'store.lmdb');
  for (let round = 0; round < 10; round++) {
    // Some never come to a checkpoint, others are always at one.
    const writer = new Child('writer.child.ts', [path, `${[100_000_000, 300_000, 1][round % 3]}`]);
    context.after(() => writer.kill());
    const settledWanted = 1 + Math.floor(Math.random() * 40);
    let settled = '';
    for (let i = 0; i < settledWanted; i++) settled = (await writer.line()) ?? 'ended';
    await writer.kill();
    assert.match(settled, /^settled \d+$/);
    const reported = Number(settled.split(' ')[1]);
    const kept = await batchesIn(path);
    assert.ok(kept >= reported, `batch ${reported} had settled, and ${kept} are there`);
  }
});

async function sayingWith(path: string, checkpointBytes: number, fault: string): Promise<string[]> {
  const call = fault.split(':')[0] as string;
  const writer = new Child(
    'writer.child.ts',
    [path, `${checkpointBytes}`],
    ['strace', '-f', '-qq', '-o', '/dev/null', `-etrace=${call}`, `-einject=${fault}`],
  );
  const lines: string[] = [];
  for (let line = await writer.line(); line !== undefined; line = await writer.line()) lines.push(line);
  await writer.exited();
  return lines;
}

for (const [name, checkpointBytes] of [
  ['of a record', 1e9],
  ['of a record or a checkpoint', 200_000],
] as const) {
  void test(
    `journaled store: a failed fsync ${name} is told, and ends all writing; what had settled is kept`,
    requiresTool('strace'),
    async (context) => {
      const path = join(directoryOf(context), 'store.lmdb');
      // The first ones are those of the start.
      assert.equal(await batchesIn(path), 0);
      const lines = await sayingWith(path, checkpointBytes, 'fdatasync:error=EIO:when=8+');
      const settled = lines.filter((line) => line.startsWith('settled'));
      const [failed, refused, ...others] = lines.slice(settled.length);
      assert.match(failed ?? '', /^failed storeFailed Error: (EIO: i\/o error, fdatasync|Input\/output error)$/);
      assert.equal(refused, 'refused storeFailed');
      assert.ok(!others.some((line) => /settled|unhandled/.test(line)), others.join());
      assert.ok(settled.length > 0);
      assert.ok((await batchesIn(path)) >= settled.length);
    },
  );
}

void test(
  'journaled store: after a kill the last record is written and flushed again before anything rests on it',
  requiresTool('strace'),
  async (context) => {
    const path = join(directoryOf(context), 'store.lmdb');
    const log = `${path}.strace`;
    const writer = new Child('writer.child.ts', [path, '1000000000']);
    for (let i = 0; i < 10; i++) await writer.line();
    await writer.kill();
    const calls = ['-etrace=pwrite64,fdatasync', '-einject=fdatasync:error=EIO:when=9+', '-y', '-s0'];
    await new Child('writer.child.ts', [path, '1000000000'], ['strace', '-f', '-qq', '-o', log, ...calls]).exited();
    const ofStore = readFileSync(log, 'utf8')
      .split('\n')
      .filter((line) => line.includes('store.lmdb'));
    const [first = '', second = '', third = ''] = ofStore;
    assert.match(first, /pwrite64\(\d+<.*-journal-1>/);
    assert.match(second, /fdatasync\(\d+<.*-journal-1>/);
    const placeOf = (line: string): number => Number(/, (\d+)(?:\)| <unfinished)/.exec(line)?.[1]);
    assert.ok(placeOf(first) >= firstRecordAt, first);
    const next = ofStore.slice(2).find((line) => line.includes('pwrite64') && line.includes('-journal-1')) ?? third;
    assert.ok(placeOf(next) > placeOf(first), `${first}\n${next}`);
  },
);
