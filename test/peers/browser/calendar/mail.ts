/** The calendar and the contacts within the webmail. */
import { doesNotMatch, equal, match } from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { calendar, guest, hour, type Lines, people } from '../../../actors/delivery/scheduling/meetings.ts';
import { isLongRun } from '../../../support/long-run.ts';
import { until } from '../../../support/smtp-until.ts';
import { checkView, type World } from '../webmail/world.ts';

const markup = '<img src=//t.example/a>';
const card = 'BEGIN:VCARD\nVERSION:3.0\nFN:Dee Okafor\nEMAIL:dee@example.net\nEND:VCARD';

function mail(to: string, subject: string, ...files: (readonly [type: string, text: string])[]) {
  const parts = [['text/plain', 'Bring the drawings.'], ...files].map(
    ([type, text]) => `--b\nContent-Type: ${type}\n\n${text}\n`,
  );
  const head = `From: Cy Moreau <cy@studio.example>\nTo: ${to}\nSubject: ${subject}\nContent-Type: multipart/mixed; boundary=b`;
  return { raw: `${head}\n\n${parts.join('')}--b--\n`.replaceAll('\r', '') };
}

function invitation(to: string, subject: string, uid: string, ...lines: Lines) {
  const text = calendar(uid, ['SUMMARY:Design review', people(`${uid}@studio.example`, to), ...lines]);
  return mail(to, subject, ['text/calendar; method=REQUEST', text]);
}

const open = (page: Page, subject: string) => page.getByText(subject, { exact: true }).first().click();
const shows = (page: Page, text: string) => page.getByText(text).first().waitFor();
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const repliesTo = ({ remote }: World, uid: string) =>
  remote.mails.filter(({ to }) => to.join().includes(`${uid}@studio.`));

export async function run(t: TestContext, world: World): Promise<void> {
  const { page, tab, address, add, jmap, accountId } = await world.newUser(t, { path: null });
  const ticket = calendar('train', [hour('04T10'), `SUMMARY:Train ${markup}`]);
  await add([
    mail(address, 'Site visit', ['text/calendar; name=train.ics', ticket], ['text/x-vcard; name=dee.vcf', card]),
    invitation(address, 'First date', 'review', hour('03T10')),
    invitation(address, 'Second date', 'review', hour('04T10'), 'SEQUENCE:1'),
  ]);
  await page.goto(`${world.origin}/mail`);

  await t.test('attached files are added, and an invitation shows the conflict and is answered once', async () => {
    await open(page, 'Site visit');
    await button(page, 'Add to calendar').click();
    await shows(page, 'In your calendar');
    await button(page, 'Add dee.vcf to your contacts').click();
    await shows(page, 'Added 1 contact.');
    if (isLongRun) await checkView(tab, 'mail-files');

    await open(page, 'Second date');
    await page.locator('.invitation-day li.warning').getByText(markup).waitFor();
    await button(page, 'Yes').dblclick();
    await page.getByRole('button', { name: 'Yes', pressed: true }).waitFor();
    await until(() => repliesTo(world, 'review').length > 0);
    await checkView(tab, 'mail-invitation');

    await open(page, 'First date');
    await shows(page, 'This invitation is outdated.');
    equal(await button(page, 'Yes').count(), 0);
    equal(repliesTo(world, 'review').length, 1);
    if (isLongRun) await checkView(tab, 'mail-outdated');
  });

  await t.test('a sender has a card, and the composer suggests a group', async () => {
    const [{ id }] = (await jmap.call('Contact/query', { accountId, text: 'dee@example.net' })).list;
    await jmap.call('Contact/set', { accountId, change: { kind: 'update', id, groups: { Jury: true } } });
    await button(page, 'Cy Moreau').press('Enter');
    await button(page, 'Add to contacts').click();
    await button(page, 'Open contact').waitFor();
    await checkView(tab, 'mail-person');
    await page.getByRole('dialog').getByRole('link', { name: 'Site visit' }).click();
    await shows(page, 'dee.vcf');

    await button(page, 'Cy Moreau').click();
    await page.getByRole('dialog').getByRole('button', { name: 'Write' }).click();
    await page.locator('input[name=to]').fill('jur');
    const group = page.getByRole('option', { name: 'Jury Group of 1' });
    await group.waitFor();
    if (isLongRun) await checkView(tab, 'mail-suggestions');
    await group.click();
    await page.locator('.composer-chip').getByText('dee@example.net').waitFor();
  });

  await t.test('a message becomes an event without its text in a URL', async (part) => {
    const other = (await world.signIn(part, address)).page;
    const urls: string[] = [];
    other.on('request', (request) => urls.push(request.url(), other.url()));
    await open(other, 'Site visit');
    await other.locator('.read-tools [aria-haspopup=menu]').click();
    await other.getByRole('menuitem', { name: 'Create event' }).click();

    equal(await other.getByLabel('Title').inputValue(), 'Site visit');
    equal(await other.getByLabel('Description').inputValue(), 'Bring the drawings.');
    doesNotMatch(urls.join(), /visit|drawings/);
    if (!isLongRun) return;

    await other.goto(`${world.origin}/mail`);
    await open(other, 'Site visit');
    await button(other, 'Cy Moreau').click();
    await button(other, 'Open contact').click();
    await other.waitForURL(/\/contacts/);
    await other.getByRole('heading', { name: 'Cy Moreau' }).waitFor();
  });

  await t.test('the card proposes a time, takes a new organiser, removes an event and adds a guest', (part) =>
    deciding(part, world),
  );

  if (isLongRun)
    await t.test('the page mails the reply in a shared mailbox and with calendars off', (part) =>
      withoutFiling(part, world),
    );
}

