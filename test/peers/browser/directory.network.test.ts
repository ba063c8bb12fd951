/** The page Directory and the marks on accounts and groups, in Chromium with a real node and slapd. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { atEnd, nodeFor } from '../../support/process-place.ts';
import { groupLdif, personDn, personLdif, startSlapd } from '../../../drill/harness/slapd.ts';
import { enterOwnNetwork } from '../own-network.ts';
import { checkPage, launchBrowser, openTab } from './support/browser.ts';
import { originOf, signInWithLink } from './support/sign-in.ts';

enterOwnNetwork();

const uids = ['ann', 'bob', 'cy'];
const ldif =
  uids.map((uid) => personLdif(uid)).join('') + groupLdif('team', uids.map(personDn), { mail: 'team@example.org' });
const lock = (uid: string): string =>
  `dn: ${personDn(uid)}\nchangetype: modify\nadd: pwdAccountLockedTime\npwdAccountLockedTime: 000001010000Z\n\n`;

void test(
  'an admin tests, syncs, takes over and confirms',
  requiresTool('chromium', 'slapd', 'ldapmodify'),
  async (t) => {
    const [node, browser] = await Promise.all([nodeFor(t, {}), launchBrowser()]);
    atEnd(t, () => browser.close());
    const slapd = await startSlapd({ ldif });
    atEnd(t, () => slapd.close());
    await node.admin('group-create', { address: 'team@example.org' });
    const tab = await openTab(browser);
    const { page } = tab;
    const button = (name: string) => page.getByRole('button', { name, exact: true });
    const click = (name: string) => button(name).last().click();
    const shows = (text: string) => page.getByText(text).first().waitFor();
    const open = (path: string) => page.goto(`${originOf(node)}/console/${path}`);
    await signInWithLink(page, node);
    await page.getByText('Access', { exact: true }).click();
    await page.getByRole('link', { name: 'Directory' }).click();
    await shows('No LDAP directory');
    for (const [key, value] of Object.entries({ 'ldap.syncInterval': '0', ...slapd.settings }))
      await node.admin('settings-set', { key, value });
    await shows(slapd.secureUrl);

    await click('Test');
    await page.getByLabel('Person').fill('bob');
    await click('Test again');
    await shows(personDn('bob'));
    await checkPage(tab, 'directory-test');
    await page.keyboard.press('Escape');
    await click('Dry run');
    await shows('Changes that it would make');
    await click('Sync now');
    await shows('Last run');
    await checkPage(tab, 'directory-problem');
    await click('Take over team@example.org');
    await click('Take over and sync');
    await shows('Take over the group');
    // The node starts with the local account ann@example.org.
    await click('Take over ann@example.org');
    await click('Take over and sync');
    await button('Take over ann@example.org').waitFor({ state: 'detached' });

    await open('groups/team@example.org');
    await shows('cy@example.org');
    await shows('The directory (LDAP) manages');
    for (const name of ['Add members', 'Import CSV', 'Remove']) assert.equal(await button(name).count(), 0, name);
    await checkPage(tab, 'directory-group');
    await click('Edit');
    assert.ok(await page.getByLabel('Name', { exact: true }).isDisabled());
    await page.getByLabel('Who may post').selectOption('members');
    await click('Save');
    await page.getByRole('definition').getByText('Members', { exact: true }).waitFor();
    await open('accounts/ann@example.org');
    await shows('The directory (LDAP) manages');
    await shows('main password in the directory');
    for (const name of ['Reset password', 'Change name', 'Add alias', 'Remove'])
      assert.equal(await button(name).count(), 0, name);
    await checkPage(tab, 'directory-account');
    await open('settings');
    await button('Directory').waitFor();
    assert.equal(await button('Other').count(), 0);

    await node.admin('settings-set', { key: 'ldap.disableMax', value: '0' });
    await node.admin('settings-set', { key: 'ldap.memberAttribute', value: 'membr' });
    await slapd.modify(lock('bob'));
    await open('directory');
    await click('Sync now');
    await shows('needs a confirmation to empty 1 group');
    await shows('disabled in one sync');
    await checkPage(tab, 'directory-stopped');
    await click('Confirm');
    await checkPage(tab, 'directory-confirm');
    await click('Confirm and apply');
    await page.getByText('needs a confirmation').waitFor({ state: 'detached' });
    await click('Dismiss all');
    await click('Dismiss');
    await button('Dismiss all').waitFor({ state: 'detached' });
    await open('groups/team@example.org');
    await shows('No members yet');
    assert.deepEqual(tab.errors, []);
  },
);
