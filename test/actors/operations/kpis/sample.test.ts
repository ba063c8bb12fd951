import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSamples } from '../../../../actors/operations/kpis/parse.ts';
import { KpiRecorder } from '../../../../actors/operations/kpis/recorder.ts';
import {
  bounceRate,
  type Counts,
  errorRate,
  type KpiReading,
  type KpiSample,
  latencyQuantile,
  mergeOverNodes,
  mergeOverTime,
  sampleBetween,
} from '../../../../actors/base/kpi-sample.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { sampleAt, startMs } from '../../../support/kpi-samples.ts';
import { loopTurns } from '../../../support/smtp-until.ts';

const reading = (monotonicMs: number, counts: Partial<Counts>, atMs = startMs + monotonicMs): KpiReading => ({
  ...sampleAt(0, { counts }),
  startedAtMs: 1,
  atMs,
  monotonicMs,
});

void test('a total that falls is no increase, and a restart gives no sample', () => {
  const before = reading(0, { accepted: 5, networkInBytes: 9e9 });
  const after = reading(10_000, { accepted: 8, networkInBytes: 4e9 });
  const { accepted, networkInBytes } = sampleBetween(before, after)!.counts;
  assert.deepEqual([accepted, networkInBytes], [3, 0]);
  assert.equal(sampleBetween(before, { ...after, startedAtMs: 2 }), null);
});

void test('percentiles and rates come from merged counts, not from averages', () => {
  const busy = sampleAt(10_000, { remote: { 0.01: 990 }, counts: { delivered: 990 } });
  const slow = sampleAt(10_000, { remote: { 3600: 5 }, counts: { delivered: 5, bounced: 5 } });
  for (const merged of [mergeOverTime([busy, slow])!, mergeOverNodes([busy, slow])!]) {
    assert.ok(latencyQuantile(merged.latency.remote, 0.95)! <= 0.01);
    assert.ok(latencyQuantile(merged.latency.remote, 0.999)! > 900);
    assert.equal(bounceRate(merged), 0.005);
  }
});

void test('a quantile is interpolated within its bucket, and is unknown without deliveries', () => {
  const median = (remote: Record<number, number>) => latencyQuantile(sampleAt(0, { remote }).latency.remote, 0.5);
  assert.deepEqual([median({ 10: 4 }), median({ Infinity: 1 }), median({})], [7.5, 432_000, null]);
});

void test('rates are unknown without traffic, and internal errors alone are an error rate of 1', () => {
  assert.deepEqual([bounceRate(sampleAt(0)), errorRate(sampleAt(0))], [null, null]);
  assert.equal(errorRate(sampleAt(0, { counts: { errors: 3 } })), 1);
});

void test('a queue that moved to another node counts once', () => {
  const stopped = sampleAt(20_000, { levels: { queued: 100 } });
  const successor = sampleAt(60_000, { levels: { queued: 100, queueOldestSeconds: 70 } });
  const other = sampleAt(60_000, { levels: { queued: 7, queueOldestSeconds: 5 } });
  const { levels, peaks } = mergeOverNodes([stopped, successor, other])!;
  assert.deepEqual(levels, { queued: 107, queueOldestSeconds: 70 });
  assert.deepEqual(peaks, levels);
});

void test('samples of another release are accepted, and malformed ones are not', () => {
  const sample = sampleAt(10_000, { counts: { accepted: 2 }, levels: { queued: 1 } });
  assert.deepEqual(parseSamples([{ ...sample, counts: { accepted: 2, later: 1 }, more: true }]), [sample]);
  for (const bad of [null, {}, [null], [{ ...sample, spanMs: Number.NaN }]]) assert.equal(parseSamples(bad), null);
});

void test('the recorder counts everything once, across a clock jump, a failed reading and its stop', async () => {
  const clock = new FakeClock(startMs + 4_000);
  const [samples, failures] = [[] as KpiSample[], [] as unknown[]];
  const node = { accepted: 0, isBroken: false };
  const now = (): KpiReading => reading(clock.monotonicMs(), { accepted: node.accepted }, clock.nowMs());
  const recorder = new KpiRecorder({
    clock,
    read: () => (node.isBroken ? Promise.reject(new Error('broken')) : Promise.resolve(now())),
    sampled: (sample) => void samples.push(sample),
    failed: (error) => void failures.push(error),
  });
  const pass = async (ms: number): Promise<void> => {
    node.accepted++;
    clock.advance(ms);
    await loopTurns(1);
  };
  const facts = (list: readonly KpiSample[]) => list.map(({ spanMs, counts }) => `${counts.accepted} in ${spanMs}`);
  recorder.start(now());
  await pass(6_000);
  clock.jump(-3_600_000);
  await pass(10_000);
  node.isBroken = true;
  await pass(10_000);
  node.isBroken = false;
  await pass(10_000);
  await pass(3_000);
  assert.deepEqual(facts(await recorder.recent(15_000)), ['2 in 20000', '1 in 3000']);
  await recorder.stop();
  assert.deepEqual(facts(samples), ['1 in 6000', '1 in 10000', '2 in 20000', '1 in 3000']);
  assert.deepEqual([failures.length, clock.alarms], [1, 0]);
});
