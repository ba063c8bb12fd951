/**
 * The contents of `/usr/lib/ringpost`: the program, its dependencies and Node.
 *
 * Types are stripped and the bundles are built here, so that no user needs a writable cache for a fast start. Stripping keeps every line and column, so stack
 * traces still match the sources.
 */
import { chmodSync, mkdirSync, realpathSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { buildBundles } from '../app/bundles/build.ts';
import { installLayout } from '../runtime/config/installation.ts';
import { type Dependency, isUsedAtRunTime, nodePackage } from './dependencies.ts';
import { executable, filesIn, readable, readSource, repositoryRoot, type Tree } from './tree.ts';

const home = installLayout.programDirectory;
const sourceFolders = ['bin', 'app', 'library', 'runtime', 'actors', 'cluster', 'drill', 'web', 'languages'];

export async function addProgram(tree: Tree, version: string, dependencies: readonly Dependency[]): Promise<void> {
  for (const folder of sourceFolders) {
    for (const file of filesIn(join(repositoryRoot, folder))) addSource(tree, `${folder}/${file}`);
  }
  const { exports, typesVersions } = JSON.parse(readSource('package.json')) as Record<string, unknown>;
  const manifest = { name: 'ringpost', version, type: 'module', exports, typesVersions };
  tree.write(`${home}/package.json`, `${JSON.stringify(manifest, null, 2)}\n`);
  for (const { name, path, files } of dependencies) {
    const directory = join(repositoryRoot, path);
    if (name === nodePackage) tree.copy(`${home}/libexec/node`, join(directory, 'bin/node'), executable);
    else if (name.startsWith('@esbuild/')) addBundler(tree, path);
    else for (const file of files.filter(isUsedAtRunTime)) tree.copy(`${home}/${path}/${file}`, join(directory, file));
  }
  const directory = join(tree.root, home, 'bundles');
  mkdirSync(directory);
  await buildBundles({ home: realpathSync(join(tree.root, home)), directory, isPrebuilt: true });
  for (const file of filesIn(directory)) chmodSync(join(directory, file), readable);
}

function addBundler(tree: Tree, path: string): void {
  tree.copy(`${home}/${path}/package.json`, join(repositoryRoot, path, 'package.json'));
  tree.copy(`${home}/${path}/bin/esbuild`, join(repositoryRoot, path, 'bin/esbuild'), executable);
}

function addSource(tree: Tree, path: string): void {
  if (path.endsWith('.ts') && !path.endsWith('.d.ts')) {
    tree.write(`${home}/${path.replace(/\.ts$/, '.js')}`, withJsPaths(withoutTypes(readSource(path))));
  } else if (path.endsWith('.mjs')) {
    // The system may have no `node` for the first line to find.
    tree.write(`${home}/${path}`, withJsPaths(readSource(path).replace(/^#!.*/, '')));
  } else if (!/\.(?:md|wat)$/.test(path)) {
    tree.copy(`${home}/${path}`, join(repositoryRoot, path));
  }
}

/** Node blanks a character beyond ASCII with a special space. The bundler would write that as an escape, which is no white space. */
export const withoutTypes = (source: string): string =>
  stripTypeScriptTypes(source).replaceAll(/[\u00a0\u2002\ufeff]/g, (found, at: number) =>
    found === source[at] ? found : ' ',
  );

/** Renames the sources in imports and in the URLs of worker threads, which are single-quoted literals or the templates of imports. */
export const withJsPaths = (source: string): string =>
  source.replaceAll(/('[\w./-]*\w)\.ts'/g, "$1.js'").replaceAll(/(import\(`[^`]*)\.ts`/g, '$1.js`');
