/** The first visit of an operator. `console.network.test.ts` has the other ways to sign in, and three nodes. */
import { equal } from 'node:assert/strict';
import { expectDone } from '../../../../drill/harness/process-command.ts';
import { checkPage, openTab } from '../support/browser.ts';
import { confirmTotp, enterPassword, originOf, saveRecoveryCodes, totpCode } from '../support/sign-in.ts';
import { button, open, shows, type World } from './world.ts';

const name = 'alice';
const password = 'password of the operator';

export async function signInAsOperator({ node, browser }: World): Promise<void> {
  expectDone(
    await node.cli(['operator', 'add', name, '--role', 'admin', '--password-stdin'], password),
    'operator add',
  );
  const tab = await openTab(browser);
  const { page } = tab;

  await page.goto(`${originOf(node)}/console`);
  await enterPassword(page, name, password);
  await button(page, 'Set up an authenticator app').click();
  const secret = await confirmTotp(page);
  await saveRecoveryCodes(page);
  await page.getByRole('heading', { level: 1, name: 'Overview' }).waitFor();
  await checkPage(tab, 'overview-one-node');

  await open(page, 'Cluster');
  await shows(page.getByRole('region', { name: /^Node / }), /^Up$/);
  await checkPage(tab, 'cluster-one-node');

  await button(page, 'Sign out').click();
  await page.getByRole('heading', { name: 'Sign in to the console' }).waitFor();
  await page.reload();
  await enterPassword(page, name, password);
  await page.getByLabel('Code', { exact: true }).fill(totpCode(secret, 1));
  equal(await page.getByRole('navigation', { name: 'Pages' }).count(), 0, 'the password alone opens no page');
  await button(page, 'Verify').click();
  await shows(page.getByRole('banner'), name);
  await page.context().close();
}
