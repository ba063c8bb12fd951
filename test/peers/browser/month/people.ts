/** The tasks of the month that concern one person. */
import { equal, match, partialDeepStrictEqual } from 'node:assert/strict';
import { testPassword } from '../../../../drill/harness/process-mailboxes.ts';
import { button, counts, expectRefusal, markup, open, rowsOf, shows, submit, takeSecret } from '../pages/world.ts';
import { openTab } from '../support/browser.ts';
import { originOf } from '../support/sign-in.ts';
import {
  addPerson,
  arrival,
  asUser,
  boss,
  check,
  command,
  eventually,
  type Office,
  offer,
  openItem,
  receive,
  type Task,
} from './office.ts';

const logsIn = async (office: Office, address: string, password: string): Promise<boolean> =>
  (await asUser(office, address, '/v1/folders', undefined, password)).ok;

async function hire(office: Office): Promise<void> {
  const { page, browser, node } = office;
  const address = 'noor@example.org';
  const password = 'a password that Noor chose';

  await open(page, 'Accounts');
  await button(page, 'Add account').click();
  await submit(page, 'Create account', { Address: 'noor@mistyped.example', Name: 'Noor Aziz' });
  await expectRefusal(office, /mistyped\.example/);
  await check(office, 'mistyped domain');
  await submit(page, 'Create account', { Address: address });
  await shows(page.getByRole('dialog'), 'Give it only to this person');
  await check(office, 'invitation');
  const { pathname, hash } = new URL(await takeSecret(page));

  const own = await openTab(browser);
  await own.page.goto(originOf(node) + pathname + hash);
  await own.page.getByLabel('Password', { exact: true }).fill(password);
  await own.page.getByLabel('Repeat the password').fill(password);
  await button(own.page, 'Set password').click();
  await shows(own.page, `You are signed in as ${address}.`);
  office.findings.push(...own.errors);
  await own.page.context().close();
  equal(await logsIn(office, address, password), true);
}

async function resetPassword(office: Office): Promise<void> {
  const { page } = office;
  const address = await addPerson(office, 'pavel');

  await openItem(office, 'Accounts', address);
  await button(page, 'Reset password').click();
  await check(office, 'password dialog');
  await submit(page, 'Reset password');

  equal(await logsIn(office, address, await takeSecret(page)), true);
  equal(await logsIn(office, address, testPassword), false);
}

async function raiseQuota(office: Office): Promise<void> {
  const { page, node } = office;
  const address = await addPerson(office, 'quinn');
  const message = { to: address, subject: 'The drawings' };
  await receive(office, message);
  await arrival(office, address, message.subject);
  await node.admin('mailbox-quota', { address, quotaBytes: 100 });
  await eventually('the mailbox is full', async () => (await offer(office, message)).outcome === 'refused');

  await openItem(office, 'Accounts', address);
  await button(page, 'Change quota').click();
  await check(office, 'quota dialog');
  await submit(page, 'Save', { 'Quota in GB': '75.5' });
  await shows(page, /of 7[56](\.5)? GB/);

  partialDeepStrictEqual(await node.admin('account-show', { address }), { quotaBytes: 75.5 * 2 ** 30 });
  await eventually('mail arrives again', async () => (await offer(office, message)).outcome === 'accepted');
}

async function addAlias(office: Office): Promise<void> {
  const { page } = office;
  const address = await addPerson(office, 'alma');

  await openItem(office, 'Accounts', address);
  await button(page, 'Add alias').click();
  await submit(page, 'Create alias', { 'Alias address': 'press@example.org', 'Delivers to': 'amla@example.org' });
  await expectRefusal(office, /amla@example\.org/);
  await check(office, 'mistyped recipient');
  await submit(page, 'Create alias', { 'Delivers to': address });
  await shows(rowsOf(page, 'Addresses'), 'press@example.org');

  await receive(office, { to: 'press@example.org', subject: 'An interview' });
  await arrival(office, address, 'An interview');
}

async function changeName(office: Office): Promise<void> {
  const { page, node } = office;
  const address = await addPerson(office, 'dagny');
  const displayName = `Dagný ${markup}`;

  await openItem(office, 'Accounts', address);
  await button(page, 'Change name').click();
  await check(office, 'name dialog');
  await submit(page, 'Save', { Name: displayName });
  await shows(page.locator('dd'), displayName);
  await open(page, 'Accounts');
  await page.getByRole('main').getByRole('searchbox').fill('dagný');
  await counts(rowsOf(page, 'Accounts'), 1);
  await shows(rowsOf(page, 'Accounts'), displayName);

  partialDeepStrictEqual(await node.admin('account-show', { address }), { displayName });
}

async function offboard(office: Office): Promise<void> {
  const { page } = office;
  const address = await addPerson(office, 'olaf');
  await command(office, `group create workshop@example.org ${address} ${boss}`);

  await openItem(office, 'Accounts', address);
  await button(page, 'Offboard').click();
  await check(office, 'offboarding dialog');
  await submit(page, 'Preview', { 'Hand the mail to': boss, 'Automatic reply': 'Olaf has left.' });
  await shows(rowsOf(page, 'Planned changes'), 'workshop@example.org');
  await check(office, 'offboarding plan');
  await submit(page, 'Offboard account');
  await shows(page.getByRole('dialog'), `${address} is offboarded`);
  await check(office, 'offboarding result');
  await submit(page, 'Done');
  await shows(page, 'Not in any group.');

  equal(await logsIn(office, address, testPassword), false);
  match(await command(office, `shared show ${address}`), /boss@example\.org/);
  await receive(office, { to: address, subject: 'For Olaf' });
  await arrival(office, boss, 'For Olaf');
}

async function secure(office: Office): Promise<void> {
  const { page, node } = office;
  const address = await addPerson(office, 'selma');
  await node.admin('account-set', { address, forward: { targets: ['eve@far.example'], keepsCopy: false } });

  await openItem(office, 'Accounts', address);
  await button(page, 'Secure account').click();
  await shows(rowsOf(page, 'Planned changes'), 'eve@far.example');
  await check(office, 'securing plan');
  await submit(page, 'Secure account');
  await shows(rowsOf(page, 'Changes made'), 'eve@far.example');
  await check(office, 'securing result');

  equal(await logsIn(office, address, await takeSecret(page)), true);
  equal(await logsIn(office, address, testPassword), false);
  await receive(office, { to: address, subject: 'Bank details' });
  await arrival(office, address, 'Bank details');
}

export const peopleTasks: readonly Task[] = [
  { name: 'new colleague', run: hire },
  { name: 'password', run: resetPassword },
  { name: 'quota', run: raiseQuota },
  { name: 'alias', run: addAlias },
  { name: 'display name', run: changeName },
  { name: 'offboarding', run: offboard },
  { name: 'securing', run: secure },
];
