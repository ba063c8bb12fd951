/** Mixed seeds have few nodes and shards, so a change of the layout moves little in them. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawPlan, type Fault, type FaultKind } from './plan.ts';
import { runSeed } from './run-seed.ts';

const script: readonly (readonly [FaultKind, atMs: number])[] = [
  ['layout', 1_000],
  ['kill', 1_050],
  ['partition', 1_200],
  ['layout', 5_000],
  ['powerLoss', 5_060],
  ['oneWay', 5_150],
  ['leave', 5_400],
];

void test('seven nodes change their layout and back, under load and with faults during the moves', async () => {
  const drawn = drawPlan(1, { nodes: 7, forming: 'founded', profile: 'usual' });
  const machines = drawn.machines.map((machine) => ({ ...machine, isLate: false }));
  const faults = script.map(
    ([kind, atMs], number): Fault => ({
      number,
      kind,
      atMs,
      forMs: 1_500,
      machine: number,
      size: 0.4,
      isInWrite: true,
    }),
  );
  const plan = { ...drawn, machines, faults, isUpgraded: false, replicas: 3, shardCount: 14, activeMs: 8_000 };
  const { broken, story, counts } = await runSeed(plan, null);
  assert.equal(broken, null, story.join('\n'));
  assert.deepEqual([counts['changes to ring'], counts['changes to sets']], [1, 1]);
  assert.ok(counts['mails accepted']! > 0);
});
