/** The message list: every action in every way, long lists, touch, rights and failures. */
// Tier: long
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Page } from 'playwright-core';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { enterOwnNetwork } from '../own-network.ts';
import {
  actionMail,
  actions,
  checkAction,
  clickAction,
  eventually,
  filed,
  notes,
  press,
  rowOf,
  shows,
  tick,
} from './webmail/list-support.ts';
import { checkView, startWorld, type World } from './webmail/world.ts';

enterOwnNetwork();

void test('the message list', { ...requiresTool('chromium'), ...onlyInLongRun }, async (t) => {
  const world = await startWorld(t);
  const parts = {
    'shows real mail, and opens a single draft in the composer': views,
    'holds its rows and a range in place when mail arrives': longList,
    'reaches the last of a million rows, and follows text zoom': hugeList,
    'takes swipes and long presses, and keeps its place on Back': phone,
    'empties Trash only after a question': bins,
    'shows conversations, single messages, or only unread ones': unreadAndFlat,
    'offers only what the rights allow, and recovers from a failure': rightsAndFailure,
    'takes and undoes each action by button, key and drag, on a row, a range and all': combinations,
  };
  for (const [name, part] of Object.entries(parts)) await t.test(name, (each) => part(each, world));
});

const grid = (page: Page) => page.getByRole('grid');
const scrollTo = (page: Page, px: number) => grid(page).evaluate((element, top) => (element.scrollTop = top), px);
const topOf = async (page: Page, note: number) => Math.round((await rowOf(page, note).boundingBox())!.y);
const cursorIndex = (page: Page) =>
  page.evaluate('document.getElementById(document.activeElement.getAttribute("aria-activedescendant"))?.ariaRowIndex');
const buttonsOf = (page: Page, name: string) =>
  page
    .getByRole('group', { name })
    .locator('button[class*=list-do]')
    .evaluateAll((all) => all.map((each) => each.ariaLabel));

async function combinations(t: TestContext, world: World): Promise<void> {
  const user = await world.newUser(t, { mail: actionMail });
  for (const action of actions)
    for (const way of action.picks ? (['button', 'key', 'drag'] as const) : (['button', 'key'] as const))
      for (const scope of ['one', 'range', 'all'] as const) await checkAction(user, action, way, scope);
  deepEqual(user.tab.errors, []);
}

async function views(t: TestContext, world: World): Promise<void> {
  const { page, tab } = await world.newUser(t, { hasSample: true });
  await rowOf(page, 'the reading room').hover();
  await checkView(tab, 'list-inbox');
  await rowOf(page, 'the reading room').click();
  await page.getByRole('heading', { name: /the reading room/ }).waitFor();
  await checkView(tab, 'list-open');
  await page.getByRole('combobox', { name: 'Search mail' }).fill('library');
  await page.locator('.list-row mark').first().waitFor();
  await checkView(tab, 'list-search');
  await page
    .getByRole('link', { name: /^Drafts/ })
    .first()
    .click();
  match(await rowOf(page, 'A title for my talk').innerText(), /To: .*Draft/s);
  await rowOf(page, 'A title for my talk').click();
  await page.locator('.composer').waitFor();
  match(page.url(), /\/mail\/drafts$/);
}

async function longList(t: TestContext, world: World): Promise<void> {
  const user = await world.newUser(t, { mail: notes(200, {}, 50) });
  const { page } = user;
  await tick(page, 51);
  await scrollTo(page, 150 * 76);
  await rowOf(page, 203).waitFor();
  ok((await page.getByRole('row').count()) < 30);
  equal(await cursorIndex(page), '2');

  const before = await topOf(page, 203);
  for (const [count, from, total] of [
    [1, 49, 201],
    [45, 0, 246],
  ] as const) {
    await user.add(notes(count, {}, from));
    await page.locator(`[aria-rowcount="${total}"]`).waitFor();
    equal(await topOf(page, 203), before);
  }
  await rowOf(page, 203).click({ modifiers: ['Shift'] });
  await press(page, 's');
  const flagged = async () => (await filed(user)).flatMap((state, at) => (state.includes('$flagged') ? [at + 4] : []));
  await eventually(async () => [(await flagged())[0], (await flagged()).length], [51, 153]);

  await press(page, '*', 't');
  await shows(page, '93 selected');
  await press(page, '*', 'a', 'End');
  await tick(page, 249);
  await shows(page, '245 selected');
  await press(page, '#');
  await eventually(async () => (await filed(user)).filter((state) => !state.startsWith('Trash')), ['Inbox']);
  await rowOf(page, 249).waitFor();
  deepEqual(user.tab.errors, []);
}

