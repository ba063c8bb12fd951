import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { openTransport } from '../../../../actors/operations/certificates/acme/transport.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { writeCertificate } from '../../../support/process-certificate.ts';
import { tempDir } from '../../../support/process-place.ts';

void test('requests to the CA are verified, and bounded in size and time', async (t) => {
  const [clock, abort] = [new FakeClock(), new AbortController()];
  const [caFile, keyFile] = await writeCertificate(join(tempDir(t), 'ca'), 'localhost');
  const server = createServer({ cert: readFileSync(caFile), key: readFileSync(keyFile) }, ({ url }, response) => {
    if (url === '/slow') response.write('x', () => clock.advance(30_000));
    else if (url === '/abort') abort.abort();
    else if (url === '/reset') response.destroy();
    else response.end(url === '/large' ? Buffer.alloc(200_000) : 'hello');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close().closeAllConnections());
  const get = (path: string, roots: string | null = caFile) => {
    const transport = openTransport({ caFile: roots, userAgent: 'test', clock, signal: abort.signal });
    const url = `https://localhost:${(server.address() as AddressInfo).port}${path}`;
    return transport.send({ method: 'GET', url }).finally(() => transport.close());
  };
  assert.equal((await get('/')).body, 'hello');
  await assert.rejects(get('/', null), { code: 'acmeUntrusted' });
  await assert.rejects(get('/', keyFile), { code: 'acmeCaFileUnusable' });
  await assert.rejects(get('/', `${caFile}.missing`), { code: 'acmeCaFileUnusable' });
  await assert.rejects(get('/large'), { code: 'acmeBadResponse' });
  await assert.rejects(get('/slow'), { code: 'acmeUnreachable' });
  await assert.rejects(get('/reset'), { code: 'acmeUnreachable' });
  await assert.rejects(get('/abort'), { name: 'AbortError' });
  assert.equal(clock.alarms, 0);
});
