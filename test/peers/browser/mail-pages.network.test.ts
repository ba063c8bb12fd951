/** The pages for forwards, shared mailboxes, spam, DMARC reports, certificates and logs, and a new user's first visit. */
// Tier: long
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { dmarcRecord, dmarcSample } from '../../support/report-samples.ts';
import { mboxAbout } from '../../support/spam-samples.ts';
import { enterOwnNetwork } from '../own-network.ts';
import { button, counts, navigationLink, open, rowsOf, shows, startWorld, submit, type World } from './pages/world.ts';
import { checkPage, openTab, type Tab } from './support/browser.ts';
import { originOf } from './support/sign-in.ts';

enterOwnNetwork();

const [ann, bob, newcomer] = ['ann.lee@example.org', 'bob.keller@example.org', 'nora.diaz@example.org'];

/** Also checks that nothing leaves its table cell or the screen on a phone. */
async function check(tab: Tab, name: string): Promise<void> {
  await tab.page.setViewportSize({ width: 1280, height: 800 });
  await checkPage(tab, name);
  await tab.page.setViewportSize({ width: 390, height: 800 });
  const overflowing = await tab.page.evaluate(`[...document.querySelectorAll('html, td, td > div')]
    .filter((each) => each.scrollWidth > each.clientWidth + 1).map((each) => each.innerText.slice(0, 80))`);
  await tab.page.setViewportSize({ width: 1280, height: 800 });
  deepEqual(overflowing, [], name);
}

async function addDirectory({ node }: World): Promise<void> {
  for (const domain of ['example.org', 'other.example']) await node.admin('domain-add', { domain, policy: {} });
  const account = { password: null, withoutPassword: true, displayName: '', quotaBytes: null };
  for (const address of [ann, bob, 'eve@other.example']) await node.admin('account-add', { ...account, address });
}

async function useForwards({ page, tab, node }: World): Promise<void> {
  const forward = (address: string, target: string, keepsCopy: boolean) =>
    node.admin('account-set', { address, forward: { targets: [target], keepsCopy } });
  await forward(ann, 'ann.lee.private@mail.example.com', true);
  await forward('eve@other.example', 'eve@example.net', false);
  await node.admin('address-add', {
    address: 'invoices@example.org',
    targets: ['inbox@accountant.example.net'],
    keep: ann,
    type: 'forward',
  });
  await node.admin('address-add', { address: 'team@example.org', targets: [ann, bob], keep: null, type: 'alias' });
  const put = await node.cli(['sieve', 'put', bob, '-'], 'redirect "collector@example.net";');
  equal(put.status, 0, put.stderr);
  await open(page, 'Forwards');
  await counts(rowsOf(page, 'Forwards'), 4);
  await check(tab, 'forwards');
  for (const [index, row] of [ann, `the filter of ${bob}`, 'invoices@example.org'].entries()) {
    await button(page, `End ${row}`).click();
    await submit(page, 'End forwarding');
    await counts(rowsOf(page, 'Forwards'), 3 - index);
  }
}

async function useShared({ page, tab }: World): Promise<void> {
  await open(page, 'Shared mailboxes');
  await button(page, 'Add shared mailbox').click();
  await submit(page, 'Create mailbox', { Address: 'support@example.org', Name: 'Customer support' });
  for (const user of [ann, bob]) {
    await button(page, 'Add user').click();
    await page.getByLabel(/^May send as/).setChecked(user === ann);
    await submit(page, 'Save', { User: user });
    await shows(rowsOf(page, 'Users'), user);
  }
  await button(page, `Edit ${bob}`).click();
  await page.getByLabel('Rights', { exact: true }).selectOption('admin');
  await submit(page, 'Save');
  await shows(rowsOf(page, 'Users'), 'Manage');
  await check(tab, 'shared-rights');
  await button(page, `Remove ${bob}`).click();
  await submit(page, 'Remove user');
  await counts(rowsOf(page, 'Users'), 1);
  await page.getByRole('link', { name: 'All shared mailboxes' }).click();
  await shows(rowsOf(page, 'Shared mailboxes'), 'Customer support');
  await check(tab, 'shared');
}

