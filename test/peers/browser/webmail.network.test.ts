/** The webmail in Chromium, on one node. `WEBMAIL=read,list` runs only those files of webmail/. */
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { enterOwnNetwork } from '../own-network.ts';
import { startWorld } from './webmail/world.ts';

enterOwnNetwork();

const areas = ['app', 'list', 'read', 'write', 'outbox', 'origin', 'account', 'pages'];

void test('the webmail', requiresTool('chromium'), async (t) => {
  const world = await startWorld(t);
  for (const area of process.env.WEBMAIL?.split(',') ?? areas) {
    const file = new URL(`webmail/${area}.ts`, import.meta.url);
    if (existsSync(file)) await t.test(area, async (part) => (await import(file.href)).run(part, world));
  }
});
