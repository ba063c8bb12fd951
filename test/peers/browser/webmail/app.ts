/** The frame of the webmail: folders, links, shortcuts, and the connection. */
import { deepEqual, equal } from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { until } from '../../../../drill/harness/wait.ts';
import { checkView, type User, type World } from './world.ts';

const letter = (subject: string, folder = 'inbox') => ({
  raw: `From: Bob <bob@example.net>\nSubject: ${subject}\nMessage-ID: <${subject.replaceAll(' ', '')}@example.net>\n\nHello.`,
  folder,
});

/** The name and the number of messages of each folder. */
async function countsOf({ jmap }: User): Promise<Record<string, number>> {
  const { list } = await jmap.call('Mailbox/get', {});
  return Object.fromEntries(list.map((each: any) => [each.name, each.totalEmails]));
}

export async function run(t: TestContext, world: World): Promise<void> {
  await t.test('folders are created, renamed, moved and deleted, and their mail goes to Trash', async (part) => {
    const user = await world.newUser(part, { mail: [letter('Plans', 'Old'), letter('Lunch')] });
    const { page, tab } = user;
    const folders = page.getByRole('navigation', { name: 'Folders' });
    const choose = async (folder: string, item: string): Promise<void> => {
      await folders.getByRole('button', { name: `Options for ${folder}` }).click();
      await page.getByRole('menuitem', { name: item }).click();
    };
    await folders.getByRole('link', { name: 'Inbox 1 unread' }).waitFor();
    await folders.getByRole('button', { name: 'New folder' }).click();
    await page.getByRole('textbox', { name: 'Name' }).fill('a/b');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText('cannot contain').waitFor();
    await checkView(tab, 'folder-new');
    await page.getByRole('textbox', { name: 'Name' }).fill('<b>Clients');
    await page.keyboard.press('Enter');
    await folders.getByRole('link', { name: '<b>Clients' }).waitFor();
    await choose('Old', 'Rename or move');
    await page.getByRole('textbox', { name: 'Name' }).fill('Harbour');
    await page.getByLabel('Inside').selectOption({ label: '<b>Clients' });
    await page.getByRole('button', { name: 'Save' }).click();
    await folders.getByRole('button', { name: 'Subfolders of <b>Clients' }).click();
    await folders.getByRole('link', { name: '<b>Clients 1 unread' }).waitFor();
    await folders.getByRole('button', { name: 'Subfolders of <b>Clients' }).click();
    await choose('Inbox', 'Mark all as read');
    await folders.getByRole('link', { name: 'Inbox', exact: true }).waitFor();
    await folders.getByRole('link', { name: 'Harbour' }).click();
    await page.getByText('Plans').waitFor();
    await choose('Harbour', 'Delete folder');
    await page.getByRole('dialog').getByRole('button', { name: 'Delete folder' }).click();
    await page.getByText('Deleted the folder Harbour.').waitFor();
    const { Harbour, Trash, INBOX, Inbox = INBOX } = await countsOf(user);
    deepEqual([Harbour, Trash, Inbox], [undefined, 1, 1]);
    deepEqual(tab.errors, []);
  });

  await t.test('Back, Forward and deep links work, also into a shared mailbox', async (part) => {
    const { page, tab, sharedAddress } = await world.newUser(part, { hasSample: true });
    const subject = page.getByRole('heading', { name: /Eastbrook Library: the reading room/ });
    await page.getByText('Eastbrook Library: the reading room').first().waitFor();
    await checkView(tab, 'inbox');
    await page.getByText('Eastbrook Library: the reading room').first().click();
    await subject.waitFor();
    await page.reload();
    await subject.waitFor();
    await checkView(tab, 'conversation');
    await page.keyboard.type('gt');
    await page.getByRole('heading', { level: 1, name: 'Sent' }).waitFor();
    await page.goBack();
    await subject.waitFor();
    await page.goForward();
    await page.getByRole('heading', { level: 1, name: 'Sent' }).waitFor();
    const shared = page.getByRole('list', { name: sharedAddress }).getByRole('link', { name: /^Inbox/ });
    await shared.click();
    await page.reload();
    equal(await shared.getAttribute('aria-current'), 'page');
    await page.keyboard.press('?');
    await page.getByRole('dialog', { name: 'Keyboard shortcuts' }).waitFor();
    await checkView(tab, 'keys');
    await page.keyboard.press('Escape');
    await page.keyboard.type('gl');
    await page.getByRole('combobox', { name: 'Find a folder' }).fill('libr');
    await checkView(tab, 'folder-picker');
    await page.goto(`${world.origin}/mail/F999`);
    await page.getByRole('heading', { name: 'This folder no longer exists' }).waitFor();
    await checkView(tab, 'folder-gone');
  });

  await t.test('an action without a network shows at once, and reaches the server later', async (part) => {
    const user = await world.newUser(part, {
      mail: [letter('Lunch')],
      context: { viewport: { width: 390, height: 800 } },
    });
    const { page } = user;
    await page.getByText('Lunch').click();
    await page.getByText('Hello.').last().waitFor();
    await page.context().setOffline(true);
    await page.keyboard.press('#');
    await page.getByText('Moved to Trash.').waitFor();
    await page.getByText('Offline.').waitFor();
    equal((await countsOf(user)).Trash, 0);
    await page.context().setOffline(false);
    await until('the message is in Trash', async () => (await countsOf(user)).Trash === 1, 60_000);
    await page.getByRole('button', { name: 'Folders' }).click();
    await page.getByRole('dialog', { name: 'Folders' }).getByRole('link', { name: 'Trash' }).click();
    await page.getByRole('heading', { level: 1, name: 'Trash' }).waitFor();
    const [rescued] = await user.add([letter('Dinner', 'trash')]);
    await page.getByText('Dinner').waitFor();
    // Another device takes a message out of Trash while its deletion waits for the network.
    await page.context().setOffline(true);
    await page.keyboard.type('*a#');
    await page.getByRole('button', { name: 'Delete permanently' }).last().click();
    await page.getByText('Deleted 2 permanently.').waitFor();
    await user.jmap.call('Email/set', { update: { [rescued!]: { mailboxIds: { F1: true } } } });
    await page.context().setOffline(false);
    await until('Trash is empty', async () => (await countsOf(user)).Trash === 0, 60_000);
    deepEqual((await user.jmap.call('Email/query', {})).ids, [rescued]);
  });
}
