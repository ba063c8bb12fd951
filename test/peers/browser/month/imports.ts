/** The tasks of the month that start from a file or a pasted list. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import type { Page } from 'playwright-core';
import { button, counts, markup, open, rowsOf, shows, submit } from '../pages/world.ts';
import { asUser, boss, check, command, type Office, openItem, type Task } from './office.ts';

const chooseFile = (page: Page, lines: readonly string[]): Promise<void> =>
  page
    .getByLabel('File', { exact: true })
    .setInputFiles({ name: 'list.csv', mimeType: 'text/csv', buffer: Buffer.from(lines.join('\r\n'), 'latin1') });

async function downloadInvitations(page: Page): Promise<string> {
  const [download] = await Promise.all([page.waitForEvent('download'), submit(page, 'Download invitations')]);
  return await readFile(await download.path(), 'utf8');
}

async function importStaff(office: Office): Promise<void> {
  const { page } = office;
  const password = 'a-long-secret';
  await open(page, 'Accounts');
  await button(page, 'Import file').click();
  await chooseFile(page, [
    'Nmae;Email;Password',
    'Zoë Berg;staff1@example.org;',
    `${markup};staff2@example.org;${password}`,
    `Boss;${boss};`,
    'Typo;staff3@exmaple.org;',
  ]);
  await shows(page.getByRole('alert'), 'Nmae');
  await check(office, 'import columns');
  await page.getByLabel('Column "Nmae"').selectOption('name');
  await shows(rowsOf(page, 'Rows').first(), 'staff3@exmaple.org');
  await shows(page, markup);
  await check(office, 'import preview');
  doesNotMatch(await page.content(), new RegExp(password));

  await submit(page, 'Import accounts');
  await shows(page, 'Added: 2. Already there: 1. Not imported: 1.');
  match(
    await downloadInvitations(page),
    /^\ufeffaddress,name,link,expires\r\nstaff1@example\.org,Zoë Berg,http.*\r\n$/,
  );
  await check(office, 'import result');
  await submit(page, 'Done');
  await page.getByRole('main').getByRole('searchbox').fill('staff');
  await shows(rowsOf(page, 'Accounts').filter({ hasText: 'staff1' }), 'Invited');
  await shows(rowsOf(page, 'Accounts').filter({ hasText: 'staff2' }), 'Active');

  equal((await asUser(office, 'staff2@example.org', '/.well-known/jmap', undefined, password)).status, 200);
  const records = JSON.stringify([
    await office.node.admin('audit', { limit: 20 }),
    await office.node.admin('logs', { limit: 1_000 }),
  ]);
  match(records, /account-import.*staff2@example\.org/);
  doesNotMatch(records, new RegExp(`${password}|#invite=`));
}

async function importMembers(office: Office): Promise<void> {
  const { page, node } = office;
  const address = 'readers@example.org';
  await command(office, `group create ${address} gone@customer.example`);
  await openItem(office, 'Groups', address);
  await button(page, 'Import CSV').click();
  await submit(page, 'Paste');
  await page.getByLabel('Remove members that are not in the file').check();
  await page.getByLabel('Pasted rows').fill('Ek, Al <al@customer.example>; Lund, Bo <bo@customer.example>');
  await shows(page, 'To remove: 1');
  await submit(page, 'Import members');
  await submit(page, 'Done');
  await counts(rowsOf(page, 'Members'), 2);

  const listed = await node.admin<{ members: { name: string }[] }>('group-members', { address });
  deepEqual(
    listed!.members.map(({ name }) => name),
    ['Ek, Al', 'Lund, Bo'],
  );
}

async function resumeImport({ page, tab, browser }: Office): Promise<void> {
  const lines = ['address', ...Array.from({ length: 45 }, (_, at) => `wave${at}@example.org`)];
  const start = async (total: string): Promise<void> => {
    await button(page, 'Import file').click();
    await chooseFile(page, lines);
    await shows(page, total);
    await submit(page, 'Import accounts');
  };
  let requests = 0;
  await page.route('**/account-import', (route) => (++requests % 2 === 0 ? route.abort() : route.fallback()));

  await open(page, 'Accounts');
  await start('To add: 45');
  await shows(page, 'did not respond');
  await page.reload();
  await start('To add: 25');
  await shows(page, 'did not respond');
  await submit(page, 'Continue');
  await shows(page, 'Added: 25. Already there: 20.');
  await page.unroute('**/account-import');
  equal(tab.errors.splice(0).length, 2);
  const lost = (await downloadInvitations(page)).match(/http[^,]+/g)!;
  await submit(page, 'Done');

  await start('Already there: 45');
  await submit(page, 'Download invitations');
  await shows(page, 'Invited earlier, and not included: 45');
  await page.getByLabel('Replace earlier invitations').check();
  const links = (await downloadInvitations(page)).match(/http[^,]+/g)!;
  await submit(page, 'Done');
  equal(new Set([...lost, ...links]).size, 90);

  const person = await browser.newPage();
  await person.goto(links[0]);
  equal(await person.getByLabel('Email address').inputValue(), 'wave0@example.org');
  await person.close();
}

export const importTasks: readonly Task[] = [
  { name: 'importing staff', run: importStaff },
  { name: 'member import', run: importMembers },
  { name: 'interrupted import', isLong: true, run: resumeImport },
];
