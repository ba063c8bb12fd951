// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drills, say } from './cli-world.ts';

void test('drill hands its words to the drill, of three nodes unless it is told otherwise', async () => {
  drills.length = 0;
  const said = await say(['drill', '--minutes', '0.5', '--faults', 'kill,partition', '--json', '--keep']);
  assert.deepEqual([said.status, said.err], [0, '']);
  await say(['drill', '--nodes', '5', '--seed', '7', '--in-only']);
  assert.deepEqual(drills, [
    ['--nodes', '3', '--minutes', '0.5', '--faults', 'kill,partition', '--keep', '--json'],
    ['--nodes', '5', '--seed', '7', '--in-only'],
  ]);
});

void test('a drill that finds something fails the command, and says where to look', async () => {
  const said = await say(['drill', '--seed', '13']);
  assert.equal(said.status, 1);
  assert.match(said.err, /--keep.*\[drillFailed\]/);
});
