/**
 * Row keys are not encrypted, so each feature lists what they reveal. These tests fail when that list needs a review.
 * test/process/encrypted-files.test.ts searches the files of a real node for canaries.
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryRoot } from '../../../drill/harness/child.ts';
import { kinds } from '../../../app/kinds.ts';
import { keyspace } from '../../../runtime/store/keys.ts';
import { featureList, merged } from '../../../app/features.ts';

const review =
  'Check that no key holds message text or a secret, and update `rowKeys` in the descriptor of the feature.';
const declared = merged(featureList.map(({ rowKeys = {} }) => rowKeys));
const read = (path: string): string => readFileSync(join(repositoryRoot, path), 'utf8');

void test('row keys: the documentation covers every kind of actor and every keyspace', () => {
  assert.deepEqual(new Set(Object.keys(declared)), new Set(kinds.keys()), review);
  assert.equal(Object.values(keyspace).sort().join(''), 'abdeghiklmnoprstux', review);
});

void test('row keys: every text that an actor puts into a key has been reviewed', () => {
  const builder = /(?:\w+Key|by[A-Z]\w+) = \(([^)]*)\)[^=]*=>\s*\[|^ {2}\w+: \(([^)]*)\)[^=\n]*=> \['/gm;
  const found: Record<string, string> = {};
  const paths = globSync(['actors/*/**/*.ts', 'cluster/membership/metadata/*.ts'], { cwd: repositoryRoot });
  const ofActors = paths.filter((path) => !/^actors\/(admin|edge|mail)\//.test(path));
  for (const [folder, files] of Map.groupBy(ofActors, (path) => path.split('/', 3).join('/'))) {
    const parameters = files.flatMap((path) =>
      Array.from(read(path).matchAll(builder), (match) => match[1] ?? match[2]!),
    );
    const names = new Set(parameters.join(',').match(/\w+(?=: string)/g));
    if (names.size === 0) continue;
    // The first kind of a folder stands for all of them.
    const protocol = files.includes(`${folder}/protocol.ts`) ? read(`${folder}/protocol.ts`) : '';
    found[/defineActor<[^(]*>\(\s*'([^']+)'/.exec(protocol)?.[1] ?? folder] = [...names].sort().join(' ');
  }
  const reviewed = Object.entries(declared).flatMap(([kind, { parameters }]) =>
    parameters ? [[kind, parameters]] : [],
  );
  assert.deepEqual(found, Object.fromEntries(reviewed), review);
});
