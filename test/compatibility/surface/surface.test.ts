/** The public surface may only grow. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectNames } from './collect.ts';
import { compareNames, fieldPaths, readListedNames } from './names.ts';

/** Whether a public name that is missing from the list fails the test. */
const mustListNewNames: boolean = false;

void test('surface: every listed public name is still offered', async (t) => {
  const { removed, unlisted } = compareNames(readListedNames(), await collectNames());
  assert.deepEqual(removed, [], 'Programs depend on these names. Fix: keep them beside the new ones.');
  if (mustListNewNames) assert.deepEqual(unlisted, [], 'These public names are new. Fix: run "npm run surface".');
  else t.diagnostic(`${unlisted.length} new names are not listed: "npm run surface" adds them`);
});

void test('surface: a renamed field counts as one removal and one addition', () => {
  const listed = fieldPaths({ nodes: [{ id: 'n1', alive: true }], copies: { 2: 256 } });
  const offered = fieldPaths({ nodes: [{ id: 'n2', isUp: null }], copies: { 3: 256 } });
  assert.deepEqual(compareNames(listed, offered), { removed: ['.nodes[].alive'], unlisted: ['.nodes[].isUp'] });
});
