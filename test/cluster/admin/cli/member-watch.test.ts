/** How long the CLI waits for a drain. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchOrder } from '../../../../cluster/admin/cli/member-watch.ts';
import type { MemberAnswer } from '../../../../cluster/admin/operations/orders.ts';
import type { Cli } from '../../../../runtime/cli/cli-row.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { id, sample } from './sample-report.ts';

/** Returns the number of shards that n1 still leads when the CLI stops waiting. */
async function leftAfterDrain(ledAt: (elapsedMs: number) => number, readMs: number): Promise<number> {
  const clock = new FakeClock();
  const startMs = clock.monotonicMs();
  const cli = { clock, io: { err: () => undefined } } as unknown as Cli;
  const read = () => {
    clock.advance(readMs);
    const report = sample({ nodes: 'n1', shards: 20 });
    const groups = report.groups.slice(0, Math.max(0, ledAt(clock.monotonicMs() - startMs)));
    return Promise.resolve({ ...report, groups });
  };
  const answer = { node: id('n1'), mapVersion: null } as MemberAnswer;
  const left = watchOrder(cli, { kind: 'drain', isDryRun: false }, answer, read);
  const turn = () => new Promise<null>((resolve) => void setImmediate(resolve, null));
  while ((await Promise.race([left, turn()])) === null) clock.advance(300);
  return await left;
}

void test('a drain is waited for as long as leaders keep moving', async () => {
  assert.equal(await leftAfterDrain((ms) => 10 - Math.floor(ms / 2_000), 0), 0);
});

void test('a drain that pauses for eight seconds is stuck, unless reports are slow too', async () => {
  const ledAt = (ms: number): number => (ms < 8_000 ? 3 : 0);
  assert.equal(await leftAfterDrain(ledAt, 0), 3);
  assert.equal(await leftAfterDrain(ledAt, 500), 0);
});