async function hugeList(t: TestContext, world: World): Promise<void> {
  const { page } = await world.newUser(t, { mail: notes(120), path: null });
  // The server's last 60 messages stand for every later page.
  await page.route('**/jmap/api', async (route) => {
    const body = route.request().postDataJSON();
    const [name, args] = body.methodCalls[0];
    if (name !== 'Email/query' || !args.calculateTotal || args.anchor) return await route.continue();
    const { position } = args;
    if (position >= 60) Object.assign(args, { position: 60, limit: Math.min(args.limit, 1_200_000 - position) });
    const json = await (await route.fetch({ postData: body })).json();
    Object.assign(json.methodResponses[0][1], { total: 1_200_000, position });
    await route.fulfill({ json });
  });
  await page.goto(`${world.origin}/mail/search?q=Note`);
  await shows(page, '1,200,000 results');
  await press(page, 'j', 'End');
  const last = page.locator('[aria-rowindex="1200000"]');
  await last.getByText(/^Note/).waitFor();
  const [row, frame] = [(await last.boundingBox())!, (await grid(page).boundingBox())!];
  equal(Math.round(row.y + row.height), Math.round(frame.y + frame.height));
  ok((await grid(page).evaluate((element) => element.scrollHeight)) < 17_000_000);
  await page.evaluate('document.documentElement.style.fontSize = "32px"');
  await eventually(
    () =>
      page.evaluate(
        'document.querySelector("[role=row] + [role=row]").offsetTop - document.querySelector("[role=row]").offsetTop',
      ),
    152,
  );
}

async function phone(t: TestContext, world: World): Promise<void> {
  const context = { viewport: { width: 390, height: 800 }, hasTouch: true, isMobile: true };
  const user = await world.newUser(t, { mail: notes(40), context });
  const { page } = user;
  const input = await page.context().newCDPSession(page);
  const finger = (type: 'touchStart' | 'touchMove' | 'touchEnd', x = 0, y = 0) =>
    input.send('Input.dispatchTouchEvent', { type, touchPoints: type === 'touchEnd' ? [] : [{ x, y }] });
  const swipe = async (note: number, px: number): Promise<void> => {
    const y = (await topOf(page, note)) + 30;
    await finger('touchStart', 200, y);
    for (const part of [0.3, 0.6, 1]) await finger('touchMove', 200 + px * part, y);
    await finger('touchEnd');
  };
  await swipe(0, -60);
  await swipe(2, 150);
  await swipe(1, -150);
  await eventually(async () => (await filed(user)).slice(0, 3), ['Inbox', 'Archive', 'Inbox $seen']);
  await finger('touchStart', 200, (await topOf(page, 3)) + 30);
  await shows(page, '1 selected');
  await finger('touchEnd');
  await rowOf(page, 4).tap();
  await shows(page, '2 selected');
  await checkView(user.tab, 'list-touch');
  await page.getByRole('button', { name: 'Select none' }).tap();

  await scrollTo(page, 1_500);
  const before = await topOf(page, 24);
  await rowOf(page, 24).tap();
  await page.getByRole('heading', { name: 'Note 024' }).waitFor();
  await checkView(user.tab, 'list-touch-open');
  await page.goBack();
  await rowOf(page, 24).waitFor();
  equal(await topOf(page, 24), before);
  await eventually(() => cursorIndex(page), '24');
  await rowOf(page, 25).tap();
  await clickAction(page, 'Conversation actions', 'Archive');
  await page.waitForURL(/\/mail\/inbox$/);
  await page.getByRole('button', { name: 'New message' }).tap();
  await page.locator('.composer').waitFor();
}

