/** What still names an account that is gone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adminWorld } from './admin-world.ts';

void test('account remove: domains whose catch-all or postmaster it still is are named', async (t) => {
  const world = await adminWorld();
  t.after(() => world.stop());
  for (const name of ['a', 'b', 'c', 'd']) await world.json(['domain', 'add', `${name}.example`]);
  // Its own domain has the next account for postmaster by itself.
  for (const name of ['ann', 'bob']) await world.json(['account', 'add', `${name}@a.example`]);
  await world.json(['domain', 'set', 'b.example', '--catch-all', 'Ann@a.example']);
  await world.json(['domain', 'set', 'c.example', '--postmaster', 'ann@a.example']);
  await world.json(['domain', 'set', 'd.example', '--catch-all', 'bob@a.example']);
  const gone = await world.json(['account', 'remove', 'ann@a.example']);
  assert.deepEqual(gone.danglingDomains, ['b.example', 'c.example']);
  const said = await world.cli(['account', 'remove', 'bob@a.example', '--yes']);
  assert.match(said.text, /catch-all or postmaster of d\.example still names it/);
});
