/** Each command, setting and timer that can destroy or refuse mail, with its preview and its way back. The rows are in `slips/`. */
// Tier: heavy
import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { kinds } from '../../../../app/kinds.ts';
import { hourMs } from '../../../../runtime/base/durations.ts';
import { commandTable } from '../../../support/command-table.ts';
import { allEndpoints } from '../../../support/endpoints.ts';
import { settingNames } from '../../../support/tables.ts';
import { assertCompleteAdvice } from './advice.ts';
import { namesWithoutRow, testedElsewhere } from './without-row.ts';
import { openOffice, type Slip } from './slip.ts';

const slips: Slip[] = [];
for (const file of readdirSync(new URL('slips', import.meta.url))) {
  const rows: Slip[] = (await import(`./slips/${file}`)).default;
  slips.push(...rows.map((row) => ({ ...row, title: `${file.replace('.ts', '')}: ${row.title}` })));
}

void test('each endpoint, offline command, setting and timer has a row, or a reason in without-row.ts', () => {
  const endpoints = (rows: typeof allEndpoints): string[] => rows.map(({ name }) => `endpoint ${name}`);
  const commands = (rows: typeof commandTable.rows): string[] => rows.map(({ name }) => `command ${name}`);
  const required = [
    ...endpoints(allEndpoints.filter(({ permission }) => !permission.endsWith('.read'))),
    ...commands(commandTable.rows.filter(({ needs }) => needs === 'nothing')),
    ...settingNames.map((name) => `setting ${name}`),
    ...[...kinds.values()].filter((kind) => kind.timer !== undefined).map(({ kind }) => `timer ${kind}`),
  ];
  const existing = [...required, ...endpoints(allEndpoints), ...commands(commandTable.rows)];
  const covered = slips.flatMap(({ covers }) => covers.map((name) => name.replace('partner.test', '<domain>')));
  const named = [...new Set(covered), ...namesWithoutRow];

  const problems = {
    unlisted: required.filter((name) => !named.includes(name)),
    stale: named.filter((name) => !existing.includes(name)),
    listedTwice: named.filter((name, at) => named.indexOf(name) !== at),
    guardedWithoutRow: endpoints(allEndpoints.filter(({ isGuarded }) => isGuarded)).filter(
      (name) => !covered.includes(name),
    ),
    missingTests: testedElsewhere.filter(({ file }) => !existsSync(new URL(`../../../${file}`, import.meta.url))),
  };
  assert.deepEqual(
    Object.entries(problems).filter(([, found]) => found.length > 0),
    [],
  );
});

for (const row of slips) {
  void test(row.title, async (t) => {
    const office = await openOffice();
    t.after(() => office.world.stop());
    const state = await row.arrange?.(office);

    assert.match(await row.preview(office, state), row.shows);
    await row.slip(office, state);
    await office.pass(hourMs);
    await office.call('impact-list', {});
    await row.undo(office, state);
    await row.check(office, state);
    await assertCompleteAdvice(office.said, office.context.clock);
  });
}
