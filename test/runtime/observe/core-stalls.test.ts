import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { runtimeMetrics } from '../../../runtime/node/metrics.ts';
import { coreStallService, readThreadUse, type ThreadUse } from '../../../runtime/observe/core-stalls.ts';
import { NodeCounts } from '../../../runtime/observe/metric-table.ts';
import { FakeClock } from '../../support/fake-clock.ts';

class LateClock extends FakeClock {
  lateMs = 0;

  override monotonicMs(): number {
    return super.monotonicMs() + this.lateMs;
  }
}

function started(forMs: number) {
  const clock = new LateClock();
  const counts = new NodeCounts(runtimeMetrics);
  const use = { activeMs: 0, ranMs: 0, queuedMs: 0, majorFaults: 0 };
  const service = coreStallService(clock, () => ({ ...use }));
  service.attach?.(null as never, counts);
  service.start?.(null as never, null as never);
  clock.advance(forMs);
  const delay = (lagMs: number, used: Partial<ThreadUse>): void => {
    for (const [name, value] of Object.entries(used)) use[name as keyof ThreadUse] += value;
    clock.lateMs += lagMs;
    clock.advance(1_000);
  };
  return { clock, counts, service, delay };
}

void test('a stall is counted by its cause, and leaves the levels after 15 minutes', async () => {
  for (const [cause, used] of [
    ['disk', { activeMs: 1_800, ranMs: 1_000, majorFaults: 400 }],
    ['cpu', { activeMs: 100, ranMs: 100, queuedMs: 900 }],
    ['busy', { activeMs: 1_000, ranMs: 950, majorFaults: 2 }],
    ['other', { activeMs: 1_000 }],
    ['other', { activeMs: 1_000, ranMs: Number.NaN, queuedMs: Number.NaN, majorFaults: Number.NaN }],
  ] as const) {
    const { clock, counts, service, delay } = started(60_000);
    delay(800, used);
    assert.deepEqual(await service.levels?.(), { [`coreStalls.${cause}`]: 1 });

    clock.advance(15 * 60_000);
    assert.deepEqual(await service.levels?.(), {});
    assert.equal(counts.counter('ringpost_core_stalls_total', cause).value, 1);
  }
});

void test('start-up, a short delay, a suspended machine and a clock step are not stalls', async () => {
  const { clock, service, delay } = started(0);
  delay(5_000, { activeMs: 5_000 });
  clock.advance(60_000);
  delay(400, { activeMs: 1_400 });
  delay(60_000, { activeMs: 800, ranMs: 700, majorFaults: 5 });
  clock.jump(1_000);
  delay(0, { activeMs: 1_000 });
  assert.deepEqual(await service.levels?.(), {});

  await service.stop?.();
  assert.equal(clock.alarms, 0);
});

void test('the figures of this thread are known exactly if the kernel reports them', () => {
  assert.equal(Object.values(readThreadUse()).every(Number.isFinite), existsSync('/proc/thread-self/schedstat'));
});