async function bins(t: TestContext, world: World): Promise<void> {
  const mail = [...notes(2, { folder: 'junk' }), ...notes(2, { folder: 'trash' }, 2)];
  const user = await world.newUser(t, { mail, path: '/mail/junk' });
  const { page } = user;
  await rowOf(page, 0).hover();
  await rowOf(page, 0).getByRole('button', { name: 'Not junk' }).click();
  await eventually(() => filed(user), ['Inbox', 'Junk', 'Trash', 'Trash']);
  await page.getByRole('link', { name: /^Trash/ }).click();
  await tick(page, 2);
  deepEqual(await buttonsOf(page, 'Selection actions'), [
    'Delete permanently',
    'Junk',
    'Move to',
    'Flag',
    'Mark as read',
  ]);
  await press(page, '#');
  await page.getByRole('button', { name: 'Cancel' }).click();
  await shows(page, '1 selected');
  await checkView(user.tab, 'list-trash');
  await page.getByRole('button', { name: 'Empty Trash' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Delete permanently' }).click();
  await shows(page, 'Trash is empty');
  await eventually(() => filed(user), ['Inbox', 'Junk']);
  await checkView(user.tab, 'list-empty');
  await page.locator('.list-note').getByRole('link', { name: 'Recently deleted' }).click();
  await page.waitForURL(/\/mail\/deleted$/);
}

async function unreadAndFlat(t: TestContext, world: World): Promise<void> {
  const thread = ['Message-ID: <a@example.net>', 'In-Reply-To: <a@example.net>'].map((head, at) => ({
    raw: `From: Cy${at} Dahl <cy${at}@example.net>\n${head}\nSubject: Lunch\n\nText`,
    keywords: ['$seen', '$flagged'],
    folder: at === 0 ? 'Work' : 'inbox',
    receivedAt: new Date(Date.UTC(2025, 0, 1 + at)),
  }));
  const user = await world.newUser(t, { mail: [...notes(3), ...thread] });
  const { page } = user;
  const choose = async (name: string): Promise<void> => {
    await page.getByRole('button', { name: 'View' }).click();
    await page.getByRole('menuitemcheckbox', { name }).click();
  };
  await page.getByRole('row', { name: /Cy0 ?, Cy1.*2 messages.*Lunch.*Flagged.*Work/ }).waitFor();
  await tick(page, 'Lunch');
  await press(page, 's', 'l');
  await page.getByRole('option', { name: 'Work' }).and(page.locator('[aria-checked=true]')).click();
  await page.getByRole('row', { name: /Lunch Text$/ }).waitFor();
  await press(page, 'Escape');
  await choose('Group into conversations');
  await page.getByRole('row', { name: /^Cy1 Dahl/ }).waitFor();

  // The open message leaves the list once it is read, and j must not skip the next one.
  await choose('Unread only');
  await page.locator('[aria-rowcount="3"]').waitFor();
  await rowOf(page, 0).click();
  await page.locator('[aria-rowcount="2"]').waitFor();
  await press(page, 'j');
  await page.getByRole('heading', { name: 'Note 001' }).waitFor();
  await page.locator('[aria-rowcount="1"]').waitFor();
  await press(page, '[');
  await page.getByRole('heading', { name: 'Note 002' }).waitFor();
  await eventually(async () => (await filed(user)).slice(0, 2), ['Inbox $seen', 'Archive $seen']);
  await shows(page, 'No unread mail');
}

async function rightsAndFailure(t: TestContext, world: World): Promise<void> {
  const { page, tab, address, sharedAddress, sharedId, jmap } = await world.newUser(t, { hasSample: true, path: null });
  await world.node.admin('shared-grant', { address: sharedAddress, user: address, rights: 'read', sendAs: false });
  const { list } = await jmap.call('Mailbox/get', { accountId: sharedId });
  await page.goto(`${world.origin}/mail/${list.find(({ role }: any) => role === 'inbox').id}`);
  await page.getByRole('row').first().getByRole('checkbox').click();
  deepEqual(
    (await buttonsOf(page, 'Selection actions')).filter((name) => !name!.startsWith('Mark as')),
    ['Copy to'],
  );

  const json = { methodResponses: [['error', { type: 'serverFail', description: 'The disk failed.' }, '0']] };
  await page.route('**/jmap/api', (route) =>
    route.request().postData()!.includes('Email/query') ? route.fulfill({ json }) : route.continue(),
  );
  await page.getByRole('link', { name: /^Sent/ }).first().click();
  await shows(page, 'The messages could not be loaded');
  await checkView(tab, 'list-failed');
  await page.unroute('**/jmap/api');
  await page.getByRole('button', { name: 'Try again' }).click();
  await page.getByRole('row', { name: /To: / }).first().waitFor();
}
