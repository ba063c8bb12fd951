/** Operators follow an upgrade by the version, so it must change with the data format and after each release. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { releaseLevels } from '../../../runtime/node/feature-flags.ts';
import { dataFormatVersion } from '../../../runtime/store/data-directory.ts';
import { readRepository } from '../../tidy/repository.ts';
import { isAtLeast, releases } from '../releases.ts';

/** The data format that each minor version writes. Add rows; never change one. */
const dataFormats: Readonly<Record<string, number>> = { '0.2.0': 3, '0.3.0': 3, '0.4.0': 4 };

/** How often the sources name each released level. */
const releasedGates: Readonly<Record<string, number>> = { '0.2.0': 113, '0.3.0': 176 };

const versionIn = (file: string): string =>
  (JSON.parse(readFileSync(new URL(`../../../${file}`, import.meta.url), 'utf8')) as { version: string }).version;
const version = versionIn('package.json');
const minorVersion = `${version.split('.', 2).join('.')}.0`;

void test('version: a new data format has a new version', () => {
  const fix = 'Fix: give a new format a new minor version in package.json, and add each minor version to dataFormats.';
  assert.equal(
    dataFormatVersion,
    dataFormats[minorVersion],
    `${version} is not listed with data format ${dataFormatVersion}. ${fix}`,
  );
});

void test('version: it is above every release, and the lock file has it too', () => {
  const notBelow = releases.filter((release) => isAtLeast(release, version));
  assert.deepEqual(notBelow, [], `${version} is released. Fix: run "npm version minor --no-git-tag-version".`);
  assert.equal(versionIn('package-lock.json'), version);
});

void test('version: nodes announce its release level', () => {
  assert.equal(
    releaseLevels.at(-1),
    minorVersion,
    `The last release level is not ${minorVersion}. Fix: add it in runtime/node/feature-flags.ts.`,
  );
});

void test('version: a released level gains no gate, and loses none', () => {
  const code = readRepository()
    .files.filter(({ path }) => /^(?:actors|app|cluster|library|runtime)\/.*\.ts$/.test(path))
    .flatMap(({ text }) => text.split('\n').filter((line) => !/^\s*(?:\/?\*|\/\/)/.test(line)))
    .join('\n');

  for (const level of releaseLevels.filter((each) => releases.some((release) => isAtLeast(release, each)))) {
    const count = code.split(`'${level}'`).length - 1;
    assert.equal(
      count,
      releasedGates[level],
      `The sources name the released level ${level} ${count} times, not ${releasedGates[level]}. Fix: gate anything new on ` +
        `the unreleased level, and leave old gates at theirs. If the gated features are the same, update releasedGates.`,
    );
  }
});
