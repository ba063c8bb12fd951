import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queueMetrics } from '../../../../actors/delivery/delivery-domain/metrics.ts';
import { outcomeCounter } from '../../../../actors/delivery/delivery-domain/outcome-counts.ts';
import { shardId, timeOrderedId } from '../../../../runtime/base/ids.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { metricValues, NodeCounts } from '../../../../runtime/observe/metric-table.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

void test('outcomes count per recipient, and latency runs from the receipt of the message', () => {
  const [clock, counts] = [new FakeClock(), new NodeCounts(queueMetrics)];
  const listener = outcomeCounter(counts, clock);
  const commit = (actor: string, ageMs: number, ...happened: [kind: string, recipients: number][]): void => {
    const subject = timeOrderedId(clock.nowMs() - ageMs, systemRandom);
    const events = happened.map(([kind, recipients]) => ({ subject, kind, detail: { recipients } }));
    listener({ kind: actor, key: 'key', shard: shardId(0), atMs: clock.nowMs(), trace: '', events });
  };
  commit(
    'delivery-domain',
    2_000,
    ['delivered', 3],
    ['failed', 2],
    ['deferred', 9],
    ['expired', 4],
    ['inDoubt', 5],
    ['inDoubt', 1],
  );
  commit('mailbox', 250, ['accepted', 1], ['delivered', 1], ['delivered', 1]);
  commit('mailbox', -5_000, ['delivered', 1]);
  commit('mailbox', 250, ['failed', 1]);
  const outcomes = Object.fromEntries(metricValues(counts, {})('ringpost_outbound_recipients_total'));
  assert.deepEqual(outcomes, { delivered: 3, failed: 2, expired: 4 });
  assert.equal(counts.counter('ringpost_in_doubt_total').value, 1);
  const [remote, mailbox] = ['remote', 'mailbox'].map((to) => counts.histogram('ringpost_end_to_end_seconds', to));
  assert.deepEqual([remote!.count, remote!.sum, mailbox!.count, mailbox!.sum], [3, 6, 2, 0.25]);
});
