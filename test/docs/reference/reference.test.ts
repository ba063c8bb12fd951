/** The checked-in reference pages match the program. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readListedNames } from '../../compatibility/surface/names.ts';
import { readRepository } from '../../tidy/repository.ts';
import { errorSites } from './error-sites.ts';
import { referencePages } from './pages.ts';
import { runtimeErrorsPage, serverCodes } from './runtime-errors.ts';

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

void test('reference: the errors of the runtime say nothing about mail', () => {
  const pageAt = (name: string): string => generated.find(({ path }) => path === `docs/reference/${name}.md`)!.text;
  const aboutMail = /\b(?:e?mail\w*|smtp|imap|message bod\w+|accounts?|recipients?)\b/i;
  const lines = pageAt('runtime-errors').split('\n');
  assert.deepEqual(
    lines.filter((line) => aboutMail.test(line)),
    [],
    'Fix: reword the error, or add it to serverCodes in runtime-errors.ts if only the server raises it.',
  );
  assert.deepEqual(
    serverCodes.filter((code) => !pageAt('errors').includes(`\`${code}\``)),
    [],
  );
});

void test('reference: the errors of the runtime are those of library/ and of what it imports', () => {
  const fix = `isStandalone() ? 'use the command.' : 'use the option.'`;
  const text = runtimeErrorsPage({
    files: [
      { path: 'library/workflows/codes.ts', text: `import '../../cluster/used.ts'; refused('own', 'Own.');` },
      { path: 'cluster/used.ts', text: `refused('used', { problem: 'Used.', fix: ${fix} });` },
      { path: 'cluster/unused.ts', text: `refused('unused', 'Unused.');` },
    ],
  });
  assert.deepEqual(text.match(/^(?:## |\| `).*/gm), [
    '## Workflows',
    '| `own` | no | Own. |  |',
    '## Commands and the cluster',
    '| `used` | no | Used. | use the option. |',
  ]);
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
