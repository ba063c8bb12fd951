/** The name that the launcher gives the program, for each way to start it. The real launcher runs a `main.ts` that prints the name. */
// Tier: long
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { root, tree } from './launch.ts';

const { name, version, type, bin, scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as Record<
  string,
  unknown
>;

function site(t: TestContext, folder: string) {
  const launcher = tree(t, folder, {
    'app/main.ts': 'console.log(process.env._RINGPOST_PROGRAM);',
    'package.json': JSON.stringify({ name, version, type, bin, scripts }),
  });
  const top = launcher.slice(0, -`/${folder}/bin/ringpost.mjs`.length);
  const env = {
    PATH: `${top}/path:${dirname(process.execPath)}:${process.env['PATH']}`,
    HOME: top,
    npm_config_offline: 'true',
    npm_config_update_notifier: 'false',
  };
  const shell = (line: string, directory: string): string =>
    execFileSync('sh', ['-c', line], { cwd: join(top, directory), env, encoding: 'utf8' }).trim();
  return {
    top,
    launcher,
    link(path: string, target: string): void {
      mkdirSync(dirname(join(top, path)), { recursive: true });
      symlinkSync(target, join(top, path));
    },
    /** Also runs the name, which must start this program again and print nothing else. */
    expect(line: string, expected: string, directory = '.'): void {
      assert.equal(shell(line, directory).split('\n').at(-1), expected);
      assert.equal(shell(`${expected} status`, directory), expected);
    },
  };
}

void test('program name: a package by path, by a link and on the PATH', (t) => {
  const at = site(t, "it's here/usr/lib/ringpost");
  const wrapper = join(at.top, "it's here/usr/bin/ringpost");
  cpSync(join(root, 'packaging/files/ringpost.sh'), wrapper);
  chmodSync(wrapper, 0o755);
  at.link("it's here/usr/lib/ringpost/libexec/node", process.execPath);
  at.link("it's here/ringpost", 'usr/bin/ringpost');
  at.link('path/mailq', wrapper);
  // `start` replaces its process.
  at.expect('./ringpost start', './ringpost', "it's here");
  at.expect(`"it's here"/ringpost`, String.raw`'it'\''s here/ringpost'`);
  at.expect('mailq', 'usr/bin/ringpost', "it's here");
  at.link('path/rp', wrapper);
  at.expect('rp', 'rp');
  at.link('path/ringpost', wrapper);
  at.expect('ringpost', 'ringpost');
  at.expect('mailq', 'ringpost');
});

void test('program name: a global npm install, and one in a project', (t) => {
  const at = site(t, 'lib/node_modules/ringpost');
  at.link('bin/ringpost', at.launcher);
  at.expect('../bin/ringpost', `${at.top}/bin/ringpost`, 'lib');
  writeFileSync(join(at.top, 'lib/package.json'), '{}');
  at.link('lib/node_modules/.bin/ringpost', at.launcher);
  at.expect('npx ringpost', 'npx ringpost', 'lib');
  at.link('path/ringpost', at.launcher);
  at.expect('ringpost start', 'ringpost');
});

void test('program name: a clone, while another ringpost is on the PATH', (t) => {
  const at = site(t, 'clone');
  at.link('path/ringpost', '/bin/false');
  at.expect('node bin/ringpost.mjs start', 'node bin/ringpost.mjs', 'clone');
  at.expect('npm start', 'npx ringpost', 'clone');
  at.expect('npm run ringpost -- status', 'npm run -s ringpost --', 'clone');
  at.expect('npm start', `npm --prefix ${at.top}/clone run -s ringpost --`, 'clone/app');
});
