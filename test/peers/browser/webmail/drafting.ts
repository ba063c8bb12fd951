/** The steps that the tests of drafts and sending share. */
import { deepEqual } from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { Page } from 'playwright-core';
import { until } from '../../../../drill/harness/wait.ts';

interface Client {
  call(name: string, args: object): Promise<any>;
}

const waitMs = Number(process.env.BROWSER_TIMEOUT_MS ?? 60_000);

export const composer = (page: Page) => page.locator('.composer');
export const body = (page: Page) => page.locator('.composer-text');
export const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();

export async function write(page: Page, to: string, subject: string, text: string): Promise<void> {
  await page.locator('.new-message').click();
  await composer(page).locator('[name=to]').fill(to);
  await composer(page).locator('[name=subject]').fill(subject);
  await body(page).click();
  await page.keyboard.type(text);
}

/** Waits until the emails of a folder have these texts, in alphabetical order. */
export async function expectTexts(jmap: Client, role: string, expected: readonly string[]): Promise<void> {
  const texts = async (): Promise<string[]> => {
    const [inMailbox] = (await jmap.call('Mailbox/query', { filter: { role } })).ids;
    const { ids } = await jmap.call('Email/query', { filter: { inMailbox } });
    const { list } = await jmap.call('Email/get', { ids, properties: ['preview'] });
    return list.map(({ preview }: any) => preview).sort();
  };
  const matches = async () => isDeepStrictEqual(await texts().catch(() => null), expected);
  await until(role, matches, waitMs, 100).catch(async () => deepEqual(await texts(), expected));
}

export const isSubmission = (postData: string | null): boolean => /EmailSubmission\/set.*"create"/.test(postData ?? '');
