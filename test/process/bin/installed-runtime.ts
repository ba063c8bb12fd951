/** Checks the package `ringpost-runtime` in a project that has installed it and nothing else. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { root } from './launch.ts';
import { expectSuccess, type Installed, run } from './round-trip.ts';

const installedBytesMax = 70e6;

const programs: Readonly<Record<string, string>> = {
  'entries.cjs': `
    for (const entry of ['', '/client', '/testing']) console.log(Object.keys(require('ringpost-runtime' + entry)).join());`,
  'operations.mjs': `
    import assert from 'node:assert/strict';
    import { exec } from 'node:child_process';
    import { resolve } from 'node:path';
    import { setTimeout } from 'node:timers/promises';
    import { promisify } from 'node:util';
    import { startNode } from 'ringpost-runtime';

    const command = async (line) => (await promisify(exec)('node_modules/.bin/ringpost-runtime ' + line)).stdout;
    const kinds = [{ name: 'counter', queries: { value: (view) => view.get('value') } }];
    await assert.rejects(startNode({ kinds, data: 'other', token: 1 }), /"npx ringpost-runtime token create"/);

    const config = { 'backup.target': resolve('backups'), 'telemetry.otlp.endpoint': 'http://127.0.0.1:1' };
    const node = await startNode({ kinds, data: 'counter-data', config });
    while (!(await command('backup list --from backups').catch(() => '')).includes('ROWS')) await setTimeout(500);
    assert.match(await command('cluster status --data counter-data'), /\\bn1\\b/);
    await node.close();

    await command('restore --from backups --data restored');
    const restored = await startNode({ kinds, data: 'restored' });
    console.log(await restored.actor(kinds[0], 'visits').query('value'));
    await restored.close();`,
  'copies.mjs': `
    import assert from 'node:assert/strict';
    import * as first from 'ringpost-runtime';
    import * as second from 'second-copy';

    const nodes = [];
    for (const [own, other] of [[first, second], [second, first]]) {
      const commands = {
        refuse() { throw new other.ActorError('soldOut', 'Sold out.', { data: 7 }); },
        spin() { for (;;); },
      };
      const kind = other.defineActor({ name: 'shop', commands });
      const options = { kinds: [kind], data: 'copy-' + nodes.length, config: { 'watchdog.turnMsMax': 1000 }, log() {} };
      const node = await own.startNode(options);
      nodes.push([node, node.actor(kind, 'a')]);
      await assert.rejects(other.startNode(options), { code: 'dataDirectoryInUse' });
    }

    for (const [, shop] of nodes) {
      const error = await shop.ask('refuse').catch((error) => error);
      assert.ok(error instanceof first.ActorError && error instanceof second.ActorError);
      console.log(error.code, error.data, await shop.ask('spin').catch(({ code }) => code));
    }
    for (const [node] of nodes) await node.close();`,
};

/** @param npm runs in the project */
export async function checkRuntimePackage(t: TestContext, npm: Installed): Promise<void> {
  const { options } = npm;
  const project = String(options.cwd);
  const modules = join(project, 'node_modules');
  const home = join(modules, 'ringpost-runtime');
  const node: Installed = { command: ['node'], options };
  const usedBytes = (): number => Number.parseInt(execFileSync('du', ['-s', '-B1', modules]).toString(), 10);
  const installedBytes = usedBytes();
  cpSync(join(home, 'docs/examples'), project, { recursive: true });
  for (const [name, text] of Object.entries(programs)) writeFileSync(join(project, name), text);

  await t.test('it is small, and its first import builds nothing', async () => {
    t.diagnostic(`ringpost-runtime takes ${(installedBytes / 1e6).toFixed(1)} MB with its dependencies`);
    assert.ok(installedBytes <= installedBytesMax);
    // The permission model forbids writes and child processes.
    const loaded = await expectSuccess(
      run(node, ['--permission', '--allow-fs-read=*', '--allow-addons', 'entries.cjs']),
    );
    assert.match(loaded, /startNode.*\n.*connect.*\n.*simulate/);
    assert.equal(await expectSuccess(run(node, ['counter.ts'])), 'visits: 1\n');
    assert.equal(usedBytes(), installedBytes);
  });
  await t.test('the examples pass the type check of the README and the manual', async () => {
    const pages = ['README.md', 'docs/applications/runtime.md'].map((page) => readFileSync(join(home, page), 'utf8'));
    const [tsconfig, ofManual] = pages.map((page) => /```json\n(\{\s+"compilerOptions".*?)```/s.exec(page)?.[1]);
    assert.equal(tsconfig, ofManual);
    assert.ok(pages[0]!.includes(readFileSync(join(project, 'counter.ts'), 'utf8')));
    writeFileSync(join(project, 'tsconfig.json'), tsconfig!);
    const words = [join(root, 'node_modules/typescript/bin/tsc'), '--typeRoots', join(root, 'node_modules/@types')];
    await expectSuccess(run({ ...node, options: { cwd: project } }, words));
  });
  await t.test('a scheduled backup is restored, and advice names what works', async () => {
    const { code, out, errors } = await run(node, ['operations.mjs']);
    assert.deepEqual({ code, out }, { code: 0, out: '1\n' }, errors);
    assert.match(errors, /tracing is off.*"npm install @opentelemetry\/api@\d/);
    assert.match(
      await expectSuccess(run(npm, ['exec', '--offline', '--', 'ringpost-runtime', '--help'])),
      /\$ npx ringpost-runtime status/,
    );
  });
  await t.test('two copies share errors and kinds, and each has its watchdog', async () => {
    cpSync(home, join(modules, 'second-copy'), { recursive: true });
    for (const name of ['lmdb', '@lmdb'])
      cpSync(join(modules, name), join(modules, 'second-copy/node_modules', name), { recursive: true });
    assert.equal(await expectSuccess(run(node, ['copies.mjs'])), 'soldOut 7 turnInterrupted\n'.repeat(2));
  });
}