async function useSpam({ page, tab, node, accepting, directory }: World): Promise<void> {
  // The mail server of this test speaks no ClamAV.
  await node.admin('settings-set', { key: 'clamav.address', value: `127.0.0.1:${accepting.port}` });
  await open(page, 'Spam');
  await button(page, 'Edit Senders').click();
  await submit(page, 'Save', { Value: 'news@example.net partner.example.com' });
  await shows(rowsOf(page, 'Allow lists'), /^partner\.example\.com$/);
  await shows(rowsOf(page, 'Defences'), 'Unreachable');
  await node.admin('settings-set', { key: 'spam.uribl', value: 'k3y0123456789.dbl.dq.spamhaus.net' });
  await button(page, 'Edit Content signals').click();
  await page.getByRole('dialog').getByLabel('State').selectOption('report');
  await submit(page, 'Save', {});
  await shows(rowsOf(page, 'Defences'), 'Report only');
  await shows(rowsOf(page, 'DNS block lists'), '[redacted].dbl');
  doesNotMatch(await page.getByRole('main').innerText(), /k3y/);
  await check(tab, 'spam');
  await button(page, 'Turn off Spamhaus DBL').click();
  await submit(page, 'Turn off', {});
  await button(page, 'Turn on Spamhaus DBL').waitFor();
  await node.admin('settings-set', { key: 'clamav.address', value: null });

  const mbox = join(directory, 'pills.mbox');
  writeFileSync(mbox, mboxAbout('pills', 3));
  equal((await node.cli(['mailbox', 'import', bob, mbox, '--folder', 'Junk', '--no-train'])).status, 0);
  equal((await node.cli(['mailbox', 'import', ann, mbox, '--folder', 'Trash', '--no-train'])).status, 0);
  // The first mailbox fails, and the next is read all the same.
  const json = { spam: 0, ham: 0, correspondents: 0, error: { code: 'testDied', text: 'It died.' } };
  await page.route('**/spam-train-mailbox', (route) => route.fulfill({ json }), { times: 1 });
  await button(page, 'Train from mailboxes').click();
  await submit(page, 'Train');
  await shows(page, /^Learned 3 spam/);
  await shows(page, /Training failed for 1 account, starting with ann.*It died/);
  await submit(page, 'Cancel');
  await shows(rowsOf(page, 'Accounts that teach most'), bob);
}

async function useDmarc({ page, tab, node, directory }: World): Promise<void> {
  await open(page, 'DMARC reports');
  await shows(page, 'No reports in this period');
  const files = Array.from({ length: 8 }, (_, index) => {
    const begin = (Math.floor(Date.now() / 86_400_000) - index - 1) * 86_400;
    const records = [
      dmarcRecord('192.0.2.1', index % 7 < 2 ? 40 : 300 + index, 'pass', 'pass'),
      dmarcRecord('2001:db8:4860:4864:20::52c', 1 + (index % 3), 'fail', 'fail'),
      dmarcRecord(
        '198.51.100.7',
        index === 4 ? 120 : 4,
        'fail',
        'fail',
        '<spf><domain>news.example</domain><result>pass</result></spf>',
      ),
    ].join('');
    const file = join(directory, `${index}.xml`);
    const report = dmarcSample({ id: `r${index}`, records });
    writeFileSync(file, report.replace('1700000000', `${begin}`).replace('1700086399', `${begin + 86_399}`));
    return file;
  });
  for (const file of files) equal((await node.cli(['reports', 'import', file])).status, 0);
  await button(page, '90 days').click();
  await button(page, '30 days').click();
  await counts(rowsOf(page, 'Sources of example.org'), 3);
  await page.getByRole('img', { name: /Failed peaked at 122/ }).waitFor();
  await check(tab, 'dmarc');
}

async function useCertificates({ page, tab, node, accepting }: World): Promise<void> {
  await open(page, 'Certificates');
  await shows(page, 'Self-signed');
  await shows(page, 'ACME is off');
  await node.admin('settings-set', { key: 'acme.directory', value: `https://127.0.0.1:${accepting.port}/directory` });
  await node.admin('settings-set', { key: 'acme.enabled', value: 'true' });
  await page.reload();
  await shows(rowsOf(page, 'ACME certificates'), 'mail.example.org');
  await check(tab, 'certificates');
}

