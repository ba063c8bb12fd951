/** What workers count for themselves, on its way into the metrics of the node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CounterFamily, Histogram } from '../../../runtime/observe/counters.ts';
import { flatCounts, WorkerTotals, sumOfFlat, takeFlat } from '../../../runtime/observe/flat-counts.ts';
import { NodeCounts } from '../../../runtime/observe/metric-table.ts';
import { metrics } from '../../../app/metrics.ts';

function worker(accepted: number, seconds: readonly number[]) {
  const attempts = new Histogram(metrics.histograms.ringpost_attempt_seconds.bounds);
  for (const each of seconds) attempts.observe(each);
  return flatCounts<typeof metrics>({
    counters: {
      ringpost_mails_accepted_total: [['smtp', accepted]],
      ringpost_deferrals_total: [['451 4.7.1', 2]],
    },
    histograms: { ringpost_attempt_seconds: attempts },
    gauges: {
      ringpost_sessions: 3,
      ringpost_store_free_bytes: null,
      ringpost_courier_domains: [
        ['served', 1],
        ['waiting', 0],
      ],
    },
  });
}

void test('two workers are one: counters, histograms and gauges are sums', () => {
  const counts = new NodeCounts(metrics);
  const flat = sumOfFlat([worker(4, [0.02, 1_000]), worker(5, [0.02]), { callsInFlight: 1 }]);
  for (const _ of ['once', 'again']) {
    assert.deepEqual(takeFlat(counts, flat), {
      ringpost_sessions: 6,
      ringpost_courier_domains: [
        ['served', 2],
        ['waiting', 0],
      ],
    });
    assert.equal(counts.counter('ringpost_mails_accepted_total', 'smtp').value, 9);
    assert.equal(counts.counter('ringpost_deferrals_total', '451 4.7.1').value, 4);
    const { count, sum, counts: buckets } = counts.histogram('ringpost_attempt_seconds');
    assert.deepEqual([count, sum, buckets[1], buckets.at(-1)], [3, 1_000.04, 2, 1]);
  }
});

void test('a worker that does not answer takes nothing back', () => {
  const counts = new NodeCounts(metrics);
  takeFlat(counts, worker(4, [0.02]));
  assert.deepEqual(takeFlat(counts, {}), {});
  assert.equal(counts.counter('ringpost_mails_accepted_total', 'smtp').value, 4);
  assert.equal(counts.histogram('ringpost_attempt_seconds').count, 1);
});

void test('one of several workers that is slow, down or new takes nothing back', () => {
  const counts = new NodeCounts(metrics);
  const [one, other] = [new WorkerTotals(metrics), new WorkerTotals(metrics)];
  const seen = (life: number, answer?: ReturnType<typeof worker>): unknown[] => {
    const gauges = takeFlat(counts, sumOfFlat([one.after(0, worker(10, [])), other.after(life, answer)]));
    const { count } = counts.histogram('ringpost_attempt_seconds');
    return [counts.counter('ringpost_mails_accepted_total', 'smtp').value, count, gauges.ringpost_sessions];
  };
  assert.deepEqual(seen(0, worker(5, [0.02])), [15, 1, 6]);
  assert.deepEqual(seen(0), [15, 1, 6], 'slow');
  assert.deepEqual(seen(1), [15, 1, 3], 'down: it has no sessions');
  assert.deepEqual(seen(1, worker(2, [0.02])), [17, 2, 6], 'again');
  assert.deepEqual(seen(0, worker(5, [0.02])), [17, 2, 6], 'an answer of the life before, which comes late');
  assert.deepEqual(seen(2, worker(0, [])), [17, 2, 6], 'and again');
});

void test('labels beyond the bound are counted together, also when a worker began anew with others', () => {
  const counts = new NodeCounts(metrics);
  const reasons = (from: number) => {
    const family = new CounterFamily();
    for (let i = from; i < from + 300; i++) family.of(`4${i} 4.0.0`).add();
    return flatCounts<typeof metrics>({
      counters: { ringpost_deferrals_total: [...family].map(([label, { value }]) => [label, value] as const) },
      histograms: {},
      gauges: {},
    });
  };
  takeFlat(counts, reasons(0));
  assert.equal(counts.counter('ringpost_deferrals_total', 'other').value, 100);
  takeFlat(counts, reasons(1_000));
  assert.equal(counts.counter('ringpost_deferrals_total', 'other').value, 300);
  assert.equal([...counts.family('ringpost_deferrals_total')].length, 201);
});
