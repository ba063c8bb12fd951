/**
 * Builds the npm package `ringpost-runtime`: the library as JavaScript, with its types, its command and its manual.
 *
 * Its files are those that `library/` and the launcher reach, and its dependencies are the packages that these import.
 */
import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';
import { withProgram } from '../runtime/cli/advice.ts';
import { withJsPaths, withoutTypes } from './program-files.ts';
import { archive } from './tarball.ts';
import { executable, filesIn, readSource, repositoryRoot, Tree } from './tree.ts';

interface Manifest {
  readonly version: string;
  readonly license: string;
  readonly engines: { readonly node: string };
  readonly exports: Readonly<Record<string, string | { readonly types: string }>>;
  readonly dependencies: Readonly<Record<string, string>>;
}

type Versions = Record<string, string>;

const name = 'ringpost-runtime';
const program = `npx ${name}`;
const launcher = `bin/${name}.mjs`;
const firstPage = 'docs/applications/runtime.md';
const isForTracing = (dependency: string): boolean => dependency.startsWith('@opentelemetry/');

/** @param work a scratch directory. Returns the path of the tarball. */
export function buildRuntimePackage(work: string, outDirectory: string): string {
  const manifest = JSON.parse(readSource('package.json')) as Manifest;
  const tree = new Tree(join(work, 'package'));

  const code = reachedCode();
  for (const [path, text] of code) tree.write(path.replace(/\.ts$/, '.js'), withJsPaths(text));
  tree.write(launcher, withJsPaths(readSource(launcher)), executable);
  tree.write('bin/scheduled-job.mjs', readSource('bin/scheduled-job.mjs').replace('./ringpost.', `./${name}.`));

  const imported = importedPackages([...code.values()].join('\n'), manifest);
  const dependencies = Object.fromEntries(imported.filter(([each]) => !isForTracing(each)));
  const tracingPackages: Versions = Object.fromEntries(imported.filter(([each]) => isForTracing(each)));
  const facts = Object.entries({ program, tracingPackages });
  tree.write(
    'library/package-facts.js',
    facts.map(([fact, value]) => `export const ${fact} = ${JSON.stringify(value)};\n`).join(''),
  );

  const peers = Object.keys(tracingPackages);
  const own = {
    name,
    version: manifest.version,
    description: 'Durable, replicated actors for Node, with no database beside them.',
    license: manifest.license,
    type: 'module',
    engines: { node: manifest.engines.node },
    bin: { [name]: launcher },
    ...addEntryPoints(tree, manifest),
    dependencies,
    // With a narrower range, npm would refuse a project that uses other versions for its own traces.
    peerDependencies: Object.fromEntries(peers.map((each) => [each, '*'])),
    peerDependenciesMeta: Object.fromEntries(peers.map((each) => [each, { optional: true }])),
  };
  tree.write('package.json', `${JSON.stringify(own, null, 2)}\n`);

  tree.write('README.md', readSource('packaging/runtime/README.md').replaceAll('VERSION', manifest.version));
  tree.write('LICENSE', readSource('LICENSE'));
  addManual(tree);
  return archive(tree.root, join(outDirectory, `${name}-${manifest.version}.tgz`));
}

const pathsIn = (folder: string): string[] => filesIn(join(repositoryRoot, folder)).map((file) => `${folder}/${file}`);

/** Returns the existing files that a text names, by the first group of `pattern`. */
function namedFiles(path: string, text: string, pattern: RegExp): string[] {
  return Array.from(text.matchAll(pattern), ([, named]) => posix.join(posix.dirname(path), named!)).filter((each) =>
    existsSync(join(repositoryRoot, each)),
  );
}

/** Returns each file without its types. Imports and the entries of threads are single-quoted literals (`README.md`). */
function reachedCode(): Map<string, string> {
  const paths = new Set([launcher, ...pathsIn('library').filter((path) => /(?<!\.d)\.ts$/.test(path))]);
  const code = new Map<string, string>();
  for (const path of paths) {
    const isLauncher = path.endsWith('.mjs');
    const text = isLauncher ? readSource(path) : withoutTypes(readSource(path));
    code.set(path, text);
    for (const each of namedFiles(path, text, isLauncher ? /'(\.[\w./-]+\.(?:ts|mjs))'/g : /'([\w./-]+\.ts)'/g))
      paths.add(each);
  }
  return code;
}

/** Finds `from 'name'`, `import 'name'`, `import('name')` and `createRequire(…)('name')`. */
function importedPackages(code: string, { dependencies }: Manifest): [name: string, version: string][] {
  const specifiers = code.matchAll(/(?:\bfrom |\bimport[ (]|\brequire\(|\)\()\s*'((?:@[\w.-]+\/)?[\w.-]+)/g);
  const names = new Set(Array.from(specifiers, ([, each]) => each));
  return Object.entries(dependencies).filter(([each]) => names.has(each));
}

/** Adds each typed export of the main package, and returns their fields in `package.json`. */
function addEntryPoints(tree: Tree, manifest: Manifest): Record<string, unknown> {
  for (const path of pathsIn('library/declarations'))
    tree.write(path, withProgram(withOwnName(readSource(path)), program));

  const exports: Record<string, unknown> = {};
  const typePaths: Record<string, string[]> = {};
  for (const [key, target] of Object.entries(manifest.exports)) {
    if (typeof target === 'string') continue;

    const entry = posix.basename(key);
    tree.write(`bin/${entry}.mjs`, `import './require-node.mjs';\nexport * from '../library/${entry}.js';\n`);
    exports[entry === 'runtime' ? '.' : key] = { types: target.types, default: `./bin/${entry}.mjs` };
    typePaths[entry] = [target.types];
  }

  const { runtime, ...subpaths } = typePaths;
  // The fields for types serve a compiler that does not read `exports`.
  return {
    exports: { ...exports, './package.json': './package.json' },
    types: runtime![0],
    typesVersions: { '*': subpaths },
  };
}

/** Adds the examples, and the pages that the first one reaches inside its folder. A link to any other page becomes plain text. */
function addManual(tree: Tree): void {
  const paths = new Set([firstPage]);
  for (const path of paths) for (const each of namedFiles(path, readSource(path), /\]\(([\w-]+\.md)/g)) paths.add(each);
  paths.add('docs/reference/runtime-errors.md');
  for (const path of pathsIn('docs/examples')) paths.add(path);

  for (const path of paths) {
    const isShipped = (target: string): boolean => paths.has(posix.join(posix.dirname(path), target));
    const text = readSource(path).replaceAll(
      /\[([^[\]]+)\]\(([\w./-]+\.md)(?:#[\w-]+)?\)/g,
      (link, words: string, target: string) => (isShipped(target) ? link : words),
    );
    tree.write(path, path.endsWith('.md') ? text : withOwnName(text));
  }
}

const withOwnName = (text: string): string =>
  text
    .replaceAll(/(?<=['`])ringpost\/runtime(?=['`])/g, name)
    .replaceAll(/(?<=['`])ringpost(?=\/(?:client|testing)['`])/g, name)
    .replaceAll(/\bnpx ringpost(?=\s)/g, program);
