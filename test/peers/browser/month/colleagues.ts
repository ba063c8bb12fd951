/** The tasks for a colleague who is away, changes their address, needs a forward or answers for a group. */
import { deepEqual, equal, partialDeepStrictEqual } from 'node:assert/strict';
import { blockScriptName, scriptOfBlocked } from '../../../../actors/mail/sieve/generated-scripts.ts';
import { testPassword } from '../../../../drill/harness/process-mailboxes.ts';
import { button, counts, open, rowsOf, shows, submit } from '../pages/world.ts';
import {
  addPerson,
  arrival,
  asUser,
  boss,
  check,
  command,
  eventually,
  type Office,
  openItem,
  receive,
  type Task,
} from './office.ts';

async function mailboxesOf(office: Office, address: string): Promise<string[]> {
  const session = (await (await asUser(office, address, '/.well-known/jmap')).json()) as {
    accounts: Record<string, { name: string }>;
  };
  return Object.values(session.accounts)
    .map(({ name }) => name)
    .sort();
}

async function changeAddress(office: Office): Promise<void> {
  const { page } = office;
  const old = await addPerson(office, 'mia.old');
  await openItem(office, 'Accounts', old);
  await button(page, 'Change address').click();
  await submit(page, 'Change address', { 'New address': 'mia.new@example.org' });
  await shows(rowsOf(page, 'Addresses'), old);

  await receive(office, { to: old, subject: 'Congratulations' });
  await arrival(office, 'mia.new@example.org', 'Congratulations');
}

async function addForward(office: Office): Promise<void> {
  const { page } = office;
  const address = await addPerson(office, 'milo');
  await open(page, 'Forwards');
  await button(page, 'Add forward').click();
  await check(office, 'add forward');
  await submit(page, 'Create forward', { Account: address, 'Forward to': boss });
  await shows(rowsOf(page, 'Forwards'), address);

  await receive(office, { to: address, subject: 'For Milo' });
  for (const each of [address, boss]) await arrival(office, each, 'For Milo');
}

async function markAway(office: Office): Promise<void> {
  const { page, node } = office;
  const address = await addPerson(office, 'maud');
  const deputy = await addPerson(office, 'max');
  await openItem(office, 'Accounts', address);
  await button(page, 'Mark as away').click();
  await page.getByLabel('Deputy', { exact: true }).fill(deputy);
  await page.getByLabel('Let the deputy read').check();
  await check(office, 'away dialog');
  await submit(page, 'Save', { 'Last day': '2099-07-14', 'Automatic reply': 'Max will answer you.' });
  await shows(page, '14 July 2099');
  await check(office, 'away');
  const untilMs = await page.evaluate('new Date(2099, 6, 15).getTime()');
  partialDeepStrictEqual(await node.admin('account-away', { address }), { away: { untilMs } });

  await asUser(office, boss, '/v1/messages', { from: boss, to: [address], subject: 'For Maud', text: 'Hello' });
  await arrival(office, boss, 'Auto: For Maud');
  for (const each of [address, deputy]) await arrival(office, each, 'For Maud');
  deepEqual(await mailboxesOf(office, deputy), [address, deputy]);

  await button(page, 'End absence').click();
  await button(page, 'Mark as away').waitFor();
  deepEqual(await mailboxesOf(office, deputy), [deputy]);
}

async function comeBack(office: Office): Promise<void> {
  const address = await addPerson(office, 'marek');
  await command(office, `account away ${address} --until 2099-07-14 --deputy ${boss} --access`);

  const page = await office.browser.newPage();
  await page.goto(new URL('/account', office.page.url()).href);
  await page.getByRole('textbox').first().fill(address);
  await page.getByLabel('Password', { exact: true }).fill(testPassword);
  await button(page, 'Sign in').click();
  await shows(page, `${boss} can read your mailbox.`);
  await check({ ...office, page }, 'own absence');
  await button(page, 'I am back').click();
  await counts(button(page, 'I am back'), 0);
  await page.close();

  await openItem(office, 'Accounts', address);
  await button(office.page, 'Mark as away').waitFor();
}

async function shareMailbox(office: Office): Promise<void> {
  const { page } = office;
  const address = await addPerson(office, 'mona');
  const user = await addPerson(office, 'moritz');
  await openItem(office, 'Accounts', address);
  await page.getByRole('link', { name: 'Share this mailbox' }).click();
  await button(page, 'Add user').click();
  await submit(page, 'Save', { User: user });
  await shows(rowsOf(page, 'Users'), user);
  deepEqual(await mailboxesOf(office, user), [address, user]);
}

async function sendAsGroup(office: Office): Promise<void> {
  const { page, node } = office;
  const address = await addPerson(office, 'mats');
  const group = 'marketing@example.org';
  await node.admin('group-create', { address: group, members: ['@example.org', address], others: 'moderate' });
  const maySend = async (): Promise<boolean> =>
    (await asUser(office, address, '/v1/messages', { from: group, to: [boss], subject: 'Our offer', text: 'Hello' }))
      .ok;
  equal(await maySend(), false);

  await open(page, 'Groups');
  await shows(rowsOf(page, 'Groups'), /Everyone at example.org\s*and 1 more/);
  await openItem(office, 'Groups', group);
  await shows(page, 'the postmaster of its domain is told');
  await button(page, 'Add sender').click();
  await submit(page, 'Allow sending', { Accounts: address });
  await shows(rowsOf(page, 'Senders'), address);
  await eventually('the permission applies', maySend);
}

async function undoOffboarding(office: Office): Promise<void> {
  const { page, node } = office;
  const address = await addPerson(office, 'mel');
  const forward = { targets: ['mel@customer.example'], keepsCopy: true };
  await node.admin('account-set', { address, forward });
  await node.admin('shared-grant', { address, user: boss, rights: 'write' });
  await node.admin('group-create', { address: 'makers@example.org', members: [address, boss] });
  await node.admin('sieve-put', {
    address,
    name: blockScriptName,
    source: scriptOfBlocked(['spam.example']),
    activates: true,
  });
  await openItem(office, 'Accounts', address);
  await shows(page, 'the senders that the user has blocked');
  await button(page, 'Offboard').click();
  await submit(page, 'Preview', { 'Hand the mail to': boss, 'Automatic reply': 'Mel has left.' });
  await submit(page, 'Offboard account');

  // Undoing the hand-over afterwards must not end this forward again.
  await button(page, /^Undo Forward/).click();
  await shows(rowsOf(page, 'Changes made'), 'Undone');
  await check(office, 'offboarding result');
  await submit(page, 'Undo all');
  await shows(page.getByRole('dialog'), 'no longer offboarded');
  await submit(page, 'Done');
  await shows(page, 'makers@example.org');
  partialDeepStrictEqual(await node.admin('account-show', { address }), { state: 'active', forward });
  partialDeepStrictEqual(await node.admin('shared-show', { address }), { users: [{ user: boss, level: 'write' }] });
}

export const colleagueTasks: readonly Task[] = [
  { name: 'changing an address', run: changeAddress },
  { name: 'forward', run: addForward },
  { name: 'vacation reply', run: markAway },
  { name: 'mailbox access', run: shareMailbox },
  { name: 'sending as a group', run: sendAsGroup },
  { name: 'coming back', isLong: true, run: comeBack },
  { name: 'undoing an offboarding', isLong: true, run: undoOffboarding },
];
