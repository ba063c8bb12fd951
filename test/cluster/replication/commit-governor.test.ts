/** The rate of snapshots on a modelled node, whose commit time depends on that rate. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HostedGroup } from '../../../cluster/replication/hosted-group.ts';
import { BulkScheduler } from '../../../cluster/replication/snapshot/bulk-scheduler.ts';
import { CommitGovernor } from '../../../cluster/replication/snapshot/commit-governor.ts';
import { nodeId } from '../../../runtime/base/ids.ts';
import { FakeClock } from '../../support/fake-clock.ts';

/** Rates are in MB/s, and the node can do 100. */
function modelled(role: 'leader' | 'follower') {
  const clock = new FakeClock();
  const governor = new CommitGovernor(clock);
  const raft = { role, configuration: { voters: ['n1'] } };
  const group = { self: 'n1', raft, applied: { index: 1 }, durable: 1 } as unknown as HostedGroup;
  const meanRate = (commitMs: (rate: number) => number, rateMax = 100): number => {
    let sum = 0;
    for (let i = 0; i < 500; i++) {
      const rate = Math.min(rateMax, governor.bytesPerSecond / 1e6);
      if (rate > 0) governor.worked(rate * 1e5);
      governor.appended(group, 1);
      clock.advance(commitMs(rate));
      governor.written();
      governor.applied(group);
      clock.advance(100 - commitMs(rate));
      sum += rate;
    }
    return sum / 500;
  };
  meanRate(() => 20, 0);
  return { clock, governor, meanRate };
}

for (const role of ['leader', 'follower'] as const) {
  void test(`a ${role} limits snapshots only while they slow its commits`, () => {
    const { clock, governor, meanRate } = modelled(role);
    assert.equal(
      meanRate(() => 22),
      100,
    );

    const rate = meanRate((each) => (each > 40 ? 90 : 20));
    assert.ok(rate > 20 && rate < 40, `${rate} MB/s`);

    clock.advance(2_000);
    assert.equal(governor.bytesPerSecond, Number.POSITIVE_INFINITY);
  });
}

void test('commits that are slow for another reason do not hold back a repair', () => {
  assert.ok(modelled('leader').meanRate(() => 90) > 50);
});

void test('steps yield the thread by elapsed time, keep to the limit, and wait for a busy link for a bounded time', () => {
  const clock = new FakeClock();
  const governor = { bytesPerSecond: Number.POSITIVE_INFINITY, isCommitLate: false, worked: () => undefined };
  let busyMs = 0;
  let turns = 0;
  const scheduler = new BulkScheduler({
    governor,
    clock: Object.assign(Object.create(clock) as FakeClock, {
      monotonicMs: () => clock.monotonicMs() + busyMs,
      soon: (act: () => void) => void clock.after(1, act),
      after: clock.after.bind(clock),
    }),
    store: { warm: (_reads, done) => done() },
    outgoing: { bytesUnderWay: () => 2 ** 20 },
    event: (act) => {
      turns++;
      act();
    },
  });
  const turnsOfSteps = (ms: number, work: () => unknown, to?: string): number => {
    const seen = new Set<number>();
    const read = { read: () => seen.add(turns), done: work, to: to === undefined ? to : nodeId(to) };
    for (let i = 0; i < 4; i++) scheduler.read(read);
    for (let i = 0; i < ms; i++) clock.advance(1);
    const { size } = seen;
    for (let i = 0; i < 1_000; i++) clock.advance(5);
    return size;
  };

  assert.equal(
    turnsOfSteps(10, () => undefined),
    1,
  );
  assert.equal(
    turnsOfSteps(10, () => (busyMs += 5)),
    4,
  );
  assert.equal(
    turnsOfSteps(1_500, () => undefined, 'n2'),
    2,
  );
  governor.isCommitLate = true;
  assert.equal(
    turnsOfSteps(90, () => (busyMs += 5)),
    2,
  );
  governor.isCommitLate = false;
  governor.bytesPerSecond = 1_000;
  assert.equal(
    turnsOfSteps(250, () => scheduler.spend(0, 100)),
    3,
  );
});