async function useLogs({ page, tab }: World): Promise<void> {
  await open(page, 'Logs');
  await rowsOf(page, 'Log lines').first().waitFor();
  await page.getByRole('searchbox').fill('shared-grant');
  await counts(rowsOf(page, 'Log lines'), 3);
  await check(tab, 'logs');
}

async function checkProviders({ page, tab }: World): Promise<void> {
  await open(page, 'Providers');
  await rowsOf(page, 'Providers').first().waitFor();
  await check(tab, 'providers');
}

async function checkRoles({ browser, node }: World): Promise<void> {
  const titles = ['Forwards', 'Shared mailboxes', 'Spam', 'DMARC reports', 'Certificates', 'Logs'];
  for (const role of ['observer', 'domain-admin']) {
    const domains = role === 'observer' ? null : ['example.org'];
    await node.admin('operator-add', { name: role, roles: [role], domains, password: null });
    const { page, errors } = await openTab(browser);
    await page.goto(`${originOf(node)}${(await node.admin<{ path: string }>('sign-in-link', { name: role }))?.path}`);
    await page.locator('h1').waitFor();
    for (const title of titles) {
      const isOpen = domains === null || !['Spam', 'Certificates'].includes(title);
      equal(await navigationLink(page, title).count(), Number(isOpen), `${role} ${title}`);
      if (!isOpen) continue;
      await open(page, title);
      await counts(page.locator('.loading'), 0);
      if (domains === null) equal(await button(page, /^(Add|Edit|End|Renew|Reset|Train|Turn)/).count(), 0, title);
      else doesNotMatch(await page.getByRole('main').innerText(), /other\.example/, title);
    }
    deepEqual(errors, [], role);
    await page.context().close();
  }
}

async function welcomeUser({ browser, node }: World): Promise<void> {
  await node.admin('settings-set', { key: 'auth.publicUrl', value: 'https://mail.example.org' });
  await node.cli(['account', 'add', newcomer, '--without-password']);
  const invited = await node.cli(['account', 'invite', newcomer, '--send-to', bob]);
  const path = /\/account#invite=\S+/.exec(invited.stdout.toString())?.[0];
  ok(path, invited.stderr);
  const tab = await openTab(browser);
  const { page } = tab;
  await page.goto(originOf(node) + path);
  await page.reload();
  for (const label of ['Password', 'Repeat the password'])
    await page.getByLabel(label, { exact: true }).fill('seven unrelated words');
  await check(tab, 'invitation');
  await button(page, 'Set password').click();
  await page.getByRole('link', { name: 'Set up a phone or a mail client' }).waitFor();
  await check(tab, 'invitation-done');
  await page.getByRole('link', { name: 'Open the webmail' }).click();
  await button(page, 'New message').waitFor();

  await node.admin('mailbox-quota', { address: newcomer, quotaBytes: 1_200_000 });
  const text = `${'x'.repeat(70)}\n`.repeat(15_400);
  equal((await node.cli(['send', '--from', ann, '--to', newcomer, '--subject', 'Handbook'], text)).status, 0);
  await shows(page, /Your mailbox is 9\d% full/);
  await shows(page, /^Mailbox almost full/);
  await checkPage(tab, 'quota-warning');
  match(
    JSON.stringify(await node.admin('mailbox-list', { address: bob, folder: null, after: null, limit: 10 })),
    /Your mail account nora/,
  );
}

const steps: readonly (readonly [string, (world: World) => Promise<void>])[] = [
  ['forwards to other servers are listed and ended', useForwards],
  ['a shared mailbox is created, and rights are given and removed', useShared],
  ['the spam page shows an unreachable scanner, and changes an allow list', useSpam],
  ['DMARC reports are charted', useDmarc],
  ['certificates are listed', useCertificates],
  ['logs are searched', useLogs],
  ['the providers fit a phone', checkProviders],
  ['each role gets only the pages and buttons that it may use', checkRoles],
  ['an invited user chooses a password, and is warned before the mailbox is full', welcomeUser],
];

void test('the mail pages of the console', requiresTool('chromium'), async (t) => {
  const world = await startWorld(t);
  await addDirectory(world);
  for (const [title, step] of steps) await t.test(title, () => step(world));
});
