/** Mail, calendar, contacts and settings are one page. The first test runs in any browser. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { createMessage, encrypt, readKey } from 'openpgp';
import type { Locator } from 'playwright-core';
import { actionsOf, type Driver, playwrightDriver } from '../support/any-browser.ts';
import { rest, restWithNode } from '../support/rest.ts';
import { body } from './drafting.ts';
import { giveKey, passphrase } from './pgp-support.ts';
import type { World } from './world.ts';

export async function keepsReply(world: World, driver: Driver): Promise<void> {
  const account = await world.newAccount();
  const encryptionKeys = await readKey({ armoredKey: (await giveKey(world, account)).publicKey });
  const secret = await encrypt({ message: await createMessage({ text: 'The code is 4711.' }), encryptionKeys });
  await account.add([
    { raw: `From: bob@example.net\nSubject: Door\n\n${secret}` },
    { raw: `From: bob@example.net\nSubject: Lunch\n\n${'Which day suits you?\n'.repeat(100)}` },
  ]);

  const ann = actionsOf(driver);
  await ann.open('/mail');
  await ann.fill(/address/i, account.address);
  await ann.fill(/^Password/, `${account.password}\n`);
  await ann.click('.list-subject', /Door/);
  await ann.click('.read-thread button', /^Unlock/);
  await ann.fill(/^Passphrase/, `${passphrase}\n`);
  await ann.sees('.read-thread', /4711/);

  await ann.click('.list-subject', /Lunch/);
  await ann.sees('.read-thread', /Which day/);
  await ann.click('.read-answers button', /^Reply/);
  await ann.sees('.composer-text:focus');
  await ann.type('Let me check');
  const place = `[performance.timeOrigin, location.href, document.querySelector('.read-scroller').scrollTop]`;
  const before = await ann.evaluate(place);
  ok(before[2] > 0, 'the conversation is scrolled');

  await ann.click('.app-switcher a', /^Calendar/);
  await ann.sees('.cal-body[aria-busy=false]');
  await ann.seesNo('.read-thread');
  await ann.sees('.composer.minimised', /Re: Lunch/);
  await ann.click('.app-switcher a', /^Mail/);
  await ann.sees('.read-reply .composer-text', /Let me check/);
  deepEqual(await ann.evaluate(place), before);

  await ann.click('.list-subject', /Door/);
  await ann.sees('.read-thread', /4711/);
}

async function staysQuiet(t: TestContext, world: World): Promise<void> {
  const head = 'From: bob@example.net\nMessage-ID: <lunch@example.net>\nSubject: Lunch';
  const { page, tab, jmap, deliver } = await world.newUser(t, { path: null, mail: [{ raw: `${head}\n\nAt noon?` }] });
  const follow = (name: string) => page.getByRole('link', { name, exact: true }).click();
  const counts = { documents: 0, sockets: 0 };
  page.on('websocket', () => counts.sockets++);
  page.on('domcontentloaded', () => counts.documents++);

  await page.goto(`${world.origin}/mail`);
  await page.getByText('Lunch').click();
  await page.getByRole('article').getByText('At noon?').waitFor();
  const conversation = page.url();
  await follow('Calendar');
  await page.getByRole('button', { name: 'Next period' }).click();
  const nextWeek = page.url();

  await follow('Settings');
  await page.getByLabel('Theme').waitFor();
  for (const key of ['e', '#', 'u', 'c']) await page.keyboard.press(key);
  await deliver('From: bob@example.net\nIn-Reply-To: <lunch@example.net>\nSubject: Re: Lunch\n\nOr later?');
  await page.locator('[hidden] .read-arrivals button').waitFor({ state: 'attached' });
  await restWithNode(page, world.node);
  const [{ totalEmails, unreadEmails }] = (await jmap.call('Mailbox/get', { ids: ['F1'] })).list;
  deepEqual({ totalEmails, unreadEmails }, { totalEmails: 2, unreadEmails: 1 });
  equal(await page.title(), 'General · Ringpost');
  equal(await body(page).count(), 0);

  await follow('Signatures');
  await page.locator('.signature [contenteditable=true]').click();
  await page.keyboard.type('Studio North');
  await page.getByRole('button', { name: 'Save' }).click();
  await follow('Mail');
  equal(page.url(), conversation);
  await page.goBack();
  await page.getByRole('heading', { level: 1, name: 'Signatures' }).waitFor();
  await page.goForward();
  await rest(page);
  await page.keyboard.press('c');
  await body(page).getByText('Studio North').waitFor();

  await follow('Calendar');
  equal(page.url(), nextWeek);
  ok(await body(page).isVisible());
  deepEqual(counts, { documents: 1, sockets: 1 });
  deepEqual(tab.errors, []);
}

async function keepsScrolling(t: TestContext, world: World): Promise<void> {
  const { page, jmap } = await world.newUser(t, { path: null });
  const follow = (name: string) => page.getByRole('link', { name, exact: true }).click();
  for (let at = 10; at < 40; at++) {
    const name = { type: 'name', label: '', values: [`Person ${at}`, '', '', '', ''] };
    await jmap.call('Contact/set', { change: { kind: 'create', fields: [{ before: null, after: name }] } });
  }
  const contact = page.getByText('Person 39');
  const hour = page.locator('.cal-grid [data-time="20:00:00"]').last();
  const topOf = async (target: Locator): Promise<number> => (await target.boundingBox())!.y;

  // The search leaves out the users of other tests, who appear among the colleagues some seconds late.
  await page.goto(`${world.origin}/contacts?q=Person`);
  await page.getByRole('grid').press('End');
  const contactTop = await topOf(contact);
  await follow('Calendar');
  const firstHourTop = await topOf(hour);
  await hour.evaluate((element: any) => element.scrollIntoView({ block: 'nearest' }));
  const hourTop = await topOf(hour);
  ok(firstHourTop - hourTop > 20, 'the hours are scrolled');

  await follow('Contacts');
  equal(await topOf(contact), contactTop);
  await follow('Calendar');
  // The grid scrolls to a whole minute.
  ok(Math.abs((await topOf(hour)) - hourTop) <= 2);
}

export async function run(t: TestContext, world: World): Promise<void> {
  await t.test('half a reply, the conversation and the key outlast a look at the calendar', async (part) => {
    const others = world.browser.contexts();
    part.after(() =>
      world.browser
        .contexts()
        .find((each) => !others.includes(each))
        ?.close(),
    );
    await keepsReply(world, await playwrightDriver(world.browser, world.origin));
  });
  await t.test('the hidden webmail takes no keys, marks nothing read, and follows the settings', (part) =>
    staysQuiet(part, world),
  );
  await t.test('the contacts and the calendar keep their scroll positions', (part) => keepsScrolling(part, world));
}
