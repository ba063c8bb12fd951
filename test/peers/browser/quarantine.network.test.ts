/** The quarantine from SMTP to the pages of a user and of an admin, in Chromium with a real node. */
// Tier: long
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { test } from 'node:test';
import { SmtpClient } from '../../../drill/harness/smtp-client.ts';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { until } from '../../../drill/harness/wait.ts';
import { atEnd, nodeFor } from '../../support/process-place.ts';
import { enterOwnNetwork } from '../own-network.ts';
import { checkPage, launchBrowser, openTab } from './support/browser.ts';
import { enterPassword, originOf, signInWithLink } from './support/sign-in.ts';

enterOwnNetwork();

const bea = 'bea@example.org';
/** A client on loopback is not inspected. */
const outside = '192.0.2.1';
const password = 'the password of bea';
const markup = '<b>Cheap</b> watches';
const gtube = ['XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE', 'STANDARD-ANTI-UBE-TEST-EMAIL*C.34X'].join('-');

/** Finds a virus in each message with the word "infected". */
const fakeClamd = (): Server =>
  createServer((socket) => {
    let text = '';
    socket.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1');
      if (text.endsWith('\0\0\0\0')) socket.end(`stream: ${text.includes('infected') ? 'Test.Worm FOUND' : 'OK'}\0`);
    });
  }).listen(0, '127.0.0.1');

async function receive(port: number, subject: string, text: string): Promise<void> {
  const client = new SmtpClient({ port, localAddress: outside });
  await client.hello();
  for (const line of ['MAIL FROM:<dan@far.example>', `RCPT TO:<${bea}>`, 'DATA']) await client.ask(line);
  const header = `From: Dan <dan@far.example>\r\nTo: <${bea}>\r\nSubject: ${subject}\r\nContent-Type: text/html`;
  const html = `<script>document.title = 'run'</script><img src="/pixel"><p>Is it still open?</p>\r\n<p>${text}</p>`;
  assert.match((await client.ask(`${header}\r\n\r\n${html}\r\n.`)).text, /^250/);
  await client.quit();
}

