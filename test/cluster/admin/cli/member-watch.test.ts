/** How long the CLI waits for a drain, and what it says while it waits for a failed node. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchOrder } from '../../../../cluster/admin/cli/member-watch.ts';
import type { MemberAnswer } from '../../../../cluster/admin/operations/orders.ts';
import type { Cli } from '../../../../runtime/cli/cli-row.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { id, sample } from './sample-report.ts';

const turn = () => new Promise<null>((resolve) => void setImmediate(resolve, null));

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

void test('a removal that waits only for another failed node names it once, and keeps waiting', async () => {
  const report = (dead: string, ...firstVoters: string[]) =>
    sample({ nodes: 'n4 n1 n2 n3', dead, voters: (shard) => firstVoters[shard] ?? 'n4 n1 n2' });
  // The goal of the first two shards is n4, n1 and n2. The second needs only n1 at first, which is up.
  const waiting = report('n2 n3', 'n4 n1 n3');
  const reports = [report('n2 n3', 'n4 n1 n3', 'n4 n2 n3'), waiting, waiting, report('n3')];
  const notes: [reportsLeft: number, text: string][] = [];
  const clock = new FakeClock();
  const cli = { clock, io: {}, note: (text: string) => notes.push([reports.length, text]) } as unknown as Cli;
  const answer = { node: id('n3'), mapVersion: null } as MemberAnswer;
  const order = { kind: 'remove', node: id('n3'), isForced: false } as const;
  const left = watchOrder(cli, order, answer, () => Promise.resolve(reports.shift()!));
  while ((await Promise.race([left, turn()])) === null) clock.advance(300);
  assert.equal(await left, 0);
  assert.deepEqual(
    notes.map(([reportsLeft]) => reportsLeft),
    [2],
  );
  assert.match(notes[0]![1], /down: n2\./);
});
