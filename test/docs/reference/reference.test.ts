/** The checked-in reference pages match the program. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readListedNames } from '../../compatibility/surface/names.ts';
import { readRepository } from '../../tidy/repository.ts';
import { errorSites } from './error-sites.ts';
import { referencePages } from './pages.ts';

const repository = readRepository();
const generated = await referencePages(repository);

void test('reference: no page is stale', () => {
  const stale = generated.filter(
    ({ path, text }) => repository.files.find((file) => file.path === path)?.text !== text,
  );
  assert.deepEqual(
    stale.map(({ path }) => path),
    [],
    'These pages differ from the tables of the program. Fix: run "npm run docs".',
  );
});

void test('reference: every public command, key, setting, error code and metric is on its page', () => {
  const pageOfKind = {
    command: 'cli',
    config: 'configuration',
    setting: 'settings',
    error: 'errors',
    metric: 'metrics',
  };
  for (const [kind, page] of Object.entries(pageOfKind)) {
    const { text } = generated.find(({ path }) => path === `docs/reference/${page}.md`)!;
    const names = readListedNames().flatMap((line) => new RegExp(`^${kind} ([^:{]+)`).exec(line)?.[1] ?? []);
    assert.notEqual(names.length, 0, kind);
    assert.deepEqual(
      names.filter((name) => !text.includes(`\`${name.replace('*', '<domain>')}\``)),
      [],
    );
  }
});

void test('reference: messages are read through constants, and run-time values become placeholders', () => {
  const text = `
    const retry = 'try ' + 'again.';
    const a = (node) => tryLater('nodeDead', { problem: \`\${quoted(node.id)} is down.\`, fix: retry });
    const b = (retry) => refused('badId', \`Bad: \${retry}.\`);
    const c = { code: 'selfLink', ...explained('Linked to itself.') };`;
  assert.deepEqual(errorSites({ files: [{ path: 'runtime/codes.ts', text }] }), [
    { code: 'nodeDead', transient: true, problem: '<id> is down.', fix: 'try again.' },
    { code: 'badId', transient: false, problem: 'Bad: <retry>.', fix: '' },
    { code: 'selfLink', transient: null, problem: 'Linked to itself.', fix: '' },
  ]);
});