void test('a user releases spam, and only an admin sees a virus', requiresTool('chromium'), async (t) => {
  execFileSync('ip', ['addr', 'replace', `${outside}/32`, 'dev', 'lo']);
  const clamd = fakeClamd();
  const [node, browser] = await Promise.all([nodeFor(t, {}), launchBrowser(), once(clamd, 'listening')]);
  atEnd(t, () => browser.close());
  t.after(() => clamd.close());
  await node.admin('account-add', { address: bea, password, displayName: '', quotaBytes: null });
  const settings = {
    'inbound.enforce': 'true',
    'inbound.authentication': 'false',
    'quarantine.spam': 'true',
    'quarantine.viruses': 'true',
    'clamav.address': `127.0.0.1:${(clamd.address() as AddressInfo).port}`,
  };
  for (const [key, value] of Object.entries(settings)) await node.admin('settings-set', { key, value });
  const printed = async (line: string) => (await node.cli(line.split(' '))).stdout.toString();
  const waitFor = (line: string, text: string) =>
    until(text, async () => (await printed(line)).includes(text), 30_000, 1_000);
  for (const subject of ['Question about the offer', markup, 'You have won'])
    await receive(node.smtpPort, subject, gtube);
  await receive(node.smtpPort, 'Invoice', `infected ${gtube}`);
  await printed('rule add partners --direction outbound --to *@partner.example --quarantine');
  const sent = await fetch(`${originOf(node)}/v1/messages`, {
    method: 'POST',
    headers: { authorization: `Basic ${btoa(`${bea}:${password}`)}`, 'content-type': 'application/json' },
    body: JSON.stringify({ from: bea, to: ['x@partner.example'], subject: 'Price list', text: 'Attached.' }),
  });
  assert.ok(sent.ok, await sent.text());
  await waitFor(`mailbox list ${bea}`, 'in your quarantine');
  const digest = (await printed(`mailbox show ${bea} 1 --raw`)).replaceAll('=\r\n', '');
  assert.match(digest, /http:\/\/localhost:\d+\/account\/quarantine/);
  assert.match(await (await fetch(`${originOf(node)}/metrics`)).text(), /^ringpost_quarantined_messages\S* [45]$/m);

  let tab = await openTab(browser);
  const click = (name: string) => tab.page.getByRole('button', { name, exact: true }).last().click();
  await tab.page.goto(`${originOf(node)}/account/quarantine`);
  await enterPassword(tab.page, bea, password);
  await tab.page.getByRole('button', { name: markup, exact: true }).waitFor();
  assert.equal(await tab.page.getByText('Invoice').count(), 0);
  await checkPage(tab, 'account-quarantine');
  await click('Question about the offer');
  await tab.page.getByText('Is it still open?').waitFor();
  assert.equal(await tab.page.locator('dialog img, dialog script').count(), 0);
  await checkPage(tab, 'account-quarantine-preview');
  await click('Release Question about the offer');
  await checkPage(tab, 'account-quarantine-release');
  await click('Release');
  await waitFor(`mailbox list ${bea}`, 'Question about the offer');
  await click('Delete You have won');
  await click('Delete');
  await tab.page.getByText('Deleted 1 message.').waitFor();

  tab = await openTab(browser);
  await signInWithLink(tab.page, node);
  await tab.page.getByRole('link', { name: 'Held mail' }).click();
  await tab.page.getByText(markup).waitFor();
  await checkPage(tab, 'quarantine-list');
  await click('Viruses');
  await tab.page.getByText(markup).waitFor({ state: 'detached' });
  await tab.page.getByRole('button', { name: /^Preview/ }).click();
  await tab.page.getByText('Is it still open?').waitFor();
  await checkPage(tab, 'quarantine-preview');
  await click('Release');
  await checkPage(tab, 'quarantine-release');
  await click('Release despite the virus');
  await waitFor(`mailbox list ${bea}`, 'Invoice');
  await click('Held by rules');
  await tab.page.getByText('Price list').waitFor();
  await tab.page.getByRole('button', { name: /^Reject/ }).click();
  await tab.page.getByLabel('Note to the sender').fill('Ask sales.');
  await click('Reject message');
  await tab.page.getByText('No message matches').waitFor();
  await waitFor(`mailbox list ${bea}`, 'Undelivered');
  await click('Show deleted mail');
  await tab.page.getByRole('button', { name: /^Undelete/ }).waitFor();
  await checkPage(tab, 'quarantine-deleted');
  await tab.page.getByRole('button', { name: /^Erase/ }).click();
  await tab.page.getByRole('dialog').getByRole('button', { name: 'Erase message' }).click();
  await tab.page.getByText('No message matches').waitFor();

  const delivered = await node.admin<{ messages: any[] }>('mailbox-list', {
    address: bea,
    folder: 'INBOX',
    after: null,
    limit: 50,
  });
  const { mailId } = delivered!.messages.find(({ subject }) => subject === 'Invoice');
  await tab.page.goto(`${originOf(node)}/console/trace/${mailId}`);
  await click('Recall');
  await tab.page.getByRole('dialog').getByText('Unread').waitFor();
  await checkPage(tab, 'recall-preview');
  await click('Recall 1 copy');
  await tab.page.getByRole('button', { name: 'Undo recall' }).waitFor();
  await checkPage(tab, 'recall-trace');
  assert.doesNotMatch(await printed(`mailbox list ${bea}`), /Invoice/);
  await tab.page.getByRole('link', { name: 'Held mail' }).click();
  await tab.page.getByRole('heading', { name: 'Recalled mail' }).waitFor();
  await checkPage(tab, 'recall-list');
  await click(`Undo the recall of ${mailId}`);
  await click('Put 1 copy back');
  await waitFor(`mailbox list ${bea}`, 'Invoice');
  assert.deepEqual(tab.errors, []);
});
