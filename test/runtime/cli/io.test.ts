import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { type CliIo, confirm } from '../../../runtime/cli/io.ts';

void test('a node goes on when what it says finds a full disk', (t) => {
  const full = openSync('/dev/full', 'w');
  t.after(() => closeSync(full));
  const script = `
    import { systemIo } from '${new URL('../../../runtime/cli/io.ts', import.meta.url).href}';
    const io = systemIo();
    process.stdout.removeAllListeners('error').on('error', () => undefined);
    await io.out('it serves');
    process.exitCode = 7;`;
  const { status } = spawnSync(process.execPath, ['--input-type=module', '-e', script], { stdio: ['ignore', full] });
  assert.equal(status, 7);
});

function confirmWith(isInTerminal: boolean, typed: string[], withoutTerminal: 'refuse' | 'proceed'): Promise<boolean> {
  const io: Partial<CliIo> = { isInTerminal, stdin: Readable.from(typed), err: () => assert.ok(isInTerminal) };
  return confirm(io as CliIo, { question: 'Sure?', word: 'delete', withoutTerminal });
}

void test('at a terminal, only the word confirms', async () => {
  assert.equal(await confirmWith(true, ['delete\n'], 'refuse'), true);
  for (const typed of [['yes\n'], ['\n'], []]) assert.equal(await confirmWith(true, typed, 'proceed'), false);
});

void test('without a terminal, the option decides and piped input does not', async () => {
  assert.equal(await confirmWith(false, ['delete\n'], 'refuse'), false);
  assert.equal(await confirmWith(false, ['no\n'], 'proceed'), true);
});
