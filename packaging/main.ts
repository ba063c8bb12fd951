/**
 * `npm run package` builds the Debian packages and the tarball for this machine's CPU, and `npm run release` adds the other files of
 * a release. They need no network and no root.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { OperationError, refused } from '../runtime/base/errors.ts';
import { exitStatusOf, wrongUsage } from '../runtime/cli/codes.ts';
import { explainFileError } from '../runtime/cli/file-errors.ts';
import { buildMainPackage, buildSendmailPackage } from './debian-packages.ts';
import { addInstalledFiles, type Release } from './layout.ts';
import { buildChart, buildNpmPackage, checkVersions, copyComponentList, writeChecksums } from './release.ts';
import { buildRuntimePackage } from './runtime-package.ts';
import { buildTarball, tarballName } from './tarball.ts';
import { readSource, Tree } from './tree.ts';

const usage = `Usage: npm run package -- [options]
  --out DIR           where to write the packages (default: dist)
  --only FORMAT       deb, tarball, or runtime for the npm package ringpost-runtime (default: deb and tarball)
  --release           add the npm packages, the chart, the list of components and checksums (npm run release)
  --revision N        Debian revision; raise it for a new build of the same version (default: 1)
  --maintainer TEXT   "Name <address>" in the Debian packages`;

const options = {
  out: { type: 'string', default: 'dist' },
  only: { type: 'string' },
  release: { type: 'boolean', default: false },
  revision: { type: 'string', default: '1' },
  maintainer: { type: 'string', default: 'Ringpost contributors <packages@ringpost.invalid>' },
  help: { type: 'boolean', short: 'h' },
} as const;

function parseOptions() {
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    throw wrongUsage(`${(error as Error).message}\n${usage}`);
  }
}

async function main(): Promise<void> {
  const { out, only, release: isRelease, revision, maintainer, help } = parseOptions();
  if (help === true) return console.log(usage);
  if (only !== undefined && !['deb', 'tarball', 'runtime'].includes(only))
    throw wrongUsage(`--only must be deb, tarball or runtime, not "${only}".`);
  if (!/^\d[a-z\d.+~]*$/i.test(revision))
    throw wrongUsage(`--revision must look like 2 or 1+site3, not "${revision}".`);
  if (!/^[^<>\n]+ <\S+@\S+>$/.test(maintainer))
    throw wrongUsage(`--maintainer must look like "Name <address>", not "${maintainer}".`);
  if (only === 'runtime' && isRelease)
    throw wrongUsage('--release builds all npm packages, so leave out --only runtime.');
  if (only !== 'tarball' && only !== 'runtime' && spawnSync('dpkg-deb', ['--version']).status !== 0)
    throw refused('toolMissing', {
      problem: 'dpkg-deb is not installed.',
      fix: 'install dpkg, or add --only tarball.',
    });
  const { version } = JSON.parse(readSource('package.json')) as { version: string };
  if (isRelease) checkVersions(version);
  await buildAll({ version, revision, maintainer, date: new Date() }, resolve(out), only, isRelease);
}

async function buildAll(release: Release, out: string, only: string | undefined, isRelease: boolean): Promise<void> {
  mkdirSync(out, { recursive: true });
  process.umask(0o022);
  const work = mkdtempSync(join(tmpdir(), 'ringpost-package-'));
  const built: string[] = [];
  const report = (path: string): void => {
    built.push(path);
    console.log(path);
  };
  const addRuntimePackage = (): void => report(buildRuntimePackage(work, out));

  try {
    if (only === 'runtime') return addRuntimePackage();

    console.error('Collecting the program, its dependencies and Node…');
    const files = new Tree(join(work, tarballName(release)));
    await addInstalledFiles(files, release);
    if (only !== 'tarball') {
      console.error('Building the Debian packages…');
      const copy = new Tree(join(work, 'ringpost'));
      cpSync(files.root, copy.root, { recursive: true });
      report(buildMainPackage(copy, release, out));
      report(buildSendmailPackage(new Tree(join(work, 'ringpost-sendmail')), release, out));
    }
    if (only !== 'deb') {
      console.error('Building the tarball…');
      report(buildTarball(files, out));
    }
    if (isRelease) {
      console.error('Building the npm packages and the chart…');
      report(buildNpmPackage(release.version, out));
      addRuntimePackage();
      report(buildChart(release.version, out));
      report(copyComponentList(files, release, out));
      report(writeChecksums(built, out));
    }
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

try {
  await main();
} catch (error) {
  const refusal = error instanceof OperationError ? error : explainFileError(error);
  if (refusal === null) throw error;
  console.error(refusal.data.text);
  process.exitCode = exitStatusOf(refusal.data);
}
