/**
 * The test suites. The path of a test file decides its suite: the longest matching path wins. A file can also declare one tier, on a
 * line of its own below its header:
 *
 *     // Tier: heavy    a one-process test that takes several seconds, and so leaves `npm test` for the suite `heavy`
 *     // Tier: sim      a long run in virtual time, which joins the suite `sim`
 *     // Tier: long     variations that only `--long` runs
 */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const find = (patterns: string[]): string[] => globSync(patterns, { cwd: import.meta.dirname }).sort();

/** Each suite's paths under `test/`. `npm test` runs `unit`, and `npm run test:NAME` runs the others. */
export const suites: Readonly<Record<string, readonly string[]>> = {
  unit: [
    'actors/',
    'app/',
    'cluster/',
    'library/',
    'runtime/',
    'smoke/',
    'support/',
    'tidy/',
    'web/',
    'docs/',
    'compatibility/surface/version',
  ],
  heavy: [],
  process: ['process/'],
  install: ['process/bin/install.network.test.ts'],
  sim: ['sim/'],
  tools: ['tools/'],
  peers: ['peers/'],
  browser: ['peers/browser/'],
  s3: ['peers/s3/'],
  helm: ['peers/helm/'],
  image: ['peers/image'],
  compatibility: ['compatibility/'],
  docs: ['docs/examples.ts'],
};

/** `quick` is the part of a suite that `.ci/run` runs, and `long` is the part that `--long` adds. */
export type Part = 'all' | 'quick' | 'long';

/** Relative to `test/`, like all paths here. */
export const allTestFiles: readonly string[] = find(['**/*.test.ts', 'docs/examples.ts']);

export const sourceOf = (file: string): string => readFileSync(join(import.meta.dirname, file), 'utf8');

/** Returns whether the file at an absolute path needs a process of its own. */
export const isAlone = (path: string): boolean => /^\/\/ Alone: /m.test(readFileSync(path, 'utf8'));

const tiers = ['heavy', 'sim', 'long'] as const;

/** Throws for a mistyped or repeated declaration, which would otherwise move the file silently. */
export function tierOf(file: string, source = sourceOf(file)): (typeof tiers)[number] | undefined {
  const lines = source.match(/^\/\/ *tier *:.*/gim) ?? [];
  const tier = tiers.find((name) => lines.join() === `// Tier: ${name}`);
  if (lines.length === 0 || tier !== undefined) return tier;
  throw new Error(
    `test/${file} declares "${lines.join('" and "')}". Fix: write one line "// Tier: NAME", with one of ${tiers.join(', ')}.`,
  );
}

export function suiteOf(file: string): string | undefined {
  const tier = tierOf(file);
  if (tier === 'heavy' || tier === 'sim') return tier;
  return Object.entries(suites)
    .flatMap(([suite, paths]) => paths.filter((path) => file.startsWith(path)).map(({ length }) => ({ suite, length })))
    .sort((a, b) => b.length - a.length)[0]?.suite;
}

/** A file that imports `long-run.ts` and lacks the tier `long` is in both parts. */
export function filesOf(suite: string, part: Part): string[] {
  const files = allTestFiles.filter((file) => suiteOf(file) === suite);
  if (part === 'all') return files;
  if (part === 'quick') return files.filter((file) => tierOf(file) !== 'long');
  return files.filter((file) => tierOf(file) === 'long' || /\/long-run\.ts';$/m.test(sourceOf(file)));
}

const sharedEntryPoints = find(['{actors/*,app,cluster,runtime,process/*}/together.ts']);

/** Returns the file that starts the process of a test file: the tests under a `together.ts` share that one. */
export function entryPointOf(file: string): string {
  if (isAlone(join(import.meta.dirname, file))) return file;
  return sharedEntryPoints.find((entry) => file.startsWith(`${dirname(entry)}/`)) ?? file;
}
