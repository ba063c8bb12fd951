/** The same real clicks and keys in Chromium, Firefox and WebKit, for a test that runs in all three. */
import { deepEqual } from 'node:assert/strict';
import type { TestContext } from 'node:test';
import axe from 'axe-core';
import type { Browser } from 'playwright-core';
import { until } from '../../../../drill/harness/wait.ts';
import { checkView, openMailTab, settled } from './mail-tab.ts';
import { launchWebKit, type Point, webDriverKeys } from './webkit.ts';

const waitMs = Number(process.env.BROWSER_TIMEOUT_MS ?? 60_000);

export interface Driver {
  readonly open: (path: string) => Promise<unknown>;
  readonly evaluate: (expression: string) => Promise<any>;
  /** With a second point it drags. */
  readonly point: (from: Point, to?: Point) => Promise<void>;
  /** A line end is the Enter key, and a tab the Tab key. */
  readonly type: (text: string) => Promise<void>;
  /** Fails on any accessibility finding. */
  readonly check: (name: string) => Promise<void>;
}

export async function playwrightDriver(browser: Browser, origin: string): Promise<Driver> {
  const tab = await openMailTab(browser, origin);
  const { page } = tab;

  return {
    open: (path) => page.goto(origin + path),
    evaluate: (expression) => page.evaluate(expression),
    async point(from, to) {
      await page.mouse.move(from.x, from.y);
      await page.mouse.down();
      if (to) await page.mouse.move(to.x, to.y, { steps: 4 });
      await page.mouse.up();
    },
    async type(text) {
      for (const key of text) await (key === '\t' ? page.keyboard.press('Tab') : page.keyboard.type(key));
    },
    check: (name) => checkView(tab, name),
  };
}

export async function webKitDriver(t: TestContext, origin: string): Promise<Driver> {
  const { call, evaluate, click, press } = await launchWebKit(t);

  return {
    open: (path) => call('url', { url: origin + path }),
    evaluate,
    point: click,
    async type(text) {
      for (const key of text) await press({ '\n': webDriverKeys.enter, '\t': webDriverKeys.tab }[key] ?? key);
    },
    async check(name) {
      await call('execute/sync', { script: `if (!window.axe) { ${axe.source} }`, args: [] });
      const findings = await evaluate(`${settled}.then(() => axe.run({ resultTypes: ['violations'], preload: false }))
        .then(({ violations }) => violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)))`);
      deepEqual(findings, [], `accessibility of ${name}`);
    },
  };
}

/** Returns an expression for the visible elements that match a selector, and whose text or label matches a pattern. */
const matching = (selector: string, text = /^/): string => `[...document.querySelectorAll(${JSON.stringify(selector)})]
  .filter((each) => each.getClientRects().length > 0)
  .filter((each) => ${text}.test((each.getAttribute('aria-label') ?? '') + (each.labels?.[0] ?? each).textContent.trim()))`;

/** Returns an expression that discards mouse events outside the elements, until one of them is clicked or `clickGuard` is aborted. */
const guardingClick = (elements: string): string => `void ((guard) => {
  window.clickGuard = guard;
  for (const name of ['pointerdown', 'mousedown', 'pointerup', 'mouseup', 'click'])
    addEventListener(name, (event) => {
      if (!${elements}.some((each) => each.contains(event.target))) {
        event.preventDefault();
        event.stopImmediatePropagation();
      } else if (name === 'click') guard.abort();
    }, { capture: true, signal: guard.signal });
})(new AbortController())`;

/** An expression that removes the guard, and is true if the click missed. A page that the click has opened has no guard. */
const endingGuard = `((guard) => {
  const hasMissed = guard?.signal.aborted === false;
  guard?.abort();
  return hasMissed;
})(window.clickGuard)`;

/** Each action waits for its element. */
export function actionsOf(driver: Driver) {
  async function waitFor(expression: string, what = expression): Promise<any> {
    let value: unknown;
    // An evaluation fails while another page loads.
    const isTrue = async () => Boolean((value = await driver.evaluate(expression).catch(() => false)));
    await until(what, isTrue, waitMs, 100).catch(async (cause: Error) => {
      const shown = await driver.evaluate(`(document.querySelector('dialog') ?? document.body).innerText`);
      // The gate repeats only the first lines of a failure.
      throw new Error(`${cause.message}. The page shows: ${shown}`.replaceAll(/\s+/g, ' '), { cause });
    });
    return value;
  }

  /** Returns the centre of the first match that nothing covers and that stands still. */
  function centreOf(selector: string, text?: RegExp): Promise<Point> {
    const expression = `(async () => {
      for (const element of ${matching(selector, text)}) {
        element.scrollIntoView({ block: 'nearest' });
        const { left, top, width, height } = element.getBoundingClientRect();
        const point = { x: Math.round(left + width / 2), y: Math.round(top + height / 2) };
        await ${settled};
        if (element.contains(document.elementFromPoint(point.x, point.y))) return point;
      }
    })()`;
    return waitFor(expression, `${selector} ${text ?? ''} can be clicked`);
  }

  /** A late response can move the element after it was measured. Such a click is discarded and repeated. */
  async function click(selector: string, text?: RegExp): Promise<void> {
    const hits = async (): Promise<boolean> => {
      const point = await centreOf(selector, text);
      await driver.evaluate(guardingClick(matching(selector, text)));
      await driver.point(point);
      return !(await driver.evaluate(endingGuard).catch(() => false));
    };
    await until(`a click hits ${selector} ${text ?? ''}`, hits, waitMs);
  }

  return {
    ...driver,
    waitFor,
    centreOf,
    click,
    sees: (selector: string, text?: RegExp) => waitFor(`${matching(selector, text)}.length > 0`),
    seesNo: (selector: string, text?: RegExp) => waitFor(`${matching(selector, text)}.length === 0`),
    async fill(label: RegExp, text: string) {
      await click('input', label);
      await driver.type(text);
    },
    /** The list of a `select` is outside the page, where no click reaches it. */
    choose: (label: RegExp, value: string) =>
      waitFor(`${matching('select', label)}.some((select) => {
        select.value = ${JSON.stringify(value)};
        return select.value !== '' && ['input', 'change'].map((name) => select.dispatchEvent(new Event(name, { bubbles: true })));
      })`),
  };
}