async function deciding(t: TestContext, world: World): Promise<void> {
  const { page, tab, address, add, jmap } = await world.newUser(t, { path: null });
  const time = { start: '2099-05-08T10:00:00', end: '2099-05-08T11:00:00', timeZone: 'Europe/Berlin', isAllDay: false };
  const fields = { title: 'Jury', time, guests: [{ email: 'dee@example.net' }] };
  await jmap.call('Event/set', { action: 'create', collectionId: 'default', uid: 'jury', fields, sendsNoMail: true });
  const message = (method: string, subject: string, uid: string, ...lines: Lines) =>
    mail(address, subject, [`text/calendar; method=${method}`, calendar(uid, lines)]);
  const later = [hour('05T10'), people('heir@studio.example', address)];
  await add([
    invitation(address, 'Tour', 'tour', hour('04T10')),
    message('REQUEST', 'Taken over', 'tour', ...later),
    message('CANCEL', 'Called off', 'tour', ...later, 'SEQUENCE:1'),
    message('REPLY', 'Count me in', 'jury', hour('08T10'), people(address), guest('cy@studio.example', 'ACCEPTED')),
  ]);
  await page.goto(`${world.origin}/mail`);

  await open(page, 'Tour');
  await button(page, 'Propose a time').click();
  await page.getByLabel('Start', { exact: true }).fill('2099-05-06T09:00');
  await button(page, 'Send proposal').click();
  await until(() => repliesTo(world, 'tour').some(({ wire }) => /method=COUNTER/.test(String(wire))));
  await button(page, 'Yes').click();
  await shows(page, 'The event is in your calendar.');

  await open(page, 'Taken over');
  await shows(page, 'from another organiser: tour@studio.example');
  await button(page, 'Yes').click();
  await button(page, 'Replace and answer').click();
  await page.getByText('from another organiser').waitFor({ state: 'detached' });

  await open(page, 'Called off');
  await button(page, 'Remove from calendar').click();
  await shows(page, 'Removed from your calendar.');

  await open(page, 'Count me in');
  await shows(page, 'cy@studio.example is not on the guest list.');
  await shows(page, 'This changes “Jury” in your calendar.');
  await checkView(tab, 'mail-new-guest');
  await button(page, 'Add as guest').click();
  await shows(page, 'Guest added.');
}

async function withoutFiling(t: TestContext, world: World): Promise<void> {
  const { page, tab, address, add, jmap, sharedAddress, sharedId } = await world.newUser(t, {
    path: null,
    hasSample: true,
  });
  await add([invitation(sharedAddress, 'Desk date', 'desk', hour('04T10'))], sharedId);
  await add([invitation(address, 'Plain date', 'plain', hour('04T10'))]);

  await page.goto(`${world.origin}/mail/search?q=drawings&account=${sharedId}`);
  await open(page, 'Desk date');
  await button(page, 'Maybe').click();
  await page.getByRole('button', { name: 'Maybe', pressed: true }).waitFor();
  await until(() => repliesTo(world, 'desk').length === 1);
  await button(page, 'Add to calendar').click();
  await shows(page, 'Added 1 event');
  await checkView(tab, 'mail-shared');

  const turn = (value: string) => world.node.admin('settings-set', { key: 'dav.enabled', value });
  await turn('false');
  t.after(() => turn('true'));
  const pages = [page, await page.context().newPage()];
  for (const each of pages) {
    await each.goto(`${world.origin}/mail`);
    await open(each, 'Plain date');
    await button(each, 'No').waitFor();
  }
  await Promise.all(pages.map((each) => button(each, 'No').dispatchEvent('click')));
  for (const each of pages) await each.locator('.invitation [aria-pressed=true][aria-busy=false]').waitFor();

  const { ids } = await jmap.call('Email/query', { filter: { to: 'plain@studio.example' } });
  equal(ids.length, 1);
  const [sent] = (await jmap.call('Email/get', { ids, fetchAllBodyValues: true })).list;
  match(
    sent.bodyValues[sent.attachments[0].partId].value,
    /METHOD:REPLY\nBEGIN:VEVENT\nUID:plain\n.*PARTSTAT=DECLINED/s,
  );
  equal(await page.locator('.invitation-day, .invitation-notice').count(), 0);

  await page.locator('.new-message').first().click();
  await page.locator('input[name=to]').fill('cy@stu');
  await page.getByRole('option', { name: 'cy@studio.example' }).waitFor();
}
