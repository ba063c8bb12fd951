/** `npm run audit` with the real npm, against an advisory service on loopback. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryRoot } from '../../../packaging/tree.ts';

async function auditAgainst(advisories: object | null) {
  const server = createServer((request, response) => {
    const isServed = advisories !== null && request.url?.endsWith('/advisories/bulk');
    response.writeHead(isServed ? 200 : 404, { 'content-type': 'application/json' });
    response.end(JSON.stringify(isServed ? advisories : {}));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const cache = mkdtempSync(join(tmpdir(), 'ringpost-audit-'));
  const words = [
    join(repositoryRoot, 'packaging/audit.ts'),
    `--registry=http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    `--cache=${cache}`,
    '--noproxy=127.0.0.1',
    '--no-update-notifier',
  ];
  try {
    return await new Promise<{ status: unknown; output: string }>((resolve) => {
      execFile(process.execPath, words, (error, stdout, stderr) =>
        resolve({ status: error?.code ?? 0, output: stdout + stderr }),
      );
    });
  } finally {
    server.close();
    rmSync(cache, { recursive: true, force: true });
  }
}

void test('audit: exits 0 if the service knows no advisory', async () => {
  assert.equal((await auditAgainst({})).status, 0);
});

void test('audit: prints an advisory and exits 1', async () => {
  const advisory = {
    id: 1,
    title: 'Planted flaw',
    url: 'https://advisories.example/1',
    severity: 'high',
    vulnerable_versions: '*',
  };
  const { status, output } = await auditAgainst({ saxes: [advisory] });
  assert.match(output, /high: saxes .*Planted flaw/);
  assert.equal(status, 1);
});

void test('audit: says that nothing was checked and exits 75 if there is no service', async () => {
  const { status, output } = await auditAgainst(null);
  assert.match(output, /NOT checked/);
  assert.equal(status, 75);
});
