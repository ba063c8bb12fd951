/** Each hostile sample by itself, with both layers and with each alone. */
// Tier: long
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { enterOwnNetwork } from '../own-network.ts';
import { trySamples } from './webmail/hostile-mail.ts';
import { startWorld } from './webmail/world.ts';

enterOwnNetwork();

void test('hostile mail in the webmail', { ...requiresTool('chromium'), ...onlyInLongRun }, async (t) => {
  const world = await startWorld(t);
  await t.test('with both layers nothing fires, and nothing is logged', async (t) => {
    deepEqual(await trySamples(t, world, [], Object.entries), { fired: [], errors: [] });
  });
  for (const layer of ['sanitiser', 'containment'] as const)
    await t.test(`without the ${layer} nothing fires`, async (t) => {
      deepEqual((await trySamples(t, world, [layer], Object.entries)).fired, []);
    });
  await t.test('without either layer the samples fire', async (t) => {
    const names = ['error handler', 'SVG handler', 'image', 'CSS escape', 'font', 'own image'];
    const { fired } = await trySamples(t, world, ['sanitiser', 'containment'], (all) =>
      names.map((name) => [name, all[name]!]),
    );
    for (const name of names)
      ok(
        fired.some((each) => each.startsWith(`${name} in the reader`)),
        name,
      );
    ok(fired.includes('error handler in a reply: script'));
  });
});
