/** One node with a scripted DNS server and remote mail server, and the gestures that the page tests share. */
import { equal } from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { Locator, Page } from 'playwright-core';
import { RingpostNode } from '../../../../drill/harness/process-node.ts';
import { startRemote } from '../../../support/courier-remote.ts';
import { startFakeDns } from '../../../../drill/harness/fake-dns.ts';
import { atEnd, ownedBy, tempDir } from '../../../support/process-place.ts';
import { launchBrowser, openTab } from '../support/browser.ts';
import { signInWithLink } from '../support/sign-in.ts';

/** It would add an element and log an error if a page rendered it as HTML. */
export const markup = '<img src=/planted onerror=alert(1)>';

export async function startWorld(t: TestContext) {
  const directory = tempDir(t);
  const dns = await startFakeDns();
  atEnd(t, () => dns.stop());
  const remote = await startRemote({ RCPT: (socket) => socket.write(`451 4.7.1 Try later ${markup}\r\n`) });
  const accepting = await startRemote();
  atEnd(t, () => Promise.all([remote.stop(), accepting.stop()]));
  const sets = [`dns.servers=${dns.address}`, 'hostname=mail.example.org', 'courier.sources=news=127.0.0.7'];
  const [node, browser] = await Promise.all([
    RingpostNode.start({ dataDir: join(directory, 'node'), sets }).then((started) => ownedBy(t, started)),
    launchBrowser(),
  ]);
  atEnd(t, () => browser.close());
  await node.admin('settings-set', { key: 'relay', value: `127.0.0.1:${remote.port}` });
  const tab = await openTab(browser);
  await signInWithLink(tab.page, node);
  return { directory, dns, accepting, node, browser, tab, page: tab.page };
}

export type World = Awaited<ReturnType<typeof startWorld>>;

export const button = (within: Page | Locator, name: string | RegExp): Locator =>
  within.getByRole('button', { name, exact: true });

export const rowsOf = (page: Page, table: string): Locator =>
  page.getByRole('table', { name: table, exact: true }).locator('tbody tr');

export const shows = (within: Page | Locator, text: string | RegExp): Promise<void> =>
  within.getByText(text).first().waitFor();

/** Waits until there are exactly `count` matches. */
export async function counts(locator: Locator, count: number): Promise<void> {
  if (count > 0) await locator.nth(count - 1).waitFor();
  await locator.nth(count).waitFor({ state: 'detached' });
}

export const navigationLink = (page: Page, name: string): Locator =>
  page.getByRole('navigation', { name: 'Pages' }).getByRole('link', { name, exact: true, includeHidden: true });

/** Follows a link of the navigation, and first opens its section if that is closed. */
export async function follow(page: Page, title: string): Promise<void> {
  const link = navigationLink(page, title);
  await link.waitFor({ state: 'attached' });
  if (!(await link.isVisible())) await link.locator('xpath=../summary').click();
  await link.click();
}

export async function open(page: Page, title: string): Promise<void> {
  // A click would wait for a toast that covers its button.
  await page.evaluate('document.querySelectorAll(".toast [aria-label=Dismiss]").forEach((each) => each.click())');
  await follow(page, title);
  await page.getByRole('heading', { level: 1, name: title, exact: true }).waitFor();
}

/** Fills the open dialog by its labels, and presses a button in it. */
export async function submit(page: Page, name: string, fields: Readonly<Record<string, string>> = {}): Promise<void> {
  const dialog = page.getByRole('dialog');
  for (const [label, value] of Object.entries(fields)) await dialog.getByLabel(label, { exact: true }).fill(value);
  await button(dialog, name).click();
}

/** Returns the secret of the open dialog, and closes it. */
export async function takeSecret(page: Page): Promise<string> {
  const secret = await page.getByRole('dialog').locator('.copyable code').innerText();
  await submit(page, 'Done');
  return secret;
}

/** Waits for a refusal in the open dialog. Chromium logs its status as a console error, which is expected here. */
export async function expectRefusal({ page, tab }: Pick<World, 'page' | 'tab'>, text: RegExp): Promise<void> {
  await shows(page.getByRole('dialog').getByRole('alert'), text);
  equal(tab.errors.splice(0).length, 1);
}
