/** The office drill against a Ringpost with a planted bug. A drill that passed here would prove nothing when it passes elsewhere. */
// Tier: long
// No slice: it runs the office drill several times.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { nodeProgram } from '../../../drill/harness/child.ts';
import { runCommand } from '../../../drill/harness/process-command.ts';
import { requiresTool } from '../../../drill/harness/tools.ts';
import type { OfficeResult } from '../../../drill/office/report.ts';
import { officeMutants } from '../../sim/mutants/office-mutants.ts';
import { tempDir } from '../../support/process-place.ts';

const words =
  'drill/main.ts --office --minutes 0.4 --faults none --seed 1 --json --program test/sim/mutants/program.ts';
const timeoutMs = 600_000;

for (const { name, seenAs } of officeMutants) {
  void test(
    `"${name}" is reported as ${seenAs}, and as nothing else`,
    requiresTool('slapd', 'ldapmodify'),
    async (t) => {
      // A failed drill keeps its directory.
      const environment = { SIM_MUTANT: name, TMPDIR: tempDir(t) };
      const { status, stdout, stderr } = await runCommand(nodeProgram(), words.split(' '), '', {
        environment,
        timeoutMs,
      });
      const output = `${stderr}${stdout.toString()}`;
      equal(status, 1, output);
      const { findings } = JSON.parse(stdout.toString()) as OfficeResult;
      deepEqual([...new Set(findings.map(({ kind }) => kind))], [seenAs], output);
      t.diagnostic(`${findings.length} findings, such as: ${findings[0]!.text}`);
    },
  );
}
