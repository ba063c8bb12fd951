/** A release without the library must not take the backup of a library node for mail. */
// Tier: long
import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCommand } from '../../drill/harness/process-command.ts';
import { newPath, screen, start } from '../process/library/backup-world.ts';
import { releasedProgram, releases } from './releases.ts';

void test('the first release with backups refuses a library backup, also without its descriptor', async (t) => {
  const [data, target, restored] = [newPath(t), newPath(t), newPath(t)];
  await start(t, data);
  await screen(`backup create --data ${data} --to ${target}`);
  const assertRefused = async (...command: string[]) => {
    const words = [releasedProgram(releases[1]!.commit), ...command, '--from', target, '--data', restored];
    assert.match((await runCommand(process.execPath, words)).stderr, /\[backupFormatNewer]/);
  };
  await assertRefused('mailbox', 'restore', 'ann@example.org');
  rmSync(join(target, 'ringpost-backup'));
  await assertRefused('restore');
  assert.equal(existsSync(restored), false);
});
