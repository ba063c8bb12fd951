/**
 * The drill against our own program, broken where it matters most: answers leave before their commit.
 *
 * A drill that passed here would prove nothing when it passes elsewhere.
 */
// Tier: long
import { equal, fail, ok } from 'node:assert/strict';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeProgram, repositoryRoot } from '../../drill/harness/child.ts';
import { runCommand } from '../../drill/harness/process-command.ts';
import manifest from '../../package.json' with { type: 'json' };
import { onlyInLongRun } from '../support/long-run.ts';
import { tempDir } from '../support/process-place.ts';

/** What `OutputGate` decides by. */
const gateDecision = 'if (index <= this.#committed && this.#waiting.length === 0) {';
/**
 * Open for answers alone. What else waits there drops the overlay: if that ran early too, an actor would miss the rows of its
 * last turn, and the node would fail before the drill has begun.
 */
const openForAnswers = 'if (isTold || (index <= this.#committed && this.#waiting.length === 0)) {';

const drillMsMax = 300_000;

/** A copy of the sources with the gate open. */
function brokenProgram(directory: string): string {
  for (const name of [...manifest.files, 'package.json']) {
    cpSync(join(repositoryRoot, name), join(directory, name), { recursive: true });
  }
  symlinkSync(join(repositoryRoot, 'node_modules'), join(directory, 'node_modules'));
  const path = join(directory, 'runtime/actor/gate.ts');
  const source = readFileSync(path, 'utf8');
  ok(source.includes(gateDecision), `${path} decides otherwise now: adapt this test`);
  writeFileSync(path, source.replace(gateDecision, openForAnswers));
  return join(directory, 'app/main.ts');
}

void test('the drill detects a build that answers before its write', onlyInLongRun, async (t) => {
  const directory = tempDir(t);
  const program = brokenProgram(directory);
  // Compiled code is kept by path, and this one never comes again.
  const environment = { NODE_COMPILE_CACHE: join(directory, 'compiled') };
  // An answer is ahead of its write by a millisecond or so: now and then all six kills come at other moments.
  let said = '';
  for (const seed of ['3', '4', '5', '6', '7', '8', '9', '10']) {
    const words = [...`drill/main.ts --kills 6 --seed ${seed} --sample 0 --json --program`.split(' '), program];
    const result = await runCommand(nodeProgram(), words, '', { environment, timeoutMs: drillMsMax });
    said = `${result.stderr}${result.stdout.toString('utf8')}`;
    if (result.status === 0) continue;
    equal(result.status, 1, said);
    ok(result.stdout.length > 0, said);
    const { lost, accepted } = JSON.parse(result.stdout.toString('utf8')) as Record<string, number>;
    t.diagnostic(`${lost} of ${accepted} acknowledged mails were lost in 6 kills`);
    ok(Number(lost) > 0, said);
    return;
  }
  fail(said);
});
