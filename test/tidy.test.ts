/**
 * Checks the repository against the rules in `tidy/`.
 *
 * Each rule is one test, which fails with the file, line and fix. `tidy/*.test.ts` shows that each rule can fail.
 */
import { fail } from 'node:assert/strict';
import { test } from 'node:test';
import { actorWalls } from './tidy/actor-walls.ts';
import { bannedCalls, neededAllowances } from './tidy/banned-calls.ts';
import { clusterLayers } from './tidy/cluster-layers.ts';
import { kebabNames, tellingNames } from './tidy/file-names.ts';
import { importDirections } from './tidy/import-directions.ts';
import { machinePaths, registryHosts, sleepingTests, stopMarks, testsSwitchedOff } from './tidy/left-behind.ts';
import { fileLength, functionLength } from './tidy/lengths.ts';
import { packageHomes } from './tidy/package-homes.ts';
import { readRepository } from './tidy/repository.ts';
import { type Rule, report } from './tidy/rule.ts';

const rules: readonly Rule[] = [
  importDirections,
  clusterLayers,
  actorWalls,
  packageHomes,
  bannedCalls,
  neededAllowances,
  fileLength,
  functionLength,
  tellingNames,
  kebabNames,
  stopMarks,
  machinePaths,
  registryHosts,
  testsSwitchedOff,
  sleepingTests,
];

const repository = readRepository();

for (const rule of rules) {
  void test(`tidy: ${rule.claim}`, () => {
    const findings = rule.find(repository);
    if (findings.length > 0) fail(report(rule, findings));
  });
}
