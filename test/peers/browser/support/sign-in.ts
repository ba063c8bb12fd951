/** Ways into the web pages of a real node. */
import { execFileSync } from 'node:child_process';
import type { Page } from 'playwright-core';
import type { RingpostNode } from '../../../../drill/harness/process-node.ts';

/** Passkeys need a host name. Cookies ignore the port, so a session is sent to every node. */
export const originOf = (node: Pick<RingpostNode, 'httpPort'>): string => `http://localhost:${node.httpPort}`;

/** Signs in to the console as the built-in administrator. */
export async function signInWithLink(page: Page, node: RingpostNode): Promise<void> {
  const link = await node.admin<{ readonly path: string }>('sign-in-link');
  await page.goto(`${originOf(node)}${link?.path}`);
  await page.getByRole('navigation', { name: 'Pages' }).waitFor();
}

/** Submits the first step of the sign-in page that is open. */
export async function enterPassword(page: Page, name: string, password: string): Promise<void> {
  await page.getByLabel(/^(Name|Email address)$/).fill(name);
  await page.getByLabel('Password', { exact: true }).fill(password);
  await page.getByRole('button', { name: 'Sign in', exact: true }).click();
}

/** @param stepsAhead each code works once, and the server also accepts that of the next 30-second step */
export function totpCode(secret: string, stepsAhead = 0): string {
  const now = `@${Math.floor(Date.now() / 1000) + 30 * stepsAhead}`;
  return execFileSync('oathtool', ['--totp', '--base32', '--now', now, secret], { encoding: 'utf8' }).trim();
}

/** Completes the open dialog "Set up an authenticator app", and returns the secret. */
export async function confirmTotp(page: Page): Promise<string> {
  const dialog = page.getByRole('dialog', { name: 'Set up an authenticator app' });
  const secret = (await dialog.locator('code').innerText()).replaceAll(' ', '');
  await dialog.getByLabel('Code', { exact: true }).fill(totpCode(secret));
  await dialog.getByRole('button', { name: 'Verify' }).click();
  return secret;
}

/** Closes the open dialog with the recovery codes, and returns them. */
export async function saveRecoveryCodes(page: Page): Promise<string[]> {
  const dialog = page.getByRole('dialog', { name: 'Save your recovery codes' });
  await dialog.waitFor();
  const codes = await dialog.getByRole('listitem').allInnerTexts();
  await dialog.getByRole('button', { name: 'I have saved them' }).click();
  return codes;
}
