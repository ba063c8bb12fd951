import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { brotliDecompressSync, gunzipSync } from 'node:zlib';
import { webApp } from '../../../../../actors/edge/http/web/web-app.ts';
import { tryLater } from '../../../../../runtime/base/errors.ts';
import { assertWebFiles } from '../../../../process/bin/web-files.ts';

const appWith = (settings: () => Promise<object>) => webApp({ query: settings } as never);
const selfService = (value: string) => async () => ({ 'selfService.enabled': { value } });
const app = appWith(selfService('true'));

void describe('the web pages', () => {
  void test('every file that a page refers to is served as plain JavaScript', async () => {
    const paths = await assertWebFiles((path) => app.request(path));
    assert.ok(paths.includes('/web/console/pages/cluster.js'), 'pages that load lazily are followed too');
  });

  void test('every path below /console is the same page, under a strict policy', async () => {
    const [root, deep] = [await app.request('/console'), await app.request('/console/accounts/%3Cb%3E@example.org')];
    assert.equal(await deep.text(), await root.text());
    const policy = deep.headers.get('content-security-policy') ?? '';
    assert.match(policy, /^default-src 'none';.*frame-ancestors 'none'.*require-trusted-types-for 'script'/);
    assert.doesNotMatch(policy, /unsafe|\*|https?:|data:/);
  });

  void test('/account is gone while self-service is off, and loads without a quorum', async () => {
    assert.equal((await appWith(selfService('false')).request('/account/filters')).status, 404);
    const noQuorum = appWith(() => Promise.reject(tryLater('noLeader', 'The shard has no leader.')));
    assert.equal((await noQuorum.request('/account')).status, 200);
  });

  void test('a file is compressed as the client allows, and revalidated by its ETag', async () => {
    const get = (headers: Record<string, string>) => app.request('/web/console/main.js', { headers });
    const plain = await get({ 'accept-encoding': 'br;q=0' });
    assert.equal(plain.headers.get('content-encoding'), null);
    const text = await plain.text();
    const encodings = [
      ['gzip, br', brotliDecompressSync],
      ['gzip;q=0.5', gunzipSync],
    ] as const;
    for (const [accepted, decompress] of encodings) {
      const response = await get({ 'accept-encoding': accepted });
      assert.equal(decompress(await response.arrayBuffer()).toString(), text);
    }
    assert.equal((await get({ 'if-none-match': plain.headers.get('etag') ?? '' })).status, 304);
    assert.equal((await get({ 'if-none-match': 'W/"other"' })).status, 200);
  });

  void test('nothing but the files of the pages is served', async () => {
    const paths = [
      ...['..%2Fruntime%2Fmain.js', '%2e%2e/runtime/main.js', 'console/..%2f..%2fruntime/main.js', '/console/main.js'],
      ...['console/main.ts', 'tsconfig.json', 'console', 'missing.js', 'console/main.js%00'],
      ...['lib/hono.js', 'lib/constructor.js', 'lib/preact/debug.js'],
    ];
    for (const path of paths) assert.equal((await app.request(`/web/${path}`)).status, 404, path);
  });
});
