/** The page "Groups" of a user in Chromium, with a real node that holds posts and notifies the owner. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SmtpClient } from '../../../drill/harness/smtp-client.ts';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { until } from '../../../drill/harness/wait.ts';
import { enterOwnNetwork } from '../own-network.ts';
import { atEnd, nodeFor } from '../../support/process-place.ts';
import { checkPage, launchBrowser, openTab } from './support/browser.ts';
import { enterPassword, originOf } from './support/sign-in.ts';

enterOwnNetwork();

const [owner, member, team, news] = ['bea@example.org', 'cy@example.org', 'team@example.org', 'news@example.org'];
const author = 'eve@example.org';
const password = 'the password of bea';
const markup = '<b>Cheap</b> watches';

void test(
  'an owner moderates posts and changes members, and a member leaves a list',
  requiresTool('chromium'),
  async (t) => {
    const [node, browser] = await Promise.all([nodeFor(t, {}), launchBrowser()]);
    atEnd(t, () => browser.close());
    for (const address of [owner, member, author])
      await node.admin('account-add', { address, password, displayName: '', quotaBytes: null });
    const others = Array.from({ length: 55 }, (_, n) => `reader${n}@far.example`);
    const rule = { addOwners: [owner], posting: 'members', others: 'moderate' };
    await node.admin('group-create', { address: team, name: 'The team', members: [member], ...rule });
    await node.admin('group-create', { address: news, isList: true, members: [owner, ...others] });
    for (const subject of ['Question about the offer', markup]) {
      const client = new SmtpClient({ port: node.smtpPort });
      await client.hello();
      for (const line of ['MAIL FROM:<dan@far.example>', `RCPT TO:<${team}>`, 'DATA']) await client.ask(line);
      const header = `From: Dan <dan@far.example>\r\nTo: <${team}>\r\nSubject: ${subject}`;
      assert.match((await client.ask(`${header}\r\n\r\nHello,\r\n\r\nis it still open?\r\n.`)).text, /^250/);
      await client.quit();
    }
    const printed = async (line: string) => (await node.cli(line.split(' '))).stdout.toString();
    const waitFor = (line: string, text: string) =>
      until(text, async () => (await printed(line)).includes(text), 60_000);
    await waitFor('held list --subjects', 'watches');
    await waitFor(`mailbox list ${owner}`, 'held');
    assert.match(await (await fetch(`${originOf(node)}/metrics`)).text(), /^ringpost_held_messages\S* 2$/m);

    const tab = await openTab(browser);
    const { page } = tab;
    const click = (name: string) => page.getByRole('button', { name, exact: true }).last().click();
    await page.goto(`${originOf(node)}/account/groups`);
    await enterPassword(page, owner, password);
    await page.getByText('2 held posts').waitFor();
    await checkPage(tab, 'account-groups');
    await click(`Leave ${news}`);
    await click('Leave');
    await page.getByRole('cell', { name: 'Mailing list' }).waitFor({ state: 'detached' });

    await page.getByRole('link', { name: team }).click();
    await page.getByRole('button', { name: markup, exact: true }).waitFor();
    await checkPage(tab, 'account-group');
    await click('Question about the offer');
    await page.getByText('is it still open?').waitFor();
    await checkPage(tab, 'account-group-preview');
    await click('Release Question about the offer');
    await waitFor(`mailbox list ${member}`, 'Question about the offer');
    await click(`Reject ${markup}`);
    await click('Reject');
    await page.getByText('No held posts').waitFor();

    const sent = await fetch(`${originOf(node)}/v1/messages`, {
      method: 'POST',
      headers: { authorization: `Basic ${btoa(`${author}:${password}`)}`, 'content-type': 'application/json' },
      body: JSON.stringify({ from: author, to: [team], subject: 'Lunch', text: 'At noon?' }),
    });
    assert.ok(sent.ok, await sent.text());
    await waitFor('held list --subjects', 'Lunch');
    await page.reload();
    await click('Reject Lunch');
    await page.getByLabel('Note to the sender').fill('Please ask in the café.');
    await checkPage(tab, 'account-group-reject');
    await click('Reject');
    await waitFor(`mailbox show ${author} 1`, 'Please ask in the caf');

    await node.admin('group-change-members', { address: team, add: others });
    await click('Add members');
    await page.getByLabel('Addresses').fill('zoe@far.example');
    await click('Add');
    await click('Next');
    await page.getByText('zoe@far.example').waitFor();
    await page.getByLabel('Search members').fill('zoe');
    await page.getByText('Page 2').waitFor({ state: 'detached' });
    await click('Remove zoe@far.example');
    await click('Remove');
    await page.getByText('No members match').waitFor();
    assert.deepEqual(tab.errors, []);
  },
);
