/** Code that is loaded on first use. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Hono } from 'hono';
import { httpApp, unavailableText } from '../../../../actors/edge/http/http-app.ts';
import { joinRoutes, onFirstUse, routesOnFirstUse } from '../../../../actors/edge/http/on-first-use.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

void test('on first use: concurrent callers share one load', async () => {
  let loads = 0;
  const loaded = onFirstUse(() => Promise.resolve(++loads));
  assert.equal(loads, 0);
  assert.deepEqual(await Promise.all([loaded(), loaded()]), [1, 1]);
});

void test('on first use: what failed is tried again by the next one who asks', async () => {
  let loads = 0;
  const load = () => (++loads === 1 ? Promise.reject(new Error('too many open files')) : Promise.resolve(loads));
  const loaded = onFirstUse(load);
  await assert.rejects(loaded(), /too many open files/);
  assert.equal(await loaded(), 2);
});

void test('routes that fail to load get a problem response and a bug report, and work later', async () => {
  const failure = new Error('too many open files');
  const bugs: unknown[] = [];
  const routes = routesOnFirstUse(['/v1/*'], () =>
    bugs.length === 0 ? Promise.reject(failure) : Promise.resolve(new Hono().get('/v1/a', (c) => c.text('loaded'))),
  );
  const pages = joinRoutes([new Hono().use((_c, next) => next()), routes]);
  const app = httpApp({
    core: { inspect: () => assert.fail() },
    clock: new FakeClock(),
    api: () => Promise.resolve(pages),
    bug: (_what, error) => void bugs.push(error),
  });
  const response = await app.request('/v1/a', {}, { isPublic: true });
  assert.equal(response.status, 503);
  assert.partialDeepStrictEqual(await response.json(), { detail: unavailableText });
  assert.deepEqual(bugs, [failure]);
  assert.equal(await (await app.request('/v1/a', {}, { isPublic: true })).text(), 'loaded');
});
