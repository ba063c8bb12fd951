/** Working hours in Find a time, and a room that takes the free dates of a series. */
import { deepEqual, equal } from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { checkView, type World } from '../webmail/world.ts';
import { deviceOf, eventIn } from './grid-support.ts';

/** A Tuesday. */
const path = '/calendar/week/2038-03-09';
const dialogOf = (page: Page) => page.getByRole('dialog').last();
const click = (page: Page, name: string | RegExp): Promise<void> =>
  dialogOf(page).getByRole('button', { name, exact: true }).click();

export async function run(t: TestContext, world: World): Promise<void> {
  const ann = await world.newUser(t, { path, context: { timezoneId: 'Europe/Berlin' } });
  const noor = await world.newUser(t, {
    address: 'noor@example.org',
    name: 'Noor Haddad',
    path,
    context: { timezoneId: 'America/New_York' },
  });
  await world.cli(['room', 'add', 'loft@example.org', '--name', 'Loft']);
  await deviceOf(world, noor).put('Interview', '20380311T1400', 'PT1H', [
    `ORGANIZER:mailto:${noor.address}`,
    'ATTENDEE:mailto:loft@example.org',
  ]);

  await noor.page.getByRole('button', { name: 'Manage calendars' }).click();
  await noor.page.getByRole('menuitem', { name: 'Working hours' }).click();
  await click(noor.page, 'Tue');
  await dialogOf(noor.page).getByLabel('Start time').fill('08:00');
  await checkView(noor.tab, 'working-hours');
  await click(noor.page, 'Save');
  await dialogOf(noor.page).waitFor({ state: 'detached' });

  const { page, tab } = ann;
  const field = (label: string) => dialogOf(page).getByLabel(label, { exact: true });
  await page.getByRole('button', { name: 'New event' }).click();
  await field('Title').fill('Stand-up');
  for (const address of [noor.address, 'loft@example.org']) {
    await field('Add guests').fill(address);
    await page.keyboard.press('Enter');
  }
  await click(page, 'Find a time');
  await dialogOf(page).getByRole('group', { name: 'when everyone is free' }).getByRole('button').first().click();
  deepEqual([await field('Start date').inputValue(), await field('Start time').inputValue()], ['2038-03-10', '14:00']);
  await dialogOf(page)
    .getByText(/8:00.* in New York/)
    .waitFor();
  await checkView(tab, 'find-time-zones');

  await click(page, 'Details');
  await field('Repeat').selectOption({ label: 'Every day' });
  await click(page, 'Save');
  await dialogOf(page).getByText('The room is not booked').waitFor();
  await checkView(tab, 'room-series-declined');
  await click(page, 'Not now');
  await eventIn(page, 'Stand-up').first().click();
  await checkView(tab, 'room-series-details');
  await click(page, 'Book the free dates');
  await dialogOf(page).getByText('Booked', { exact: true }).waitFor();
  await click(page, 'Close');
  await eventIn(page, 'Stand-up').first().filter({ hasNotText: 'No room' }).waitFor();
  equal(await eventIn(page, 'Stand-up').filter({ hasText: 'No room' }).count(), 1);
}
