/** mbsync again and again while one node after another dies and comes back: the short form of `npm run drill -- --mail-program`. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { until } from '../../../drill/harness/wait.ts';
import { MbsyncClient } from '../../../drill/mail-program/mail-program.ts';
import { account, type ClientWorld } from './world.ts';

const runsMsMax = 120_000;

export async function deaths(world: ClientWorld, t: TestContext): Promise<void> {
  const program = new MbsyncClient({
    address: await account(world, 'program', 20),
    directory: join(world.directory, 'program'),
    nodes: () => world.nodes.filter(({ isRunning }) => isRunning),
  });
  const furtherRuns = async (count: number): Promise<void> => {
    const enough = program.runs + count;
    await until(`mbsync came to its end ${count} times more`, () => program.runs >= enough, runsMsMax);
  };
  // A test that fails leaves nobody at work.
  t.after(() => program.abandon());
  await program.start();
  for (const node of world.nodes) {
    await furtherRuns(2);
    await node.kill();
    await furtherRuns(2);
    await node.start();
    await world.served();
  }
  const { runs, brokenOff, lastWords, mails, faults } = await program.finish();
  t.diagnostic(`${runs} runs over ${mails} mails, ${brokenOff} broken off: ${lastWords}`);
  assert.deepEqual(faults, []);
}
