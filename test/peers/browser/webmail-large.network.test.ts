/** The webmail with many messages, and with many tabs. */
// Tier: long
import { deepEqual, equal, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { expectDone } from '../../../drill/harness/process-command.ts';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { until } from '../../../drill/harness/wait.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { enterOwnNetwork } from '../own-network.ts';
import { checkView, startWorld } from './webmail/world.ts';

enterOwnNetwork();

const options = { ...requiresTool('chromium'), ...onlyInLongRun };
const messages = 100_000;
const elementsMax = 1_500;

/** Each conversation has two messages. The newest is "Topic 0". */
function mboxEntry(age: number): string {
  const [weekday, day, month, year, time] = new Date(Date.UTC(2025, 0, 1) - age * 600_000).toUTCString().split(/,? /);
  const topic = age >> 1;
  const header = `From: bob@example.net\nMessage-ID: <${age}@example.net>\nReferences: <t${topic}@example.net>`;
  return `From bob@example.net ${weekday} ${month} ${day} ${time} ${year}\n${header}\nSubject: Topic ${topic}\n\nHello.\n\n`;
}

/** The index and subject of each row in the viewport. It is empty while one is loading, or if they leave a gap. */
const visibleRows = `(() => {
  const grid = document.querySelector('[role=grid]');
  const { top, bottom } = grid.getBoundingClientRect();
  const boxOf = (row) => row.getBoundingClientRect();
  const rows = [...grid.querySelectorAll('[role=row]')].filter((row) => boxOf(row).bottom > top + 1 && boxOf(row).top < bottom - 1);
  if (rows.length === 0 || rows.some((row) => row.matches('.list-placeholder'))) return [];
  if (boxOf(rows[0]).top > top + 1 || boxOf(rows.at(-1)).bottom < bottom - boxOf(rows[0]).height) return [];
  return rows.map((row) => [row.ariaRowIndex - 1, row.querySelector('.list-subject').textContent]);
})()`;

/** Waits until a row near `index` is visible, checks all visible rows, and returns the index of the first. */
async function expectRows(page: Page, index: number, rowsPerTopic: number, tolerance = 0): Promise<number> {
  let rows: [number, string][] = [];
  const isThere = async (): Promise<boolean> => {
    rows = await page.evaluate(visibleRows);
    return rows.some(([at]) => Math.abs(at - index) <= tolerance);
  };
  await until(`row ${index} is visible`, isThere, 60_000);
  const first = rows[0]![0];
  deepEqual(
    rows,
    rows.map((_, offset) => [first + offset, `Topic ${Math.floor((first + offset) / rowsPerTopic)}`]),
  );
  const elements = await page.evaluate<number>('document.querySelectorAll("*").length');
  ok(elements < elementsMax, `the page has ${elements} elements`);
  return first;
}

void test('a list of 100,000 messages', options, async (t) => {
  const world = await startWorld(t, ['search.index=off']);
  const { address, jmap } = await world.newAccount();
  const mbox = join(world.directory, 'inbox.mbox');
  writeFileSync(mbox, Array.from({ length: messages }, (_, at) => mboxEntry(messages - 1 - at)).join(''));
  expectDone(await world.node.cli(['mailbox', 'import', address, mbox], '', 1_200_000), 'the import');

  for (const [name, rowsPerTopic] of [
    ['conversations', 1],
    ['messages', 2],
  ] as const) {
    await t.test(`its ${name} scroll to any place with a bounded DOM`, async (part) => {
      await jmap.call('Preferences/set', { update: { isFlat: name === 'messages' } });
      const total = (messages / 2) * rowsPerTopic;
      const tab = await world.signIn(part, address);
      const { page } = tab;
      const grid = page.locator(`[role=grid][aria-rowcount="${total}"]`);
      await grid.focus();
      await expectRows(page, 0, rowsPerTopic);

      // A drag of the scrollbar to the middle.
      await page.evaluate(`(async () => {
        const grid = document.querySelector('[role=grid]');
        for (let step = 1; step <= 20; step++) {
          grid.scrollTop = (grid.scrollHeight * step) / 40;
          await new Promise(requestAnimationFrame);
        }
      })()`);
      let first = await expectRows(page, total / 2, rowsPerTopic, 20);
      await grid.hover();
      for (let turn = 0; turn < 10; turn++) {
        await page.mouse.wheel(0, 2_000);
        first = await expectRows(page, first + 30, rowsPerTopic, 10);
      }
      await checkView(tab, `large-${name}`);

      await page.keyboard.press('End');
      await expectRows(page, total - 1, rowsPerTopic);
      await page.keyboard.press('Enter');
      equal(await page.locator('.read-thread h2').innerText(), `Topic ${messages / 2 - 1}`);
      await grid.press('Home');
      equal(await expectRows(page, 0, rowsPerTopic), 0);
      deepEqual(tab.errors, []);
    });
  }
});

// A browser opens at most six HTTP/1.1 connections to one host.
void test('ten open tabs all get new mail', options, async (t) => {
  const world = await startWorld(t);
  const letter = (subject: string): string => `From: bob@example.net\nSubject: ${subject}\n\nHello.`;
  const { page, tab, deliver } = await world.newUser(t, { mail: [{ raw: letter('Old news') }] });
  const pages = [page];
  while (pages.length < 10) {
    await pages.at(-1)!.getByText('Old news').waitFor();
    pages.push(await page.context().newPage());
    await pages.at(-1)!.goto(`${world.origin}/mail`);
  }
  // The last tab may see the first message while it loads. The second one must be pushed.
  for (const subject of ['First delivery', 'Second delivery']) {
    await deliver(letter(subject));
    await Promise.all(pages.map((each) => each.getByRole('grid').getByText(subject).waitFor()));
  }
  deepEqual(tab.errors, []);
});
