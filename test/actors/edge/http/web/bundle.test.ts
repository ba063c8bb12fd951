// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import fc from 'fast-check';
import { parseSync } from 'oxc-parser';
import { readScript } from '../../../../../actors/edge/http/web/assets.ts';
import { bundle, moduleOf } from '../../../../../actors/edge/http/web/bundle.ts';

function parsed(code: string) {
  const result = parseSync('module.js', code, { sourceType: 'module' });
  assert.deepEqual(result.errors, []);
  return result;
}

/** The syntax tree without positions. Both spellings of a lazy import give the same text. */
const treeOf = (statements: readonly any[]): string =>
  JSON.stringify(
    statements.filter(({ type }) => type !== 'EmptyStatement'),
    (key, node) => {
      if (key === 'start' || key === 'end') return undefined;
      const isLazy = node?.type === 'ImportExpression' || node?.callee?.name === '$import';
      return isLazy ? 'lazy import' : typeof node === 'bigint' ? String(node) : node;
    },
  );

/** Fails unless the joined module has the statements, the exports and the imported names that a real parser finds. */
function assertSame(id: string, source: string): void {
  const { program, module } = parsed(source);
  const statements = program.body.flatMap((node: any) => {
    if (node.type === 'ImportDeclaration') return [];
    return node.type === 'ExportNamedDeclaration' ? (node.declaration ?? []) : node;
  });
  const joined = (parsed(moduleOf(id, source).code).program.body[0] as any).expression.body.body as any[];
  const expected = statements.filter(({ type }) => type !== 'EmptyStatement');
  const body = joined.slice(0, -1).filter(({ type }) => type !== 'EmptyStatement');
  const bindings = body.splice(0, body.length - expected.length);
  assert.ok(treeOf(body) === treeOf(expected), `joining changes the code of ${id}`);
  assert.deepEqual(
    joined
      .at(-1)
      .argument.properties.map(({ key }: any) => key.name as string)
      .sort(),
    module.staticExports.flatMap(({ entries }) => entries.map(({ exportName }) => exportName.name ?? 'default')).sort(),
    id,
  );
  assert.deepEqual(
    bindings
      .flatMap((node) => node.declarations ?? [])
      .map((each) => each.id.name as string)
      .filter((name) => !name.startsWith('$from')),
    module.staticImports.flatMap(({ entries }) => entries.map(({ localName }) => localName.value)),
    id,
  );
}

void test('joining changes no module of the webmail and no library, and misses none', async () => {
  const ids: string[] = [];
  for (const entry of ['mail/main', 'mail/service-worker']) {
    const { start, rest } = await bundle(entry, async (id) => {
      const source = await readScript(id);
      assert.ok(source !== null, `${id} exists`);
      assertSame(id, source);
      ids.push(id);
      return source;
    });
    for (const code of [start('/rest.js'), rest]) parsed(code);
  }
  for (const id of ['lib/preact/hooks', 'lib/dompurify', 'lib/squire-rte']) assert.ok(ids.includes(id), id);
});

void test('literals that look like comments, imports or each other stay as they are', () => {
  const tricky = [
    '//',
    '/*',
    '*/',
    '/',
    '"',
    "'",
    '`',
    '${',
    '}',
    '{',
    '  ',
    '\\',
    '\n ',
    '@0@',
    '$&',
    "import('./x.ts')",
    'export const a',
  ];
  const text = fc.array(fc.constantFrom(...tricky), { maxLength: 4 }).map((parts) => parts.join(''));
  const { value } = fc.letrec<{ value: string }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.constantFrom('a', 'a++', 'a[0]', '1.5', '/[/"]/', '/=/g'),
      text.map((each) => JSON.stringify(each)),
      text.map((each) => String(new RegExp(each.replaceAll(/[\\*${}()]/g, '\\$&')))),
      fc.tuple(text, tie('value')).map(([each, inner]) => `\`${each.replaceAll(/[\\`$]/g, '\\$&')}\${${inner}}  \``),
      fc
        .tuple(tie('value'), fc.constantFrom(' / ', ' /* " */ + ', ' // `\n  / '), tie('value'))
        .map((all) => all.join('')),
      tie('value').map((inner) => `f({ a: ${inner} }, () => { return ${inner} })`),
    ),
  }));
  fc.assert(
    fc.property(value, (code) => assertSame('a', `export const b = ${code};`)),
    { seed: 54, numRuns: 500 },
  );
});

void test('an import or export that cannot be joined is refused', () => {
  const sources = [
    'export let a = 1',
    'export default 1',
    "export * from './a.ts'",
    'export const { a } = b',
    "import * as a from './a.ts'",
    'f(import.meta.url)',
  ];
  for (const source of sources) assert.throws(() => moduleOf('a', source), /can be joined/, source);
});

void test('each module runs once, after its imports, and a lazy one is left to the rest', async () => {
  const sources = new Map([
    [
      'app/main',
      "import { b as c } from './b.ts'; import { a } from '../a.ts'; log(c() + a); export const later = () => import('./lazy.ts');",
    ],
    ['app/b', "export { b } from './c.ts'; log('b')"],
    ['app/c', "import { a } from '../a.ts'; export function b() { return a; }"],
    ['a', "log('a'); export const a = 'x';"],
    ['app/lazy', "import { a } from '../a.ts'; log('lazy');"],
  ]);
  const { start, rest } = await bundle('app/main', async (id) => sources.get(id) ?? (await readScript(id)));
  const logged: string[] = [];
  runInNewContext(start(null), { log: (text: string) => logged.push(text) });
  assert.deepEqual(logged, ['a', 'b', 'xx']);
  assert.deepEqual(rest.match(/log\('\w+'\)/g), ["log('lazy')"]);
});
