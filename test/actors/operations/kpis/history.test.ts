/** The KPI history on a real file system. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { dayMs, hourMs, minuteMs } from '../../../../runtime/base/durations.ts';
import { KpiHistory } from '../../../../actors/operations/kpis/history.ts';
import { slotBytes } from '../../../../actors/operations/kpis/ring-file.ts';
import { countsOf, type KpiSample, latencyOf, levelsOf, timeOf } from '../../../../actors/base/kpi-sample.ts';
import { sampleAt, startMs } from '../../../support/kpi-samples.ts';
import { tempDir } from '../../../support/process-place.ts';

function world(t: TestContext) {
  const directory = join(tempDir(t), 'kpis');
  const disk = { isLow: false };
  const logged: string[] = [];
  const log = { info: () => void logged.push('info'), warn: () => void logged.push('warn') };
  const open = (): KpiHistory => new KpiHistory({ directory, isDiskLow: () => disk.isLow, log });
  let history = open();
  const samples = (stepMs: number, fromMs: number, nowMs: number): Promise<KpiSample[]> =>
    history.read({ fromMs: startMs + fromMs, stepMs }, startMs + nowMs, () => Promise.resolve([]));
  const add = async (...added: KpiSample[]): Promise<void> => {
    for (const sample of added) history.add(sample);
    await history.settled();
  };
  return {
    directory,
    disk,
    logged,
    samples,
    add,
    restart: () => void (history = open()),
    accept: (afterMs: number, accepted: number) => add(sampleAt(afterMs, { counts: { accepted } })),
    /** Returns the accepted messages by the number of their step. */
    async accepted(stepMs: number, fromMs: number, nowMs: number) {
      const found = await samples(stepMs, fromMs, nowMs);
      return Object.fromEntries(
        found.map((each) => [Math.floor((timeOf(each) - startMs) / stepMs), each.counts.accepted]),
      );
    },
  };
}

void test('the history continues after a restart, and has no steps for the downtime', async (t) => {
  const { accept, accepted, restart } = world(t);
  await accept(50_000, 1);
  restart();
  await accept(60_002, 2);
  restart();
  await accept(5 * minuteMs + 10_000, 4);
  assert.deepEqual(await accepted(minuteMs, 0, hourMs), { 0: 3, 5: 4 });
  assert.deepEqual(await accepted(10 * minuteMs, 0, hourMs), { 0: 7 });
  assert.deepEqual(await accepted(hourMs, 0, hourMs), { 0: 7 });
});

void test('an hour keeps the last level, the peak and the buckets', async (t) => {
  const { add, samples } = world(t);
  await add(...[3, 90, 5].map((queued, i) => sampleAt((i + 1) * minuteMs, { levels: { queued }, remote: { 1: 2 } })));
  const [{ levels, peaks, latency, spanMs }] = (await samples(hourMs, 0, hourMs)) as [KpiSample];
  assert.deepEqual([levels.queued, peaks.queued, Math.max(...latency.remote), spanMs], [5, 90, 6, 30_000]);
});

void test('the files are bounded, and old samples do not reappear when the ring wraps', async (t) => {
  const { add, accepted, directory } = world(t);
  await add(...Array.from({ length: 70 }, (_, day) => sampleAt(day * dayMs + 10_000, { counts: { accepted: day } })));
  const nowMs = 69 * dayMs + minuteMs;
  assert.deepEqual(await accepted(minuteMs, 0, nowMs), { [68 * 1_440]: 68, [69 * 1_440]: 69 });
  assert.deepEqual(
    Object.values(await accepted(dayMs, 0, nowMs)),
    Array.from({ length: 31 }, (_, i) => 39 + i),
  );
  assert.deepEqual(await accepted(minuteMs, 0, nowMs + 2 * dayMs), {});
  assert.ok(statSync(join(directory, 'minutes')).size + statSync(join(directory, 'hours')).size <= 4.4 * 2 ** 20);
});

void test('a clock that jumps ahead and back loses nothing, and shows no future', async (t) => {
  const { accept, accepted } = world(t);
  await accept(10_000, 1);
  await accept(400 * dayMs + 3 * hourMs, 100);
  await accept(20_000, 2);
  assert.deepEqual(await accepted(minuteMs, 0, hourMs), { 0: 3 });
  assert.deepEqual(await accepted(hourMs, 0, dayMs), { 0: 3 });
});

void test('a corrupt slot and a torn end lose only their own minutes', async (t) => {
  const { accept, accepted, directory } = world(t);
  for (const minute of [0, 1, 2]) await accept(minute * minuteMs + 10_000, 10 + minute);
  const path = join(directory, 'minutes');
  writeFileSync(path, readFileSync(path, 'latin1').replace('"accepted":10', '"accepted":99'), 'latin1');
  truncateSync(path, statSync(path).size - slotBytes + 50);
  assert.deepEqual(await accepted(minuteMs, 0, hourMs), { 1: 11 });
  await accept(2 * minuteMs + 20_000, 5);
  assert.deepEqual(await accepted(minuteMs, 0, hourMs), { 1: 11, 2: 5 });
});

void test('on a low disk nothing is written, and the last hour is still shown and saved later', async (t) => {
  const { add, accept, accepted, disk, directory, restart } = world(t);
  disk.isLow = true;
  await add(...Array.from({ length: 400 }, (_, i) => sampleAt((i + 1) * 10_000, { counts: { accepted: 1 } })));
  assert.equal(existsSync(directory), false);
  assert.deepEqual(await accepted(hourMs, 0, dayMs), { 0: 320, 1: 40 });
  disk.isLow = false;
  await accept(4_010_000, 1);
  restart();
  assert.deepEqual(await accepted(hourMs, 0, dayMs), { 0: 319, 1: 41 });
});

void test('a directory that cannot be used is logged once, and is used again when it is repaired', async (t) => {
  const { accept, accepted, directory, logged, restart } = world(t);
  writeFileSync(directory, 'not a directory');
  await accept(10_000, 1);
  await accept(20_000, 2);
  assert.deepEqual(await accepted(minuteMs, 0, hourMs), { 0: 3 });
  rmSync(directory);
  await accept(30_000, 4);
  restart();
  assert.deepEqual([await accepted(minuteMs, 0, hourMs), logged], [{ 0: 7 }, ['warn', 'info']]);
});

void test('the sample of a very large node fits its slot', async (t) => {
  const { add, samples, logged, restart } = world(t);
  const levels = levelsOf(() => 1e14);
  const large = {
    ...sampleAt(10_000),
    counts: countsOf(() => 1e12 + 0.125),
    levels,
    peaks: levels,
    latency: latencyOf(() => 1e8),
  };
  await add(large);
  restart();
  assert.deepEqual([await samples(hourMs, 0, hourMs), logged], [[large], []]);
});
